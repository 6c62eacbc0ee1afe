import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { checksOf } from '../checks/suspensions.ts';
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
    text('scenario', 'Scenario name', (_, { summary }) => summary.scenario),
    text(
      'scenario_hash',
      "An x, then the first 16 hex digits of the resolved scenario's SHA-256",
      (_, { hash }) => `x${hash.slice(0, 16)}`,
    ),
    count('seed', 'Random seed', (_, { summary }) => summary.seed),
    text('version', 'Watershed version', (_, { summary }) => summary.version),
    text(
      'digest',
      'An x, then the hash of the whole run; equal for identical runs',
      (_, { summary }) => `x${summary.digest}`,
    ),
    text('verdict', 'pass, violated, stalled, vacuous or unknown', (_, { summary }) => summary.verdict),
    count('planned_us', 'Duration of the scenario', (_, { world }) => world.scenario.durationUs),
    count('simulated_us', 'Simulated time reached', (_, { summary }) => summary.simulatedUs),
    count('nodes', 'Number of nodes', (_, { summary }) => summary.nodes),
    count('clusters', 'Number of clusters', (_, { summary }) => summary.clusters),
    count('asked', 'Requests sent', (_, { summary }) => summary.requests.total),
    count('ok', 'Requests answered', (_, { summary }) => summary.requests.ok),
    count(
      'failed',
      'Requests that ended in an error',
      (_, { summary: { requests } }) => requests.total - requests.ok - requests.open,
    ),
    count('open', 'Requests still open at the end', (_, { summary }) => summary.requests.open),
    count(
      'latency_p50_us',
      'Median latency of answered requests',
      (_, { summary }) => inUs(summary.latencyMs.p50),
      'nothing was answered',
    ),
    count(
      'latency_p95_us',
      '95th percentile latency of answered requests',
      (_, { summary }) => inUs(summary.latencyMs.p95),
      'nothing was answered',
    ),
    count(
      'latency_p99_us',
      '99th percentile latency of answered requests',
      (_, { summary }) => inUs(summary.latencyMs.p99),
      'nothing was answered',
    ),
    count('events', 'Number of simulation events', (_, { summary }) => summary.events),
    text(
      'checks',
      'Invariants checked: all, only guarantees, or fast for a run in fast mode',
      (_, { summary, world }) => (summary.fast === undefined ? checksOf(world.scenario) : 'fast'),
    ),
  ],
};

interface FaultSpan {
  readonly armed: ArmedFault;
  readonly fromUs: number | null;
  readonly untilUs: number | null;
}

export const FAULTS: Table<FaultSpan> = {
  name: 'faults',
  row: 'an interval in which a fault was active; a flapping fault has several',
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
      'Fault name in the scenario, or f followed by its number',
      ({ armed }) => armed.fault.name ?? `f${armed.index + 1}`,
    ),
    text('kind', 'Fault kind', ({ armed }) => armed.kind),
    text('label', 'Description of the fault and its target', ({ armed }) => armed.label),
    count('began_us', 'Start of the interval', ({ fromUs }) => fromUs, 'the fault never fired'),
    count(
      'ended_us',
      'End of the interval',
      ({ untilUs }) => untilUs,
      'the fault lasted until the end of the run, or never fired',
    ),
    count(
      'touched',
      "Envelopes, nodes or other targets affected, summed over all the fault's intervals",
      ({ armed }) => armed.affected,
    ),
  ],
};

export const CLUSTERS: Table<ResolvedCluster> = {
  name: 'clusters',
  row: 'a cluster',
  list: ({ world }) => world.scenario.clusters,
  columns: [
    text('cluster', 'Cluster name', ({ name }) => name),
    text('label', 'Display name', ({ label }) => label),
    text('region', 'Region path, e.g. eu/fr', ({ region }) => region),
    ...(['latitude', 'longitude'] as const).map((angle) =>
      count<ResolvedCluster>(`${angle}_udeg`, "Coordinate of the cluster's region", ({ region }, { world }) =>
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
    text('node', 'Node name', ({ name }) => name),
    text('cluster', 'Cluster name', ({ cluster }) => cluster),
    text('region', 'Region path', ({ region }) => region),
    text('types', 'Roles, joined with +', ({ types }) => types.join('+')),
    text('claimed_trust', 'Claimed trust level', ({ claimedTrust }) => TRUST_LEVELS[claimedTrust]),
    text('attested_trust', 'Attested trust level', ({ attestedTrust }) => TRUST_LEVELS[attestedTrust]),
    count(
      'slots',
      'Maximum number of concurrent jobs',
      ({ slots, compute }) => (compute === null ? null : slots),
      'not a compute node',
    ),
    count(
      'gpu_memory_bytes',
      'Accelerator memory for models',
      ({ compute }) => compute?.gpuMemoryBytes ?? null,
      'not a compute node',
    ),
    flag('is_malicious', 'Whether the node is Byzantine', ({ name }, { world }) =>
      (world.scenario.malice ?? []).some(({ node }) => node === name),
    ),
    count(
      'peer',
      "The node's peer number in traces",
      ({ name }, { world }) => world.identities.find(name) ?? null,
    ),
  ],
};

export const PEERINGS: Table<ResolvedPeering> = {
  name: 'peerings',
  row: 'a peering between two clusters',
  list: ({ world }) => world.scenario.peerings,
  columns: [
    text('cluster_a', 'First cluster', ({ between }) => between[0]),
    text('cluster_b', 'Second cluster', ({ between }) => between[1]),
    count('from_us', 'Start of the peering', ({ fromUs }) => fromUs),
    count('until_us', 'End of the peering', ({ untilUs }) => untilUs, 'lasts until the end of the run'),
  ],
};
