import type { Load, RunRecord, Traffic } from './record.ts';
import { count, text, type Table } from './table.ts';

interface NodeTime {
  readonly node: string;
  readonly state: 'up' | 'down';
  readonly fromUs: number;
  readonly untilUs: number | null;
  readonly why: string;
}

export function nodeTimes({ world, facts }: RunRecord): NodeTime[] {
  const changes = new Map(world.scenario.nodes.map(({ name }) => [name, [] as NodeTime[]]));
  for (const { what, node, timeUs, why } of facts) {
    const times = changes.get(node);
    if (times === undefined || (what !== 'down' && what !== 'ready')) continue;
    const state = what === 'ready' ? 'up' : 'down';
    const last = times.pop();
    // Before its first event, a node was in the opposite state.
    const before = last ?? { node, state: state === 'up' ? 'down' : 'up', fromUs: 0, untilUs: null, why: '' };
    if (before.state === state) times.push(before);
    else {
      if (timeUs > before.fromUs) times.push({ ...before, untilUs: timeUs });
      times.push({ node, state, fromUs: timeUs, untilUs: null, why });
    }
  }
  return world.machines.flatMap(({ spec: { name: node }, isUp }) => {
    const times = changes.get(node)!;
    if (times.length > 0) return times;
    return [{ node, state: isUp ? 'up' : 'down', fromUs: 0, untilUs: null, why: '' } satisfies NodeTime];
  });
}

export const NODE_TIMES: Table<NodeTime> = {
  name: 'node_times',
  row: 'an interval in which a node was up or down',
  list: nodeTimes,
  columns: [
    text('node', 'Node name', ({ node }) => node),
    text('state', 'up or down; a starting node counts as down', ({ state }) => state),
    count('from_us', 'Start of the interval', ({ fromUs }) => fromUs),
    count('until_us', 'End of the interval', ({ untilUs }) => untilUs, 'lasted until the end of the run'),
    text(
      'why',
      'The faults that stopped the node',
      ({ why }) => (why === '' ? null : why),
      'no fault stopped it',
    ),
  ],
};

export const LOAD: Table<Load> = {
  name: 'load',
  row: 'a 10-second interval of a compute node',
  isBatched: true,
  list: loadsOf,
  columns: [
    count('from_us', 'Start of the interval', ({ fromUs }) => fromUs),
    text('node', 'Node name', ({ node }) => node),
    count('busy_us', 'Accelerator busy time, summed over all slots', ({ busyUs }) => busyUs),
    count('ended', 'Jobs finished', ({ ended }) => ended),
    count(
      'jobs_mean_ppm',
      'Mean number of running and queued requests, sampled every second',
      ({ jobs, looks }) => (looks === 0 ? 0 : Math.round((jobs * 1_000_000) / looks)),
    ),
    count('jobs_max', 'Maximum sampled number of running and queued requests', ({ most }) => most),
  ],
};

function* loadsOf({ world, spans }: RunRecord): Iterable<Load> {
  for (const { index, spec } of world.machines)
    for (const { fromUs, loads } of spec.compute === null ? [] : spans)
      if (fromUs < world.nowUs) yield loads[index]!;
}

export const TRAFFIC: Table<Traffic> = {
  name: 'traffic',
  row: 'the messages of one kind and fate between two clusters in a 10-second interval',
  isBatched: true,
  list: ({ spans }) => spans.flatMap(({ traffic }) => [...traffic.values()]),
  columns: [
    count(
      'from_us',
      'Start of the interval in which the messages arrived or were dropped',
      ({ fromUs }) => fromUs,
    ),
    text('from_cluster', "The sender's cluster", ({ from }) => from),
    text('to_cluster', "The receiver's cluster", ({ to }) => to),
    text('kind', 'Message kind', ({ kind }) => kind),
    text('fate', 'delivered, or the reason for the drop', ({ fate }) => fate),
    count('count', 'Number of messages', (one) => one.count),
    count('size_bytes', 'Total size', ({ bytes }) => bytes),
  ],
};
