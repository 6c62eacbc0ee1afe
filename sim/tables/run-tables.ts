import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';
import type { ResolvedCluster, ResolvedNode, ResolvedPeering } from '../scenario/resolved.ts';
import { count, flag, text, type Table } from './table.ts';

/** Converts a summary's milliseconds, which have one decimal, to µs. */
const inUs = (ms: number | null): number | null => (ms === null ? null : Math.round(ms * 1_000));

/** One row per run. A study adds a column for each `--set` path. */
export const RUNS: Table<null> = {
  name: 'runs',
  row: 'a run',
  list: () => [null],
  columns: [
    text('scenario', 'Name of the scenario', (_, { summary }) => summary.scenario),
    text(
      'scenario_hash',
      'SHA-256 of the resolved scenario, 16 digits after an x',
      (_, { hash }) => `x${hash.slice(0, 16)}`,
    ),
    count('seed', 'Seed of all chance in the run', (_, { summary }) => summary.seed),
    text('version', 'Version of Watershed', (_, { summary }) => summary.version),
    text(
      'digest',
      'Of all that happened, after an x: equal for equal runs',
      (_, { summary }) => `x${summary.digest}`,
    ),
    text('verdict', 'pass, violated, stalled, vacuous or unknown', (_, { summary }) => summary.verdict),
    count('planned_us', 'Duration of the scenario', (_, { world }) => world.scenario.durationUs),
    count('simulated_us', 'How far the run came', (_, { summary }) => summary.simulatedUs),
    count('nodes', 'Nodes of the scenario', (_, { summary }) => summary.nodes),
    count('clusters', 'Clusters of the scenario', (_, { summary }) => summary.clusters),
    count('asked', 'Requests that users made', (_, { summary }) => summary.requests.total),
    count('ok', 'Requests that were answered', (_, { summary }) => summary.requests.ok),
    count(
      'failed',
      'Requests that ended in an error',
      (_, { summary: { requests } }) => requests.total - requests.ok - requests.open,
    ),
    count('open', 'Requests still open at the end', (_, { summary }) => summary.requests.open),
    count(
      'latency_p50_us',
      'Half of the answers came within',
      (_, { summary }) => inUs(summary.latencyMs.p50),
      'nothing was answered',
    ),
    count(
      'latency_p95_us',
      '95 in a hundred answers came within',
      (_, { summary }) => inUs(summary.latencyMs.p95),
      'nothing was answered',
    ),
    count(
      'latency_p99_us',
      '99 in a hundred answers came within',
      (_, { summary }) => inUs(summary.latencyMs.p99),
      'nothing was answered',
    ),
    count('events', 'Events of the simulation', (_, { summary }) => summary.events),
  ],
};

interface FaultSpan {
  readonly armed: ArmedFault;
  readonly fromUs: number | null;
  readonly untilUs: number | null;
}

export const FAULTS: Table<FaultSpan> = {
  name: 'faults',
  row: 'a time in which a fault acted; one that flaps has many',
  *list({ world }) {
    for (const armed of world.faults.counts) {
      const { turnedUs } = armed;
      if (turnedUs.length === 0) yield { armed, fromUs: null, untilUs: null };
      for (let i = 0; i < turnedUs.length; i += 2)
        yield { armed, fromUs: turnedUs[i], untilUs: turnedUs[i + 1] ?? null };
    }
  },
  columns: [
    text(
      'fault',
      'Its name in the scenario, or f and its number',
      ({ armed }) => armed.fault.name ?? `f${armed.index + 1}`,
    ),
    text('kind', 'What it does', ({ armed }) => armed.kind),
    text('label', 'What it does to whom, in words', ({ armed }) => armed.label),
    count('began_us', 'When it began to act', ({ fromUs }) => fromUs, 'it never came'),
    count('ended_us', 'When it stopped', ({ untilUs }) => untilUs, 'it acted to the end, or never came'),
    count(
      'touched',
      'Envelopes, nodes or whatever it harms, in all its times together',
      ({ armed }) => armed.affected,
    ),
  ],
};

export const CLUSTERS: Table<ResolvedCluster> = {
  name: 'clusters',
  row: 'a cluster',
  list: ({ world }) => world.scenario.clusters,
  columns: [
    text('cluster', 'Its name', ({ name }) => name),
    text('label', 'What people call it', ({ label }) => label),
    text('region', 'Its region, as eu/fr', ({ region }) => region),
    ...(['latitude', 'longitude'] as const).map((angle) =>
      count<ResolvedCluster>(`${angle}_udeg`, `Of its region`, ({ region }, { world }) =>
        Math.round(world.scenario.regions.find(({ path }) => path === region)![angle] * 1_000_000),
      ),
    ),
  ],
};

export const NODES: Table<ResolvedNode> = {
  name: 'nodes',
  row: 'a node',
  list: ({ world }) => world.scenario.nodes,
  columns: [
    text('node', 'Its name', ({ name }) => name),
    text('cluster', 'Its cluster', ({ cluster }) => cluster),
    text('region', 'Where it stands', ({ region }) => region),
    text('types', 'What it does, with + between', ({ types }) => types.join('+')),
    text('claimed_trust', 'The level that it claims', ({ claimedTrust }) => TRUST_LEVELS[claimedTrust]),
    text(
      'attested_trust',
      'The level that is attested of it',
      ({ attestedTrust }) => TRUST_LEVELS[attestedTrust],
    ),
    count(
      'slots',
      'Requests that it computes at once',
      ({ slots, compute }) => (compute === null ? null : slots),
      'it computes nothing',
    ),
    count(
      'gpu_memory_bytes',
      'For models',
      ({ compute }) => compute?.gpuMemoryBytes ?? null,
      'it computes nothing',
    ),
    flag('is_malicious', 'Whether the scenario makes it an adversary', ({ name }, { world }) =>
      (world.scenario.malice ?? []).some(({ node }) => node === name),
    ),
    count('peer', 'Its number in a trace', ({ name }, { world }) => world.identities.find(name) ?? null),
  ],
};

export const PEERINGS: Table<ResolvedPeering> = {
  name: 'peerings',
  row: 'an agreement of two clusters',
  list: ({ world }) => world.scenario.peerings,
  columns: [
    text('cluster_a', 'One of them', ({ between }) => between[0]),
    text('cluster_b', 'The other', ({ between }) => between[1]),
    count('from_us', 'In force from then on', ({ fromUs }) => fromUs),
    count('until_us', 'In force until then', ({ untilUs }) => untilUs, 'to the end'),
  ],
};
