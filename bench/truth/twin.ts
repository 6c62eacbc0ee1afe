import { availableParallelism } from 'node:os';
import { NOTE_DEAD, NOTE_REMOVED, NOTE_SUSPECTED, type Noted } from '../../core/schema/kinds.ts';
import { ERROR_CODES, OK, STAGES } from '../../core/schema/outcomes.ts';
import type { ResolvedFault, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { writeCosts } from '../../sim/scenario/places/write-computers.ts';
import { writeBandwidth, writeDuration, writeShare } from '../../formats/write-quantities.ts';
import { simulate, type Simulation } from '../../sim/explore/simulate.ts';
import { quantile } from '../../core/kernel/quantile.ts';
import type { Heard } from './journals.ts';
import type { Ended } from './live-users.ts';

/** What things take on this machine, µs. */
export interface Measured {
  /** From one node's step to that of another which it tells something, when nothing comes between. */
  readonly hopUs: number;
  /** Whatever else the machine does comes between now and then: the mean of what that adds to a hop. */
  readonly waitUs: number;
  /** What a message takes longer for each byte of the contents that go with it. */
  readonly hopUsPerByte: number;
  /** A request over HTTP that the gateway refuses at once, with the waits of its two ways. */
  readonly httpUs: number;
  /** What a model takes for any prompt, and for each byte more. */
  readonly modelUs: number;
  readonly modelUsPerByte: number;
}

/** Assumed: one way over the loopback. It is a part of whatever is measured, and so is what is left of it for the rest. */
const LOOPBACK_US = 50;
/** What a step costs in the table of the protocol, about. */
const STEP_US = 90;
/** Of each message: its signer's key, the signature, socket.io and WebSocket frames. */
const FRAMING_BYTES = 250;

/** Two waits that are exponential, one on each way, have these quantiles, as multiples of the mean of one. */
const [TWO_MEDIAN, TWO_P90] = [1.678, 3.89];

/**
 * A probe between members is two hops: each is a time that it always takes, and an exponential wait, which its median and its 90th
 * percentile tell apart. Models are known by the medians of the shorter and of the longer half of their prompts.
 */
export function measureFrom({ probes, works, ways }: Heard, httpMs: readonly number[]): Measured {
  const roundTrips = probes.map(({ tookUs }) => tookUs);
  const [medianUs, p90Us] = [0.5, 0.9].map((share) => quantile(roundTrips, share));
  const waitUs = Math.min((p90Us - medianUs) / (TWO_P90 - TWO_MEDIAN), medianUs / TWO_MEDIAN);
  const sorted = works.toSorted((left, right) => left.bytes - right.bytes);
  const half = Math.ceil(sorted.length / 2);
  const medianOf = (some: Heard['works'] | Heard['ways'], field: 'bytes' | 'tookUs'): number =>
    quantile(
      some.map((work) => work[field]),
      0.5,
    );
  const [short, long] = [sorted.slice(0, half), sorted.slice(half)];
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

/** The scenario on a machine on which things take so long. */
export function twinOf(scenario: ResolvedScenario, measured: Measured): ResolvedScenario {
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
      // An embedding is read off, not written.
      writeTokensPerSecond: 1e12,
      // The node says that it works on it before it gives the prompt to the model.
      requestUs: Math.max(0, Math.round(modelUs - messageUs - STEP_US)),
    })),
  };
}

/** What a scenario has to say for nodes and models to be as those of a twin. */
export function writeTwin({ network, nodes, models }: ResolvedScenario): object {
  const [{ costs, bandwidthBytesPerSecond }] = nodes;
  const [{ readTokensPerSecond, requestUs }] = models;
  return {
    insideRegion: writeDuration(2 * network.oneWayP95Us[0][0]),
    network: { fixed: writeShare(network.fixedPpm) },
    node: { costs: writeCosts(costs!), bandwidth: writeBandwidth(bandwidthBytesPerSecond) },
    model: { reads: Math.round(readTokensPerSecond), perRequest: writeDuration(requestUs!) },
  };
}

export function endingsOf({ world }: Simulation): Ended[] {
  return world.users.requests.map(({ askedUs, endedUs, code, answer }) => ({
    askedUs,
    outcome: ERROR_CODES[code] ?? 'open',
    stage: code === OK && answer !== null ? STAGES[answer.stage] : '',
    server: answer === null ? '' : world.identities.names[answer.servedBy],
    tookMs: (endedUs - askedUs) / 1_000,
  }));
}

/** What others note when a node is gone, and when that was first noted, seconds after it went. */
export const NOTICES = { suspected: NOTE_SUSPECTED, dead: NOTE_DEAD, removed: NOTE_REMOVED } as const;
export type Noticed = Readonly<Record<keyof typeof NOTICES, number>>;

export function noticedIn(
  notes: readonly { readonly atUs: number; readonly note: number; readonly about: string }[],
  victim: string,
  goneUs: number,
): Noticed {
  const first = (wanted: number): number =>
    Math.min(
      ...notes.flatMap(({ atUs, note, about }) =>
        note === wanted && about === victim && atUs >= goneUs ? [(atUs - goneUs) / 1e6] : [],
      ),
    );
  return {
    suspected: first(NOTICES.suspected),
    dead: first(NOTICES.dead),
    removed: first(NOTICES.removed),
  };
}

/** The same fault many times, at other moments within a second, and under other seeds: who probes whom next is chance. */
export function noticedInMany(scenario: ResolvedScenario, crash: ResolvedFault, runs: number): Noticed[] {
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
              const { note, chosen } = body as Noted;
              notes.push({ atUs: nowUs, note, about: identities.names[chosen] ?? '' });
            },
          },
        ],
      },
    );
    return noticedIn(notes, victim, atUs);
  });
}
