import { namePodRequest } from '../base/names.ts';
import { podNamesOf } from '../people/pods/pod-names.ts';
import { endOf, type PodRequest } from '../people/pods/owned-pod.ts';
import { nodeTimes } from './node-tables.ts';
import type { RunRecord } from './record.ts';
import { count, text, type Table } from './table.ts';

const nameOfPod = ({ world }: RunRecord, index: number): string =>
  podNamesOf(world.scenario.pods ?? [])[index].name;

export const POD_REQUESTS: Table<PodRequest> = {
  name: 'pod_requests',
  row: 'a pod request',
  list: ({ world }) => world.podOwners.requests,
  columns: [
    text('request', 'Request id, as accepted by `why`', namePodRequest),
    text('pod', 'Pod name', ({ pod }, record) => nameOfPod(record, pod.index)),
    count('person', "The requester's peer number", ({ person }) => person),
    text('what', 'write, read, rule (set a policy), delete or log (acknowledge receipts)', ({ act }) => act),
    count('asked_us', 'When the request was sent', ({ askedUs }) => askedUs),
    count(
      'ended_us',
      'When the client received the outcome',
      ({ code, endedUs }) => (code < 0 ? null : endedUs),
      'the request is open',
    ),
    count(
      'latency_us',
      'End-to-end latency',
      ({ code, askedUs, endedUs }) => (code < 0 ? null : endedUs - askedUs),
      'the request is open',
    ),
    text('outcome', 'The result, an error code, or OPEN', (request) =>
      request.code < 0 ? 'OPEN' : endOf(request),
    ),
    count(
      'certified_us',
      'When the deletion of the pod was certified',
      ({ pod, act }) => (act === 'delete' && pod.certifiedUs < Infinity ? pod.certifiedUs : null),
      'no deletion, or not certified',
    ),
    count('may_be_stale', '1 if a read was marked as possibly stale, otherwise 0', ({ mayBeStale }) =>
      Number(mayBeStale),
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
    copy.untilUs = timeUs;
    copy.whyEnded = why;
    there.delete(key);
  };
  for (const { what, subject, node, timeUs, about, why, isWiped } of facts) {
    const key = `${subject} ${node}`;
    if (what === 'pod-kept' && !there.has(key)) {
      const copy = { pod: subject, node, fromUs: timeUs, broughtBy: about, untilUs: null, whyEnded: null };
      copies.push(copy);
      there.set(key, copy);
    } else if (what === 'pod-gone') end(key, timeUs, why);
    else if (isWiped === true)
      for (const [other, copy] of [...there]) if (copy.node === node) end(other, timeUs, WIPED);
  }
  return copies;
}

export const POD_REPLICAS: Table<Copy> = {
  name: 'pod_copies',
  row: 'an interval in which a disk held a replica of a pod',
  list: copiesOf,
  columns: [
    text('pod', 'Pod name', ({ pod }) => pod),
    text('node', 'The node that held the replica', ({ node }) => node),
    count('from_us', 'Start of the interval', ({ fromUs }) => fromUs),
    count('until_us', 'End of the interval', ({ untilUs }) => untilUs, 'lasted until the end of the run'),
    text(
      'brought_by',
      'The node that sent the replica; the holder itself if found on disk after a crash',
      ({ broughtBy }) => broughtBy,
      'the owner wrote it there',
    ),
    text('why_ended', 'Why the replica was removed', ({ whyEnded }) => whyEnded, 'it was not removed'),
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
  row: 'an interval in which a pod had too few replicas on running nodes',
  list: gapsOf,
  columns: [
    text('pod', 'Pod name', ({ pod }) => pod),
    count('from_us', 'Start of the interval', ({ fromUs }) => fromUs),
    count('until_us', 'End of the interval', ({ untilUs }) => untilUs, 'lasted until the end of the run'),
    count('copies', 'Replicas on running nodes', ({ running }) => running),
    count('wanted', 'Target number of replicas', (_, { world }) => world.scenario.parameters.podCopies),
    count('copies_on_disks', 'Replicas on all nodes, including stopped ones', ({ onDisks }) => onDisks),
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
