import {expect, jest, test} from '@jest/globals';
import {listenForSignals, untilShutdown} from '../../cli/shutdown.ts';
import {onCleanup} from '../support/cleanup.ts';

test('listenForSignals forces an exit within two seconds if the cleanup hangs', async () => {
	jest.useFakeTimers();
	onCleanup(() => jest.useRealTimers());
	const on = jest.spyOn(process, 'on').mockReturnValue(process);
	const exit = jest.fn();
	listenForSignals(exit);
	const [, onTerminate] = on.mock.calls.find(([signal]) => signal === 'SIGTERM')!;
	on.mockRestore();

	const shutdown = untilShutdown();
	onTerminate();
	expect(await shutdown).toBe(143);
	expect(exit).not.toHaveBeenCalled();
	jest.advanceTimersByTime(1999);
	expect(exit.mock.calls).toEqual([[143]]);
});
