// Finds the prices at which each tariff of docs/studies/tariffs.md covers its costs, under each set of assumptions.
// It prints a design for `watershed sweep --design`.
import { fileURLToPath } from 'node:url';
import { loadExtensions, loadScenario, simulateAggregate } from 'watershed';

const beside = (name) => fileURLToPath(new URL(name, import.meta.url));
const extensions = await loadExtensions([beside('tariff-metrics.mjs')]);
/** The study itself does not use this seed. */
const SEED = 901;

const eur = (amount, digits) => `${amount.toFixed(digits)}EUR`;
const rising = (price) => [{ upTo: 250000, price: eur(price, 5) }, { price: eur(2 * price, 5) }];
/** The flat, uniform, rising and lifeline tariffs. Each has one free factor, and the search for it starts at 1. */
const TARIFFS = [
  (x) => ({ fixed: eur(6 * x, 2), lifeline: 0, blocks: [{ price: '0EUR' }] }),
  (x) => ({ fixed: '2EUR', lifeline: 0, blocks: [{ price: eur(0.004 * x, 5) }] }),
  (x) => ({ fixed: '2EUR', lifeline: 0, blocks: rising(0.002 * x) }),
  (x) => ({ fixed: '2EUR', lifeline: 5, blocks: rising(0.003 * x) }),
];

const PATHS = ['aggregate.use', 'clusters.city.economy.people.worth', 'aggregate.churn', 'economy'];
/** With constant elasticity, the worth is chosen so that the mean value of an answer stays at 0.03 EUR. */
const ASSUMPTIONS = [
  ['willingness-to-pay', '0.03EUR', 'dissatisfaction'],
  ['willingness-to-pay', '0.02EUR', 'dissatisfaction'],
  ['willingness-to-pay', '0.06EUR', 'dissatisfaction'],
  [{ name: 'constant-elasticity', elasticity: 0.3 }, '0.0167EUR', 'dissatisfaction'],
  [{ name: 'constant-elasticity', elasticity: 0.5 }, '0.0482EUR', 'dissatisfaction'],
  ['willingness-to-pay', '0.03EUR', 'none'],
];

function costsCovered(row) {
  const settings = PATHS.map((path, i) => ({ path, value: row[i] }));
  const scenario = loadScenario(beside('tariffs.yaml'), { extensions, settings });
  const { measurements } = simulateAggregate({ ...scenario, seed: SEED });
  return measurements.find(({ metric }) => metric.name === 'costs covered, %').value;
}

/** Uses the secant method. Starting below the solution, it finds the lowest price that covers the costs. */
function breakEven(rowAt) {
  let before = 1;
  let coveredBefore = costsCovered(rowAt(1));
  let x = 1.2;
  for (let step = 0; step < 12; step++) {
    const covered = costsCovered(rowAt(x));
    if (Math.abs(covered - 100) < 0.15) return rowAt(x);
    [before, coveredBefore, x] = [
      x,
      covered,
      x + ((100 - covered) * (x - before)) / (covered - coveredBefore),
    ];
    if (!(x > 0 && x < 1000)) break;
  }
  throw new Error(`no price covers the costs for ${JSON.stringify(rowAt(1))}`);
}

const writeCell = (value) => `"${JSON.stringify(value).replaceAll('"', '').replace(/[:,]/g, '$& ')}"`;

console.log(PATHS.join(','));
for (const assumptions of ASSUMPTIONS)
  for (const tariff of TARIFFS) {
    const row = breakEven((x) => [...assumptions, tariff(x)]);
    console.log(row.map(writeCell).join(','));
  }
