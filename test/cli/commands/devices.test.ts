import {describe, expect, test} from '@jest/globals';
import {findDevice} from '../../../cli/commands/devices.ts';

const deviceOf = (id: string, name: string) => ({id: id.padEnd(32, '0'), name, addedAt: 1});

describe('findDevice', () => {
	test('prefers an id to the name that a thief gave to another device', () => {
		const twins = [deviceOf('aaaaaaaa', 'bbbbbbbb'), deviceOf('bbbbbbbb', 'aaaaaaaa')];
		expect(['aaaaaaaa', 'bbbbbbbb'].map(id => findDevice(twins, id))).toEqual(twins);
	});

	test('offers the full ids of devices that share a short id or a name', () => {
		const twins = [deviceOf('aaaaaaaa1', 'phone'), deviceOf('aaaaaaaa2', 'phone')];
		for (const device of twins) {
			for (const wanted of ['aaaaaaaa', 'phone']) expect(() => findDevice(twins, wanted)).toThrow(device.id);
			expect(findDevice(twins, device.id)).toBe(device);
		}
	});
});
