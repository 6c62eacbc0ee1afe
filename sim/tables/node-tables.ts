import type { RunRecord, Traffic } from './record.ts';
import { SPAN_US } from './record.ts';
import { count, text, type Table } from './table.ts';

interface NodeTime {
  readonly node: string;
  readonly state: 'up' | 'down';
  readonly fromUs: number;
  readonly untilUs: number | null;
  readonly why: string;
}

/** Returns each node's up and down intervals, ordered by node and time. */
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
  row: 'a time in which a node ran, or did not',
  list: nodeTimes,
  columns: [
    text('node', 'The node', ({ node }) => node),
    text('state', 'up, or down: also while it starts', ({ state }) => state),
    count('from_us', 'Since when', ({ fromUs }) => fromUs),
    count('until_us', 'Until when', ({ untilUs }) => untilUs, 'to the end'),
    text('why', 'The faults that stopped it', ({ why }) => (why === '' ? null : why), 'none did'),
  ],
};

interface Load {
  readonly fromUs: number;
  readonly node: string;
  busyUs: number;
  ended: number;
  looks: number;
  jobs: number;
  most: number;
}

export const LOAD: Table<Load> = {
  name: 'load',
  row: 'ten seconds of a node that runs models',
  list: loadsOf,
  columns: [
    count('from_us', 'Beginning of the ten seconds', ({ fromUs }) => fromUs),
    text('node', 'The node', ({ node }) => node),
    count('busy_us', 'Work of its accelerator, of all slots together', ({ busyUs }) => busyUs),
    count('ended', 'What the accelerator ended', ({ ended }) => ended),
    count(
      'jobs_mean_ppm',
      'Requests at work and waiting there, on the mean of a look a second',
      ({ jobs, looks }) => (looks === 0 ? 0 : Math.round((jobs * 1_000_000) / looks)),
    ),
    count('jobs_max', 'The most of them at a look', ({ most }) => most),
  ],
};

function* loadsOf({ world, loads, work }: RunRecord): Iterable<Load> {
  const spans = Math.ceil(world.nowUs / SPAN_US);
  const rows = world.machines.map(({ spec }) =>
    spec.compute === null
      ? []
      : Array.from({ length: spans }, (_, i): Load => {
          return {
            fromUs: i * SPAN_US,
            node: spec.name,
            busyUs: 0,
            ended: 0,
            looks: 0,
            jobs: 0,
            most: 0,
          };
        }),
  );
  for (const { node, untilUs, tookUs } of work) {
    const last = rows[node][Math.floor(untilUs / SPAN_US)];
    if (last !== undefined) last.ended++;
    // Split a job's time across the intervals that it spans.
    let fromUs = Math.max(0, untilUs - tookUs);
    while (fromUs < untilUs) {
      const i = Math.floor(fromUs / SPAN_US);
      const endUs = Math.min(untilUs, (i + 1) * SPAN_US);
      if (rows[node][i] !== undefined) rows[node][i].busyUs += endUs - fromUs;
      fromUs = endUs;
    }
  }
  for (const { timeUs, loads: jobs } of loads) {
    const i = Math.max(0, Math.ceil(timeUs / SPAN_US) - 1);
    for (const [node, spansOfNode] of rows.entries()) {
      const span = spansOfNode[i];
      if (span === undefined) continue;
      span.looks++;
      span.jobs += jobs[node];
      span.most = Math.max(span.most, jobs[node]);
    }
  }
  for (const spansOfNode of rows) yield* spansOfNode;
}

export const TRAFFIC: Table<Traffic> = {
  name: 'traffic',
  row: 'messages of one kind between nodes of two clusters that went alike within ten seconds',
  list: ({ traffic }) => traffic.values(),
  columns: [
    count(
      'from_us',
      'Beginning of the ten seconds in which they arrived or were lost',
      ({ fromUs }) => fromUs,
    ),
    text('from_cluster', 'Of the sender', ({ from }) => from),
    text('to_cluster', 'Of the receiver', ({ to }) => to),
    text('kind', 'As in the protocol', ({ kind }) => kind),
    text('fate', 'delivered, or why not', ({ fate }) => fate),
    count('count', 'How many', (one) => one.count),
    count('size_bytes', 'Of all of them', ({ bytes }) => bytes),
  ],
};
