/**
 * Caches the results of a pure function of a text. The cache starts afresh after `maxCount` texts, and skips
 * those longer than `maxLength`.
 */
export function rememberTexts<Result>(
	compute: (text: string) => Result,
	{maxCount, maxLength}: {readonly maxCount: number; readonly maxLength: number},
): (text: string) => Result {
	const results = new Map<string, Result>();
	return text => {
		if (text.length > maxLength) return compute(text);
		let result = results.get(text);
		if (result === undefined) {
			if (results.size >= maxCount) results.clear();
			result = compute(text);
			results.set(text, result);
		}

		return result;
	};
}
