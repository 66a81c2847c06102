import assert from 'node:assert/strict';
import {mkdtempSync} from 'node:fs';
import {join} from 'node:path';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import type * as Library from '../../source/node/index.ts';
import {importBuilt, serveJob} from './library-job.ts';
import {createSentences} from './team-chat.ts';

/** The jobs for `paxos-chat/node`. Each has one node in this process, whose state is a list of texts. */
const {startNode} = await importBuilt<typeof Library>('source/node/index.js');
const directory = mkdtempSync('node-');
const [port] = await freePorts(1);
let texts: string[] = [];

const start = (options: {readonly found?: true} = {}) =>
	startNode({
		...options,
		directory: join(directory, 'data'),
		address: `127.0.0.1:${port}`,
		apply: (added: readonly string[]) => texts.push(...added),
		snapshot: () => texts,
		restore(state: string[]) {
			texts = state;
		},
	});
const node = await start({found: true});

async function fill(count: number): Promise<void> {
	const sentence = createSentences();
	while (texts.length < count) await node.submit(Array.from({length: 100}, sentence));
}

await serveJob({
	async submit(count) {
		const added = Array.from({length: Number(count)}, createSentences());
		return async () => {
			for (const text of added) await node.submit([text]);
		};
	},
	async backup(count) {
		await fill(Number(count));
		return () => node.backup(join(directory, 'backup'));
	},
	async restart(count) {
		await fill(Number(count));
		const {length} = texts;
		await node.stop();
		texts = [];
		return async () => assert.equal(await (await start()).read(() => texts.length), length);
	},
});
