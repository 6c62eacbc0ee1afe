import { namePodRequest } from '../base/names.ts';
import { podNamesOf } from '../people/pod-names.ts';
import { endOf, type PodRequest } from '../people/owned-pod.ts';
import { nodeTimes } from './node-tables.ts';
import type { RunRecord } from './record.ts';
import { count, text, type Table } from './table.ts';

const nameOfPod = ({ world }: RunRecord, index: number): string =>
  podNamesOf(world.scenario.pods ?? [])[index].name;

export const POD_REQUESTS: Table<PodRequest> = {
  name: 'pod_requests',
  row: 'something that was asked of a pod',
  list: ({ world }) => world.podOwners.requests,
  columns: [
    text('request', 'Its name, by which `why` finds it', namePodRequest),
    text('pod', 'The pod', ({ pod }, record) => nameOfPod(record, pod.index)),
    count('person', 'Number of who asked', ({ person }) => person),
    text('what', 'write, read, rule (set a policy), delete or log (take over receipts)', ({ act }) => act),
    count('asked_us', 'When it was asked', ({ askedUs }) => askedUs),
    count(
      'ended_us',
      'When whoever asked knew how it ended',
      ({ code, endedUs }) => (code < 0 ? null : endedUs),
      'it is open',
    ),
    count(
      'latency_us',
      'From asking to the end',
      ({ code, askedUs, endedUs }) => (code < 0 ? null : endedUs - askedUs),
      'it is open',
    ),
    text('outcome', 'What was done, an error, or OPEN', (request) =>
      request.code < 0 ? 'OPEN' : endOf(request),
    ),
    count(
      'certified_us',
      'When the deletion of the pod was certified',
      ({ pod, act }) => (act === 'delete' && pod.certifiedUs < Infinity ? pod.certifiedUs : null),
      'no deletion, or not certified',
    ),
  ],
};

interface Copy {
  readonly pod: string;
  readonly node: string;
  readonly fromUs: number;
  readonly broughtBy: string | null;
  untilUs: number | null;
  whyEnded: string | null;
}

const WIPED = 'its disk was wiped';

/** Returns the intervals during which replicas were on disks, in order of creation. */
function copiesOf({ facts }: RunRecord): Copy[] {
  const copies: Copy[] = [];
  const there = new Map<string, Copy>();
  const end = (key: string, timeUs: number, why: string): void => {
    const copy = there.get(key);
    if (copy === undefined) return;
    [copy.untilUs, copy.whyEnded] = [timeUs, why];
    there.delete(key);
  };
  for (const { what, subject, node, timeUs, about, why } of facts) {
    const key = `${subject} ${node}`;
    if (what === 'pod-kept' && !there.has(key)) {
      const copy = { pod: subject, node, fromUs: timeUs, broughtBy: about, untilUs: null, whyEnded: null };
      copies.push(copy);
      there.set(key, copy);
    } else if (what === 'pod-gone') end(key, timeUs, why);
    else if (what === 'down' && /\bwipe /.test(why))
      for (const [other, copy] of [...there]) if (copy.node === node) end(other, timeUs, WIPED);
  }
  return copies;
}

export const POD_COPIES: Table<Copy> = {
  name: 'pod_copies',
  row: 'a stay of a copy of a pod on a disk',
  list: copiesOf,
  columns: [
    text('pod', 'The pod', ({ pod }) => pod),
    text('node', 'On whose disk', ({ node }) => node),
    count('from_us', 'Since when', ({ fromUs }) => fromUs),
    count('until_us', 'Until when', ({ untilUs }) => untilUs, 'to the end'),
    text(
      'brought_by',
      'The node that brought it; itself: found after a crash',
      ({ broughtBy }) => broughtBy,
      'its owner wrote there',
    ),
    text('why_ended', 'Why it went', ({ whyEnded }) => whyEnded, 'it is there to the end'),
  ],
};

interface Gap {
  readonly pod: string;
  readonly fromUs: number;
  readonly untilUs: number | null;
  readonly running: number;
  readonly onDisks: number;
}

export const POD_GAPS: Table<Gap> = {
  name: 'pod_gaps',
  row: 'a time in which a pod had fewer copies than it should, on nodes that ran',
  list: gapsOf,
  columns: [
    text('pod', 'The pod', ({ pod }) => pod),
    count('from_us', 'Since when', ({ fromUs }) => fromUs),
    count('until_us', 'Until when', ({ untilUs }) => untilUs, 'to the end'),
    count('copies', 'On nodes that ran', ({ running }) => running),
    count('wanted', 'How many it should have', (_, { world }) => world.scenario.parameters.podCopies),
    count('copies_on_disks', 'With those on nodes that were down', ({ onDisks }) => onDisks),
  ],
};

/** Finds under-replicated intervals between a pod's first replica and its deletion request. */
function* gapsOf(record: RunRecord): Iterable<Gap> {
  const { world } = record;
  const wanted = world.scenario.parameters.podCopies;
  const down = nodeTimes(record).filter(({ state }) => state === 'down');
  const byPod = new Map<string, Copy[]>();
  for (const copy of copiesOf(record)) byPod.set(copy.pod, [...(byPod.get(copy.pod) ?? []), copy]);
  for (const { index, deletedUs } of world.podOwners.pods) {
    const pod = nameOfPod(record, index);
    const copies = byPod.get(pod) ?? [];
    if (copies.length === 0) continue;
    const endUs = Math.min(deletedUs, world.nowUs);
    const times = new Set([endUs]);
    for (const { node, fromUs, untilUs } of copies) {
      for (const time of [fromUs, untilUs ?? endUs]) times.add(time);
      for (const span of down)
        if (span.node === node) for (const time of [span.fromUs, span.untilUs ?? endUs]) times.add(time);
    }
    const inOrder = [...times]
      .filter((time) => time >= copies[0].fromUs && time <= endUs)
      .sort((left, right) => left - right);
    let gap: Gap | null = null;
    for (const [i, fromUs] of inOrder.slice(0, -1).entries()) {
      const there = copies.filter((copy) => isIn(copy, fromUs));
      const running = there.filter(
        ({ node }) => !down.some((span) => span.node === node && isIn(span, fromUs)),
      ).length;
      const untilUs = inOrder[i + 1] === world.nowUs ? null : inOrder[i + 1];
      if (gap !== null && gap.running === running && gap.onDisks === there.length)
        gap = { pod, fromUs: gap.fromUs, untilUs, running, onDisks: there.length };
      else {
        if (gap !== null) yield gap;
        gap = running < wanted ? { pod, fromUs, untilUs, running, onDisks: there.length } : null;
      }
    }
    if (gap !== null) yield gap;
  }
}

function isIn({ fromUs, untilUs }: Pick<Gap, 'fromUs' | 'untilUs'>, timeUs: number): boolean {
  return timeUs >= fromUs && timeUs < (untilUs ?? Infinity);
}
