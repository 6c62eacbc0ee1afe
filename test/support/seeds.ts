/** No campaign uses more consecutive seeds than this, so two values of `TEST_SEED` give it different ones. */
const SEEDS_PER_VALUE = 1_000;
/** fast-check needs seeds of 32 bits. */
const MAX_VALUE = 1_000_000;

/** Returns the seed that a campaign or a property test uses: `fixed`, unless the variable `TEST_SEED` moves it. */
export function testSeed(fixed: number): number {
  const text = process.env['TEST_SEED'] ?? '0';
  if (!/^\d+$/.test(text) || Number(text) > MAX_VALUE)
    throw new Error(`TEST_SEED is "${text}"; set it to a whole number from 0 to ${MAX_VALUE}`);
  return fixed + Number(text) * SEEDS_PER_VALUE;
}
