import {describe, expect, jest, test} from '@jest/globals';

jest.unstable_mockModule('node:os', () => ({
	homedir: () => {
		throw new Error('uv_os_homedir returned ENOENT');
	},
	userInfo: () => {
		throw new Error('uv_os_get_passwd returned ENOENT');
	},
}));
const {userDirectory} = await import('../../../source/common/files/user-directory.ts');

describe('userDirectory', () => {
	test('falls back to / for a user with neither HOME nor a passwd entry', () => {
		expect(userDirectory('DATA', {})).toBe('/.local/share/paxos-chat');
	});

	test.each(['CACHE', 'CONFIG', 'DATA', 'STATE'] as const)('ignores relative paths for %s', kind => {
		const variable = `XDG_${kind}_HOME`;
		expect(userDirectory(kind, {HOME: '/ann', [variable]: '/own'})).toBe('/own/paxos-chat');
		for (const path of ['own', './own', '~/own'])
			expect(userDirectory(kind, {HOME: '/ann', [variable]: path})).toMatch(/^\/ann\/\./);
		expect(userDirectory(kind, {HOME: 'ann'})).toBe(userDirectory(kind, {}));
	});
});
