/** Helpers that cut or throttle the links between replicas. They require the `proxies` cluster option. */
import type {TestCluster} from '../../../source/demo/harness/test-cluster.ts';
import type {LinkDirection, TcpProxies} from './tcp-proxies.ts';

/** Cuts these links and heals all others. */
export function cutLinks(cluster: TestCluster, proxies: TcpProxies, links: readonly LinkDirection[]): void {
	cluster.log(links.length === 0 ? 'all links are restored' : `cutting ${formatLinks(links)}`);
	proxies.cut(links);
}

/** Limits the rate of these links. The returned function lifts the limit. */
export function slowLinks(
	cluster: TestCluster,
	proxies: TcpProxies,
	links: readonly LinkDirection[],
	bytesPerSecond: number,
): () => void {
	cluster.log(`limiting ${formatLinks(links)} to ${bytesPerSecond} bytes per second`);
	proxies.limitRate(links, bytesPerSecond);
	return () => proxies.limitRate([], bytesPerSecond);
}

const formatLinks = (links: readonly LinkDirection[]): string => links.map(link => link.join('>')).join(' ');
