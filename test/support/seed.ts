const text = process.env.TEST_SEED ?? '1';
if (!/^\d{1,9}$/.test(text)) throw new Error(`TEST_SEED=${text} is not a seed: use up to nine digits`);

/** The seed of the inputs that tests draw. It is fixed, unless `TEST_SEED` is set, as in `.ci/nightly`. */
export const testSeed = Number(text);
