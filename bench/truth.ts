import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startFederation, type Federation } from '../live/pilot/federation.ts';
import { loadScenario } from '../sim/run/load.ts';
import type { ResolvedFault, ResolvedScenario } from '../sim/scenario/resolved.ts';
import { simulate } from '../sim/run/simulate.ts';
import { wholeNumber } from './arguments.ts';
import { quantile } from '../core/kernel/quantile.ts';
import type { BenchmarkResults } from './main.ts';
import { readJournalTimings, type JournalTimings } from './truth/journals.ts';
import {
  ask,
  replayOnLiveNodes,
  createRequestSchedule,
  createUniqueText,
  type RequestOutcome,
} from './truth/live-users.ts';
import {
  outcomesOf,
  calibrateFrom,
  DETECTION_EVENTS,
  detectionTimesIn,
  sampleDetectionTimes,
  calibratedScenarioOf,
  writeCalibratedScenario,
  type Calibration,
  type DetectionTimes,
} from './truth/twin.ts';
import { rounded } from './cpu-time.ts';

const OPTIONS = {
  seconds: { type: 'string', default: '35' },
  seed: { type: 'string', default: '1' },
} as const;
const FILE = 'scenarios/pilot-three-clusters.yaml';
const S_US = 1_000_000;
/** Mean gap between a cluster's requests. It is shorter than in the scenario, to give the medians more samples. */
const GAP_US = 0.6 * S_US;
const VICTIM = 'france/compute-1';
const KILLED_US = 8.3 * S_US;
/** Warm-up time for membership convergence and JIT compilation. */
const WARM_MS = 6_000;
const HTTP_EVERY_MS = 250;
const CRASHES = 40;

/**
 * Sends the same requests to nine live processes on this machine and to their simulation (the twin), first without
 * faults and then while a compute node is killed.
 *
 * The twin is calibrated with the measured times of a membership probe, an immediately refused HTTP request and a
 * model run. It must predict request latency, where requests are served, and failure detection time.
 */
export async function measure(args: readonly string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const seconds = wholeNumber('--seconds', values.seconds, 15, 60);
  const seed = wholeNumber('--seed', values.seed, 0, 1_000_000);
  const scenario = scenarioOf(loadScenario(FILE), seconds * S_US);
  const faultless = { ...scenario, seed };
  const crash: ResolvedFault = { kind: 'crash', nodes: [VICTIM], atUs: KILLED_US, untilUs: null };
  const killed = { ...scenario, seed: seed + 1, faults: [crash] };
  const folder = mkdtempSync(join(tmpdir(), 'watershed-truth-'));
  const before = load();
  const federation = await startFederation(faultless, { folder, provider: 'cpu' });
  try {
    await warmUp(federation, scenario);
    const undisturbed = await play(federation, faultless);
    const disturbed = await play(federation, killed, async () => {
      await sleep(KILLED_US / 1_000);
      const atMs = Date.now();
      await federation.kill(VICTIM);
      return atMs * 1_000;
    });
    await federation.stop();
    const timings = readJournalTimings(federation.nodes);
    const faultlessTwin = calibratedScenarioOf(faultless, measureDuring(undisturbed, timings));
    const killedTwin = calibratedScenarioOf(killed, measureDuring(disturbed, timings));
    const notes = timings.notes.map(({ wallUs, ...note }) => ({ ...note, atUs: wallUs }));
    return {
      cores: availableParallelism(),
      'load before': before,
      ...describe('undisturbed', undisturbed, timings),
      'calibration as scenario settings': writeCalibratedScenario(faultlessTwin),
      ...compare('undisturbed', undisturbed.ended, outcomesOf(simulate(faultlessTwin))),
      ...describe('a compute node killed', disturbed, timings),
      ...compare('a compute node killed', disturbed.ended, outcomesOf(simulate(killedTwin))),
      ...compareNotices(
        detectionTimesIn(notes, VICTIM, disturbed.disturbedUs),
        sampleDetectionTimes(killedTwin, crash, CRASHES),
      ),
    };
  } finally {
    await federation.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The results and wall-clock period of one live phase. */
interface Played {
  readonly ended: readonly RequestOutcome[];
  readonly httpMs: readonly number[];
  readonly fromWallUs: number;
  readonly untilWallUs: number;
  readonly load: number;
  /** Wall-clock time at which the fault was injected. */
  readonly disturbedUs: number;
}

async function play(
  federation: Federation,
  scenario: ResolvedScenario,
  disturb: () => Promise<number> = () => Promise.resolve(0),
): Promise<Played> {
  const script = createRequestSchedule(simulate(scenario));
  const fromWallUs = Date.now() * 1_000;
  const [ended, httpMs, disturbedUs] = await Promise.all([
    replayOnLiveNodes(federation, script),
    probeHttp(federation, script.at(-1)!.askedUs / 1_000),
    disturb(),
  ]);
  return { ended, httpMs, fromWallUs, untilWallUs: Date.now() * 1_000, load: load(), disturbedUs };
}

function measureDuring(
  { fromWallUs, untilWallUs, httpMs }: Played,
  { probes, works, ways, notes }: JournalTimings,
): Calibration {
  const isOfIt = ({ wallUs }: { readonly wallUs: number }): boolean =>
    wallUs >= fromWallUs && wallUs < untilWallUs;
  return calibrateFrom(
    { probes: probes.filter(isOfIt), works: works.filter(isOfIt), ways: ways.filter(isOfIt), notes },
    httpMs,
  );
}

function describe(name: string, played: Played, timings: JournalTimings): BenchmarkResults {
  const measured = Object.entries(measureDuring(played, timings)).map(([what, us]) => [
    what,
    rounded(us as number),
  ]);
  return {
    [`${name}: machine load and measured costs`]: { load: played.load, ...Object.fromEntries(measured) },
  };
}

/** Returns the scenario with converged membership, and with requests from time 0. */
function scenarioOf(scenario: ResolvedScenario, untilUs: number): ResolvedScenario {
  const workloads = scenario.workloads.map((workload) => ({
    ...workload,
    fromUs: 0,
    untilUs,
    meanGapUs: GAP_US,
  }));
  return { ...scenario, start: 'settled', durationUs: untilUs + 25 * S_US, workloads, faults: [] };
}

/** Sends requests for every model to every gateway for `WARM_MS`. */
async function warmUp({ gatewayUrls }: Federation, { models, workloads }: ResolvedScenario): Promise<void> {
  const regions = workloads[0].asks[0].allowedRegions;
  const untilMs = performance.now() + WARM_MS;
  for (let i = 0; performance.now() < untilMs; i++) {
    await Promise.all(
      gatewayUrls.map((url) =>
        ask(url, { model: models[i % models.length].name, text: createUniqueText(2_000, i), regions }),
      ),
    );
    await sleep(100);
  }
}

/** Sends the gateways, in turn, requests that they refuse immediately. Returns the latencies in ms. */
async function probeHttp({ gatewayUrls }: Federation, forMs: number): Promise<number[]> {
  const took: number[] = [];
  for (let i = 0; i < forMs / HTTP_EVERY_MS; i++) {
    const { tookMs } = await ask(gatewayUrls[i % gatewayUrls.length], { text: createUniqueText(2_000, i) });
    took.push(tookMs);
    await sleep(HTTP_EVERY_MS - tookMs);
  }
  return took;
}

function compare(
  name: string,
  live: readonly RequestOutcome[],
  simulated: readonly RequestOutcome[],
): BenchmarkResults {
  const isAlike = (one: RequestOutcome, i: number): boolean =>
    one.outcome === simulated[i].outcome && one.stage === simulated[i].stage;
  const figures: BenchmarkResults = {
    [`${name}: requests, and those with the same outcome`]: [live.length, live.filter(isAlike).length],
  };
  for (const [stage, where] of [
    ['cluster', 'in the cluster'],
    ['federation', 'by another cluster'],
  ]) {
    const timesOf = (all: readonly RequestOutcome[]): number[] =>
      all.filter((one) => one.stage === stage).map(({ tookMs }) => tookMs);
    for (const [share, called] of [
      [0.5, 'median'],
      [0.95, 'p95'],
    ] as const) {
      const [liveMs, simulatedMs] = [live, simulated].map((all) => quantile(timesOf(all), share));
      figures[`${name}: answered ${where}, ${called}, ms`] = {
        live: rounded(liveMs),
        simulated: rounded(simulatedMs),
        ratio: rounded(liveMs / simulatedMs),
      };
    }
  }
  return figures;
}

function compareNotices(live: DetectionTimes, simulated: readonly DetectionTimes[]): BenchmarkResults {
  return Object.fromEntries(
    (Object.keys(DETECTION_EVENTS) as (keyof DetectionTimes)[]).map((name) => {
      const times = simulated.map((noticed) => noticed[name]);
      const [least, median, most] = [0, 0.5, 1].map((share) => rounded(quantile(times, share)));
      return [
        `killed node ${name} after, s`,
        { live: rounded(live[name]), simulated: { least, median, most } },
      ];
    }),
  );
}

function load(): number {
  return rounded(loadavg()[0]);
}
