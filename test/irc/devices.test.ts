import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {type CurrentChat, Devices, type DevicesFile, setRoom} from '../../source/irc/devices.ts';
import {Progress} from '../../source/irc/progress.ts';
import {createDevicesFile} from './devices-file.ts';

const message = {
	position: 7,
	slot: 9,
	client: 'zoe',
	sequence: 1,
	author: '',
	nick: 'zoe',
	text: 'hi',
	at: 1000,
};

const chat: CurrentChat = {
	cluster: 'first',
	end: 50_000,
	messageAt: async position => (position === message.position ? message : undefined),
};

async function createDevices(file: DevicesFile, change: Partial<CurrentChat> = {}) {
	const devices = new Devices(file);
	await devices.load({...chat, ...change});
	return devices;
}

/**
 * Creates the file that a killed gateway leaves behind, with a phone still connected and a laptop
 * disconnected.
 */
async function createSavedFile() {
	const file = createDevicesFile();
	const devices = await createDevices(file);
	devices.setSent(7, message);
	const [laptop, phone] = [devices.get('laptop'), devices.get('phone')];
	laptop.rooms.set('#main', new Progress('closed', 3, 4));
	phone.rooms.set('#main', new Progress('live', 6));
	devices.save([laptop, phone]);
	devices.setSent(8);
	return file;
}

async function loadFrom(file: DevicesFile, change?: Partial<CurrentChat>) {
	const devices = await createDevices(file, change);
	return ['laptop', 'phone'].map(name => {
		const progress = devices.get(name).rooms.get('#main');
		return progress && {confirmed: progress.confirmed, sent: progress.sent};
	});
}

describe('Devices', () => {
	const saved = [
		{confirmed: 3, sent: 4},
		{confirmed: 6, sent: 8},
	];

	test('remembers across any crashes what was acknowledged and what may have arrived', async () => {
		const step = fc.tuple(fc.constantFrom('acknowledge', 'disconnect', 'send', 'crash'), fc.nat(1));
		await fc.assert(
			fc.asyncProperty(fc.array(step, {minLength: 10}), async steps => {
				const file = await createSavedFile();
				let devices = await createDevices(file);
				let position = 8;
				let model = [...saved];
				const afterCrash = () =>
					model.map(({confirmed, sent}) => ({confirmed, sent: Math.min(sent, position)}));
				for (const [action, index] of steps) {
					if (action === 'crash') {
						file.append('{"sent":9');
						devices = await createDevices(file);
						model = afterCrash();
					} else {
						devices.setSent(++position);
					}

					if (action === 'acknowledge' || action === 'disconnect') {
						const device = devices.get(index === 0 ? 'laptop' : 'phone');
						model[index] =
							action === 'acknowledge'
								? {confirmed: position, sent: Number.POSITIVE_INFINITY}
								: {...model[index]!, sent: position};
						const state = action === 'acknowledge' ? 'live' : 'closed';
						device.rooms.set('#main', new Progress(state, model[index].confirmed, position));
						devices.save([device]);
					}

					expect(await loadFrom(file)).toEqual(afterCrash());
				}

				const otherChat = {messageAt: async () => ({...message, at: 2000})};
				expect(await loadFrom(file, otherChat)).toEqual([undefined, undefined]);
			}),
			{numRuns: 40},
		);
	});

	test('remembers devices if the gateway crashed before the first message', async () => {
		const file = createDevicesFile();
		const devices = await createDevices(file);
		devices.setSent(0);
		const phone = devices.get('phone');
		phone.rooms.set('#main', new Progress('live', 0));
		devices.save([phone]);
		expect((await createDevices(file)).get('phone').rooms.get('#main')).toMatchObject({
			confirmed: 0,
			sent: 0,
		});
	});

	test('loads a file from before progress had states', async () => {
		const device = '["phone 1",[["#live",3,null],["#closed",3,5],["#lost",5,3]],[],""]';
		const file = createDevicesFile(`${device}\n${JSON.stringify({sent: 8, knownMessage: message})}\n`);
		expect([...(await createDevices(file)).get('phone').rooms.values()]).toMatchObject([
			{state: 'closed', confirmed: 3, sent: 8, resumeAfter: 8},
			{state: 'closed', confirmed: 3, sent: 5, resumeAfter: 5},
			{state: 'lost', confirmed: 3, sent: 5, resumeAfter: 3},
		]);
	});

	test('counts progress only up to the known message after a restore', async () => {
		const file = await createSavedFile();
		const devices = await createDevices(file);
		const phone = devices.get('phone');
		phone.rooms.get('#main')!.confirm(20);
		phone.mentionsConfirmed = 20;
		devices.setSent(20);
		const olderFile = createDevicesFile(file.text.replaceAll(',"cluster":"first"', ''));
		for (const restored of [
			await createDevices(file, {cluster: 'second'}),
			await createDevices(olderFile, {end: 10}),
		]) {
			expect(restored.get('phone').rooms.get('#main')).toMatchObject({state: 'lost', resumeAfter: 7});
			expect(restored.get('phone').mentionsConfirmed).toBe(7);
			expect(restored.get('laptop').rooms.get('#main')).toMatchObject({state: 'closed', resumeAfter: 4});
		}
	});

	test('takes a log that ends before the known message for another chat, without reading it', async () => {
		const shorter = {end: 6, messageAt: () => Promise.reject(new Error('no answer'))};
		expect(await loadFrom(await createSavedFile(), shorter)).toEqual([undefined, undefined]);
	});

	test('does not overwrite the file before it has been checked', async () => {
		const file = await createSavedFile();
		const devices = new Devices(file);
		const messageAt = () => Promise.reject(new Error('no answer'));
		await expect(devices.load({...chat, messageAt})).rejects.toThrow('no answer');
		devices.setSent(9, message);
		devices.save([devices.get('phone')]);
		expect(await loadFrom(file)).toEqual(saved);
	});

	test('rewrites the file when it grows too long or after a failed write', async () => {
		const file = await createSavedFile();
		const devices = await createDevices(file);
		const phone = devices.get('phone');
		devices.save([phone]);
		for (let position = 0; position < 30_000; position++) devices.setSent(position, message);
		expect(file.text.length).toBeLessThan(1_100_000);
		const {append} = file;
		file.append = text => {
			append(text.slice(0, 10));
			throw new Error('the disk is full');
		};
		phone.warning = {text: 'new', since: 1};
		devices.save([phone]);
		file.append = append;
		devices.setSent(30_000);
		expect((await createDevices(file)).get('phone').warning).toEqual(phone.warning);
	});

	test('remembers a limited number of rooms per device', () => {
		const {rooms} = new Devices().get('bot');
		for (let room = 0; room < 1000; room++) {
			setRoom(rooms, `#${room}`, new Progress('closed', 1));
			setRoom(rooms, '#main', new Progress('closed', room));
		}

		expect(rooms.size).toBe(100);
		expect(rooms.get('#main')?.confirmed).toBe(999);
	});

	test('matches an unnamed client to the most up-to-date device', () => {
		const devices = new Devices();
		const old = devices.get('ann');
		const recent = devices.get('ann', new Set([old]));
		old.rooms.set('#main', new Progress('closed', 3));
		recent.rooms.set('#main', new Progress('closed', 8));
		expect(devices.get('ann')).toBe(recent);
		expect(devices.get('ann', new Set([recent]))).toBe(old);
		expect(devices.isAmbiguous('ann')).toBe(true);
		expect(devices.get('ann', new Set([recent, old])).rooms.size).toBe(0);
		expect(devices.get('ann server-time')).not.toBe(recent);
	});

	test('starts over if the file is damaged', async () => {
		const file = createDevicesFile();
		for (const text of ['', '{', 'null\n', '{"sent":1}\n', '{"sent":1,"knownMessage":{"position":null}}\n'])
			expect(await loadFrom({...file, read: () => text})).toEqual([undefined, undefined]);
	});
});

test('a damaged line in the devices file costs only that line', async () => {
	const {text} = await createSavedFile();
	const damaged = createDevicesFile(`{"se\n["tablet 1",7]\nnull\n${text}`);
	expect(await loadFrom(damaged)).toEqual(await loadFrom(createDevicesFile(text)));
});

describe("the operator's log", () => {
	async function linesLoggedWith(change: Partial<DevicesFile>): Promise<readonly string[]> {
		const lines: string[] = [];
		const devices = new Devices({...(await createSavedFile()), ...change}, line => lines.push(line));
		await devices.load(chat);
		for (const sent of [9, 10]) devices.setSent(sent);
		return lines;
	}

	test('says nothing about an intact or missing file', async () => {
		expect([await linesLoggedWith({}), await linesLoggedWith({read: () => undefined})]).toEqual([[], []]);
	});

	test.each(['', 'x\ny\n', '{"se'])('reports the damaged file %j once', async text => {
		expect(await linesLoggedWith({read: () => text})).toEqual([
			expect.stringMatching(/^irc-6667.json is damaged.* a copy is in irc-6667.damaged.json$/),
		]);
	});

	test('says that a damaged file cannot be copied, which is then never written', async () => {
		const fail = () => {
			throw new Error('ENOSPC');
		};
		expect(await linesLoggedWith({read: () => 'x\n', keepAside: fail, write: fail, append: fail})).toEqual([
			expect.stringMatching(/no copy can be kept \(ENOSPC\)/),
		]);
	});

	test('reports failed writes once', async () => {
		const write = () => {
			throw new Error('EROFS');
		};
		expect(await linesLoggedWith({write})).toEqual([expect.stringMatching(/^cannot write irc-6667.json/)]);
	});
});
