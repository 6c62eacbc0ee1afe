import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Digest } from '../core/kernel/digest.ts';
import { SECOND_US } from '../core/kernel/time.ts';
import { loadScenario } from '../sim/run/load.ts';
import { defaultEconomy } from '../sim/scenario/economy/resolve-economy.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { simulate, Simulation } from '../sim/run/simulate.ts';
import { World } from '../sim/world/world.ts';
import type { BenchmarkResults } from './main.ts';

const FILE = fileURLToPath(new URL('../scenarios/quickstart.yaml', import.meta.url));

/** A digest that ignores its input. */
class NoDigest extends Digest {
  override pair(): this {
    return this;
  }

  override integer(): this {
    return this;
  }
}

/** The run modes. Each gets its own process, so that JIT deoptimisations in one do not affect another. */
const MODES = { bare: runBare, digested: runDigested, judged: runJudged } as const;
type Mode = keyof typeof MODES;

/** Runs without watchers, event digests or state hashing. */
function runBare(scenario: ResolvedScenario): number {
  const world = new World(scenario);
  Object.assign(world.stepper, { chain: new NoDigest() });
  world.start();
  // Digest windows hash the machines in `own`, so emptying it disables state hashing.
  Object.assign(world, { own: [] });
  world.run(scenario.durationUs);
  return world.events;
}

function runDigested(scenario: ResolvedScenario): number {
  const world = new World(scenario);
  world.start();
  world.run(scenario.durationUs);
  return world.events;
}

/** Runs with the digest and every invariant, witness and goal. */
function runJudged(scenario: ResolvedScenario): number {
  return simulate(scenario).world.events;
}

/** Returns the scenario with billing enabled and users who can afford every request. */
function withAccounts(scenario: ResolvedScenario): ResolvedScenario {
  const usual = defaultEconomy();
  const people = { ...usual.people, incomeMicros: 1e12, worthMicros: 1e12 };
  const clusters = scenario.clusters.map((cluster) => ({ ...cluster, economy: { ...usual, people } }));
  return { ...scenario, clusters };
}

/** Starts a run, and returns a function that simulates its next second. */
type Begin = (scenario: ResolvedScenario) => () => void;

const beginJudged: Begin = (scenario) => {
  const simulation = new Simulation(scenario);
  return () => simulation.advance();
};

const beginUnjudged: Begin = (scenario) => {
  const world = new World(scenario);
  world.start();
  return () => world.run(world.nowUs + SECOND_US);
};

/**
 * Returns the CPU time of a scenario without and with metering, in µs. The runs alternate every simulated second, so
 * that changes in machine load affect both.
 */
function compareMetered(scenario: ResolvedScenario, begin: Begin): [free: number, metered: number] {
  const runs = [scenario, withAccounts(scenario)].map((one) => ({ advance: begin(one), spentUs: 0 }));
  for (let atUs = 0; atUs < scenario.durationUs; atUs += SECOND_US)
    for (const run of runs) {
      const start = process.cpuUsage();
      run.advance();
      const { user, system } = process.cpuUsage(start);
      run.spentUs += user + system;
    }
  const [free, metered] = runs;
  return [free.spentUs, metered.spentUs];
}

/**
 * Compares the quickstart's events per CPU second with and without invariants and digest, using the best round of
 * each. The target ratio is 0.7. Also compares its speed with and without metering, where the target is 0.9.
 */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({ args, options: { rounds: { type: 'string' }, one: { type: 'string' } } });
  if (values.one !== undefined) return timeOne(values.one as Mode);
  const rounds = Number(values.rounds ?? 5);
  const best: Record<Mode, number> = { bare: 0, digested: 0, judged: 0 };
  const events = { ...best };
  // The modes alternate, so that changes in machine load affect all of them.
  for (let round = 0; round < rounds; round++) {
    for (const mode of Object.keys(MODES) as Mode[]) {
      const figures = timeInProcess(mode);
      best[mode] = Math.max(best[mode], figures.eventsPerCpuSecond);
      events[mode] = figures.events;
    }
  }
  const scenario = loadScenario(FILE);
  compareMetered(shortened(scenario), beginJudged);
  return {
    events: events.judged,
    bareEventsPerCpuSecond: best.bare,
    digestedEventsPerCpuSecond: best.digested,
    judgedEventsPerCpuSecond: best.judged,
    ratioDigested: ratio(best.digested, best.bare),
    ratio: ratio(best.judged, best.bare),
    target: 0.7,
    ratioMetered: ratio(...compareMetered(scenario, beginJudged)),
    ratioMeteredUnjudged: ratio(...compareMetered(scenario, beginUnjudged)),
    targetMetered: 0.9,
  };
}

interface Timed extends BenchmarkResults {
  readonly events: number;
  readonly eventsPerCpuSecond: number;
}

function timeOne(mode: Mode): Timed {
  const scenario = loadScenario(FILE);
  MODES[mode](shortened(scenario));
  // Other load on the machine affects CPU time less than wall time.
  const start = process.cpuUsage();
  const events = MODES[mode](scenario);
  const { user, system } = process.cpuUsage(start);
  return { events, eventsPerCpuSecond: Math.round((events * 1_000_000) / (user + system)) };
}

/** Returns a short version of the scenario for JIT warm-up. */
function shortened(scenario: ResolvedScenario): ResolvedScenario {
  return { ...scenario, durationUs: 120_000_000, faults: [] };
}

function timeInProcess(mode: Mode): Timed {
  const main = fileURLToPath(new URL('./main.ts', import.meta.url));
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    ['--import', 'tsx/esm', main, 'quickstart', '--one', mode, '--json'],
    { encoding: 'utf8', cwd: fileURLToPath(new URL('..', import.meta.url)) },
  );
  if (status !== 0) throw new Error(stderr);
  return JSON.parse(stdout) as Timed;
}

function ratio(part: number, whole: number): number {
  return Math.round((part / whole) * 1_000) / 1_000;
}
