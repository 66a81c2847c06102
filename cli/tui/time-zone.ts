import {watchFile} from 'node:fs';

/** Makes local times follow the system's time zone, which Node reads only once. `TZ` still overrides it. */
export function followTimeZone(): void {
	watchFile('/etc/localtime', {persistent: false}, () => {
		// Node detects the zone again whenever this variable is deleted, even if it was not set.
		if (process.env.TZ === undefined) delete process.env.TZ;
	});
}
