/**
 * A state machine in its second version. Version 1 kept only the sum of all payments. Version 2 counts them
 * too, and lowers the limit. Pass `...createAccount()` to `startNode`.
 */
export function createAccount() {
	let state = {paid: 0, count: 0};
	return {
		version: 2,
		apply(amount, {version}) {
			if (amount > (version < 2 ? 1000 : 100)) throw new RangeError('over the limit');
			state = version < 2 ? state + amount : {paid: state.paid + amount, count: state.count + 1};
			return state;
		},
		upgrade(from, to) {
			if (from < 2 && to >= 2) state = {paid: state, count: 0};
		},
		snapshot: () => state,
		restore: snapshot => (state = snapshot),
	};
}
