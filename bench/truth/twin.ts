import { availableParallelism } from 'node:os';
import { NOTE_DEAD, NOTE_REMOVED, NOTE_SUSPECTED } from '../../core/schema/kinds.ts';
import { ERROR_CODES, OK, STAGES } from '../../core/schema/outcomes.ts';
import type { ResolvedFault, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { writeCosts } from '../../sim/scenario/places/write-computers.ts';
import { writeBandwidth, writeDuration, writeShare } from '../../formats/write-quantities.ts';
import { simulate, type Simulation } from '../../sim/run/simulate.ts';
import { quantile } from '../../core/kernel/quantile.ts';
import type { JournalTimings } from './journals.ts';
import type { RequestOutcome } from './live-users.ts';

/** Costs measured on this machine, in µs. */
export interface Calibration {
  /** Minimum time from a sender's step to the receiver's step. */
  readonly hopUs: number;
  /** Mean delay that other load on the machine adds to a hop. */
  readonly waitUs: number;
  /** Additional time per byte of a message's content. */
  readonly hopUsPerByte: number;
  /** Round-trip time of an HTTP request that the gateway refuses immediately, including both waits. */
  readonly httpUs: number;
  /** Fixed time per model run. `modelUsPerByte` is added for each byte of the prompt. */
  readonly modelUs: number;
  readonly modelUsPerByte: number;
}

/** Assumed one-way loopback delay. Measurements include it, so it is subtracted to get the other costs. */
const LOOPBACK_US = 50;
/** Approximate cost of a step in the protocol table. */
const STEP_US = 90;
/** Overhead per message: the signer's key, the signature, and socket.io and WebSocket framing. */
const FRAMING_BYTES = 250;

/** Median and 90th percentile of the sum of two exponential waits, as multiples of the mean of one. */
const TWO_MEDIAN = 1.678;
const TWO_P90 = 3.89;

/**
 * Fits the costs to the measurements. A probe is two hops, each a fixed time plus an exponential wait, which are
 * estimated from the median and the 90th percentile. Model time is a line through the medians of the shorter and the
 * longer half of the prompts.
 */
export function calibrateFrom(
  { probes, works, ways }: JournalTimings,
  httpMs: readonly number[],
): Calibration {
  const roundTrips = probes.map(({ tookUs }) => tookUs);
  const [medianUs, p90Us] = [0.5, 0.9].map((share) => quantile(roundTrips, share));
  const waitUs = Math.min((p90Us - medianUs) / (TWO_P90 - TWO_MEDIAN), medianUs / TWO_MEDIAN);
  const sorted = works.toSorted((left, right) => left.bytes - right.bytes);
  const half = Math.ceil(sorted.length / 2);
  const medianOf = (
    some: JournalTimings['works'] | JournalTimings['ways'],
    field: 'bytes' | 'tookUs',
  ): number =>
    quantile(
      some.map((work) => work[field]),
      0.5,
    );
  const short = sorted.slice(0, half);
  const long = sorted.slice(half);
  const moreUs = medianOf(long, 'tookUs') - medianOf(short, 'tookUs');
  const moreBytes = medianOf(long, 'bytes') - medianOf(short, 'bytes');
  const modelUsPerByte = Math.max(0, moreUs / Math.max(1, moreBytes));
  return {
    hopUs: (medianUs - TWO_MEDIAN * waitUs) / 2,
    waitUs,
    hopUsPerByte: Math.max(0, medianOf(ways, 'tookUs') - medianUs) / medianOf(ways, 'bytes'),
    httpUs: quantile(httpMs, 0.5) * 1_000,
    modelUs: medianOf(short, 'tookUs') - modelUsPerByte * medianOf(short, 'bytes'),
    modelUsPerByte,
  };
}

/** Returns the scenario calibrated with the measured costs. */
export function calibratedScenarioOf(scenario: ResolvedScenario, measured: Calibration): ResolvedScenario {
  const { hopUs, waitUs, hopUsPerByte, httpUs, modelUs, modelUsPerByte } = measured;
  const oneWayP95Us = Math.round(LOOPBACK_US + waitUs * Math.log(20));
  const messageUs = Math.max(0, Math.round((hopUs - LOOPBACK_US - STEP_US) / 2));
  const costs = {
    messageUs,
    requestUs: Math.max(0, Math.round(httpUs - 2 * LOOPBACK_US - TWO_MEDIAN * waitUs)),
    framingBytes: FRAMING_BYTES,
  };
  const [{ bytesPerToken }] = scenario.workloads;
  return {
    ...scenario,
    network: {
      ...scenario.network,
      oneWayP95Us: scenario.regions.map(() => scenario.regions.map(() => oneWayP95Us)),
      fixedPpm: Math.floor((LOOPBACK_US * 1e6) / oneWayP95Us),
    },
    nodes: scenario.nodes.map((node) => ({
      ...node,
      costs,
      bandwidthBytesPerSecond: Math.min(node.bandwidthBytesPerSecond, Math.round(1e6 / hopUsPerByte)),
    })),
    computers: [
      { nodes: scenario.nodes.map(({ name }) => name), cores: availableParallelism(), models: 'cpu' },
    ],
    models: scenario.models.map((model) => ({
      ...model,
      readTokensPerSecond: 1e6 / Math.max(1e-6, modelUsPerByte * bytesPerToken),
      // An embedding generates no tokens.
      writeTokensPerSecond: 1e12,
      // The measured time includes the keep-alive that the node sends before it starts the model.
      requestUs: Math.max(0, Math.round(modelUs - messageUs - STEP_US)),
    })),
  };
}

/** Returns a twin's calibration as scenario settings. */
export function writeCalibratedScenario({ network, nodes, models }: ResolvedScenario): object {
  const [{ costs, bandwidthBytesPerSecond }] = nodes;
  const [{ readTokensPerSecond, requestUs }] = models;
  return {
    insideRegion: writeDuration(2 * network.oneWayP95Us[0][0]),
    network: { fixed: writeShare(network.fixedPpm) },
    node: { costs: writeCosts(costs!), bandwidth: writeBandwidth(bandwidthBytesPerSecond) },
    model: { reads: Math.round(readTokensPerSecond), perRequest: writeDuration(requestUs!) },
  };
}

export function outcomesOf({ world }: Simulation): RequestOutcome[] {
  return world.users.requests.map(({ askedUs, endedUs, code, answer }) => ({
    askedUs,
    outcome: ERROR_CODES[code] ?? 'open',
    stage: code === OK && answer !== null ? STAGES[answer.stage] : '',
    server: answer === null ? '' : world.identities.names[answer.servedBy],
    tookMs: (endedUs - askedUs) / 1_000,
  }));
}

/** The stages of failure detection. `Noticed` has the seconds from a crash to the first report of each. */
export const DETECTION_EVENTS = {
  suspected: NOTE_SUSPECTED,
  dead: NOTE_DEAD,
  removed: NOTE_REMOVED,
} as const;
export type DetectionTimes = Readonly<Record<keyof typeof DETECTION_EVENTS, number>>;

export function detectionTimesIn(
  notes: readonly { readonly atUs: number; readonly note: number; readonly about: string }[],
  victim: string,
  goneUs: number,
): DetectionTimes {
  const first = (wanted: number): number =>
    Math.min(
      ...notes.flatMap(({ atUs, note, about }) =>
        note === wanted && about === victim && atUs >= goneUs ? [(atUs - goneUs) / 1e6] : [],
      ),
    );
  return {
    suspected: first(DETECTION_EVENTS.suspected),
    dead: first(DETECTION_EVENTS.dead),
    removed: first(DETECTION_EVENTS.removed),
  };
}

/** Simulates a crash with different seeds and sub-second offsets, because the probe order is random. */
export function sampleDetectionTimes(
  scenario: ResolvedScenario,
  crash: ResolvedFault,
  runs: number,
): DetectionTimes[] {
  return Array.from({ length: runs }, (_, i) => {
    const atUs = crash.atUs + Math.floor((i * 1e6) / runs);
    const notes: { atUs: number; note: number; about: string }[] = [];
    const [victim] = (crash as Extract<ResolvedFault, { kind: 'crash' }>).nodes;
    simulate(
      { ...scenario, seed: i + 1, workloads: [], durationUs: atUs + 15e6, faults: [{ ...crash, atUs }] },
      {
        watchers: [
          {
            onNoted: ({ nowUs, identities }, { body }) => {
              const { note, chosen } = body;
              notes.push({ atUs: nowUs, note, about: identities.names[chosen] ?? '' });
            },
          },
        ],
      },
    );
    return detectionTimesIn(notes, victim, atUs);
  });
}
