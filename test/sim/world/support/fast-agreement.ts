/** Generates serving scenarios, and compares their metrics in fast mode with those of the full simulation. */
import { generateFederation } from '../../../../bench/routing/federations.ts';
import { quantile } from '../../../../core/kernel/quantile.ts';
import { ERROR_CODES, OK } from '../../../../core/schema/outcomes.ts';
import { createIntegerSampler, createRoots } from '../../../../sim/engine/seeds.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { World } from '../../../../sim/world/world.ts';

const FAULTS: readonly string[] = [
  'for: 20s, pause: c0/n0-1',
  'for: 4min, crash: c0/n0-1',
  'for: 4min, cut: { between: [c0, c1] }',
  'for: 30s, crash: c0/gateway-1',
  'for: 40s, loss: { between: [c0, c1], chance: 20% }',
  'for: 4min, crash: c0/index-1',
  'for: 40s, failingAccelerator: { nodes: c0/n0-1, chance: 50% }',
  'for: 4min, crash: c0/bridge-1',
  'for: 40s, flap: { down: 4s, up: 6s }, cut: { between: [c0, c1] }',
];

/** Returns ten minutes of a federation at 30 to 160 % of its capacity. A fault begins after the timers have been long. */
export function generateScenario(seed: number, hasFault: boolean): ResolvedScenario {
  const draw = createIntegerSampler(createRoots(seed).users, 0);
  const load = [1, 1, 2][draw(2)];
  const users = `deadline: ${[15, 60][draw(1)]}s, streamed: ${[50, 100][draw(1)]}%, cancelled: ${5 * draw(1)}%`;
  const text = generateFederation(seed)
    .replace(/duration: \w+/, 'duration: 10min')
    .replace(/rate: ([\d.]+)/g, (_, rate: string) => `rate: ${(Number(rate) * load).toFixed(4)}`)
    .replace(/deadline: \w+/g, users);
  const fault = FAULTS[seed % FAULTS.length].replace(
    'c0, c1',
    text.includes('c1:') ? '$&' : 'c0/gateway-1, c0/n0-1',
  );
  const faults = hasFault ? `\nfaults: [{ at: ${150 + draw(30)}s, ${fault} }]` : '';
  return loadScenarioText(text + faults, 'generated.yaml');
}

export function runWorld(scenario: ResolvedScenario): World {
  const world = new World(scenario);
  world.start();
  world.run(scenario.durationUs);
  return world;
}

/** Returns each outcome's share in percent, and percentiles of the timings. */
function measure({ users: { requests } }: World): Map<string, number> {
  const answered = requests.filter(({ code }) => code === OK);
  const streams = answered.filter(
    ({ firstTokenUs, answer }) => firstTokenUs !== null && answer!.generatedTokens > 1,
  );
  const timings = {
    latency: answered.map((one) => one.endedUs - one.askedUs),
    'first token': streams.map((one) => one.firstTokenUs! - one.askedUs),
    'per token': streams.map((one) => (one.endedUs - one.firstTokenUs!) / (one.answer!.generatedTokens - 1)),
  };
  const metrics = new Map<string, number>();
  for (const [code, name] of ERROR_CODES.entries())
    metrics.set(`${name} %`, (100 * requests.filter((one) => one.code === code).length) / requests.length);
  for (const [name, values] of Object.entries(timings))
    for (const percent of [50, 95]) metrics.set(`${name} p${percent}`, quantile(values, percent / 100));
  return metrics;
}

const MAX_SEEDS = 8;
/** Student's t for 7 degrees of freedom at 99 %. */
const T_99 = 3.5;

export interface Agreement {
  /** The metrics whose means differ by more than 1 point (shares) or 5 % (timings), and by more than seed noise. */
  readonly disagreements: string[];
  /** The metrics that are beyond those tolerances, but whose paired confidence interval includes zero. */
  readonly noisy: string[];
  /** The events of the fast runs, as a share of those of the full runs. */
  readonly eventShare: number;
}

/** Runs both modes with the same seeds, and adds seeds while the means of any metric are beyond its tolerance. */
export function compareModes(scenario: ResolvedScenario): Agreement {
  const pairs: Map<string, number>[][] = [];
  for (;;) {
    const seeded = { ...scenario, seed: pairs.length + 1 };
    const worlds = [runWorld(seeded), runWorld({ ...seeded, isFast: true })];
    pairs.push(worlds.map(measure));
    const result: Agreement = {
      disagreements: [],
      noisy: [],
      eventShare: worlds[1].events / worlds[0].events,
    };
    for (const name of pairs[0][0].keys()) {
      const base = meanOf(pairs.map(([full]) => full.get(name)!));
      const differences = pairs.map(([full, fast]) => fast.get(name)! - full.get(name)!);
      const mean = meanOf(differences);
      if (Math.abs(mean) <= (name.endsWith('%') ? 1 : 0.05 * base)) continue;
      const error = Math.sqrt(meanOf(differences.map((one) => (one - mean) ** 2)) / (pairs.length - 1));
      const list = Math.abs(mean) <= T_99 * error ? result.noisy : result.disagreements;
      list.push(`${name}: ${base.toFixed(1)} in full, ${(base + mean).toFixed(1)} in fast mode`);
    }
    if (pairs.length === MAX_SEEDS || result.noisy.length + result.disagreements.length === 0) return result;
  }
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
