/** The exponent is searched in steps of 2^-10, up to 16. */
const ROOTS = 10;
const MAX_STEPS = 1 << 14;

/** Returns log-logistic incomes in ascending order, whose Gini coefficient is as close to `inequalityPpm` as `count` allows. */
export function incomesOf(count: number, meanMicros: number, inequalityPpm: number): number[] {
  const roots = Array.from({ length: count }, (_, i) => rootOf((i + 0.5) / (count - i - 0.5)));
  let steps = 0;
  for (let step = MAX_STEPS / 2; step >= 1; step /= 2)
    if (giniOf(roots.map((root) => power(root, steps + step))) * 1_000_000 <= inequalityPpm) steps += step;
  const shares = roots.map((root) => power(root, steps));
  const sum = shares.reduce((all, share) => all + share, 0);
  return shares.map((share) => Math.floor((share / sum) * meanMicros * count));
}

/** Returns the Gini coefficient of incomes in ascending order: 0 for equality, nearly 1 if one person has everything. */
export function giniOf(incomes: readonly number[]): number {
  const { length } = incomes;
  const sum = incomes.reduce((all, income) => all + income, 0);
  return incomes.reduce((all, income, i) => all + (2 * i + 1 - length) * income, 0) / (length * sum);
}

// Returns the 1,024th root using only basic arithmetic, because built-in roots and powers differ between JavaScript
// engines.

function rootOf(value: number): number {
  let root = value;
  for (let i = 0; i < ROOTS; i++) root = squareRootOf(root);
  return root;
}

/** Newton's method, converging from above. */
function squareRootOf(value: number): number {
  let root = Math.max(1, value);
  for (;;) {
    const next = (root + value / root) / 2;
    if (next >= root) return root;
    root = next;
  }
}

function power(base: number, exponent: number): number {
  let product = 1;
  let square = base;
  for (let left = exponent; left > 0; left = Math.floor(left / 2)) {
    if (left % 2 === 1) product *= square;
    square *= square;
  }
  return product;
}
