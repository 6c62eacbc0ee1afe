import type { Fact } from '../../sim/record/frame.ts';
import { replicationOf, type Histories, type PodHistory } from '../data/histories.ts';
import { nameHosts } from '../words/sentences.ts';
import { at, groupByReason, listOf } from './format.ts';

const MAX_REMOVED = 6;

export function explainPod(pod: PodHistory | undefined, histories: Histories, copies: number): string[] {
  if (pod === undefined) return ['The pod had not been written by then, so no host had a replica.'];
  const lines = [...describeDeletion(pod, histories), ...describeReplicas(pod)];
  if (pod.deletionSinceUs === null)
    lines.push(...describePlacement(pod, histories), ...describeShortage(pod, histories, copies));
  return [...lines, ...describeRemoved(pod), ...describeReads(pod)];
}

function describeDeletion(pod: PodHistory, histories: Histories): string[] {
  const { deletionSinceUs, deletedUs, pending } = pod;
  if (deletionSinceUs === null) return [];
  if (deletedUs !== null)
    return [
      `Its owner deleted it. The deletion was certified at ${at(deletedUs)}: every current and former pod host confirmed that it has no replica.`,
    ];
  const lines = [
    `Its owner requested deletion at ${at(deletionSinceUs)}. The deletion is not certified yet.`,
  ];
  if (pending === null) return lines;
  lines.push(`As of ${at(pending.timeUs)}, host ${pending.node} is waiting: ${pending.why}.`);
  for (const { node, reason } of pending.others)
    lines.push(`  Host ${node} ${reason}${stateOf(node, histories)}.`);
  return lines;
}

function describeReplicas({ copies, deletedUs }: PodHistory): string[] {
  if (copies.size === 0) return deletedUs === null ? ['No host has a replica.'] : [];
  return [
    `It is stored on ${nameHosts([...copies.keys()])}.`,
    ...[...copies].map(
      ([node, { sinceUs, by }]) =>
        `  ${node} since ${at(sinceUs)}: ${by === null ? 'written by its owner' : by === node ? 'recovered from disk after a crash' : `replicated from ${by}`}.`,
    ),
  ];
}

function describePlacement({ placed, copies }: PodHistory, histories: Histories): string[] {
  if (placed === null) return copies.size === 0 ? [] : ['No host has computed its placement yet.'];
  const lines = [
    `Its placement follows ${placed.why}. As of ${at(placed.timeUs)}, host ${placed.node} places it as follows:`,
  ];
  const holders = placed.others.filter((other) => other.code === 'holder');
  if (holders.length > 0)
    lines.push(
      `  ${listOf(holders.map(({ node }) => node))}: ranked highest for this pod among the allowed, available hosts.`,
    );
  const others = placed.others.filter((other) => !holders.includes(other));
  for (const { names, reason } of groupByReason(
    others,
    (other) => sentenceOf(other),
    ({ node }) => node,
  ))
    lines.push(`  Not ${listOf(names)}: ${reason}${names.length === 1 ? stateOf(names[0], histories) : ''}.`);
  return lines;
}

function sentenceOf(other: Fact['others'][number]): string {
  return other.code === 'region' ? `in ${other.region}, which the policy does not allow` : other.reason;
}

function describeShortage(pod: PodHistory, histories: Histories, most: number): string[] {
  const { wanted, lacking, isShort } = replicationOf(pod, most);
  if (!isShort) return [];
  const lines = [
    `It is under-replicated: ${pod.copies.size - countStray(pod, wanted)} of ${most} replicas are in place.`,
  ];
  if (wanted.length < most)
    lines.push(
      `  Only ${wanted.length} allowed ${wanted.length === 1 ? 'host is' : 'hosts are'} available. The policy takes priority over the replica count.`,
    );
  for (const node of lacking) {
    const declined = pod.declined.get(node);
    const why =
      declined === undefined
        ? 'has not stored it yet'
        : `declined it at ${at(declined.timeUs)}: ${declined.why}`;
    lines.push(`  Host ${node} is assigned a replica, but ${why}${stateOf(node, histories)}.`);
  }
  return lines;
}

function countStray({ copies }: PodHistory, wanted: readonly string[]): number {
  return [...copies.keys()].filter((node) => !wanted.includes(node)).length;
}

function describeRemoved({ gone }: PodHistory): string[] {
  const listed = gone.slice(-MAX_REMOVED);
  const left = gone.length - listed.length;
  return [
    ...listed.map(({ node, atUs, why }) => `Host ${node} had a replica until ${at(atUs)}: ${why}.`),
    ...(left > 0 ? [`${left} other ${left === 1 ? 'replica was' : 'replicas were'} removed earlier.`] : []),
  ];
}

const MAX_READS = 12;

function describeReads({ given }: PodHistory): string[] {
  // Older runs did not record reads, so an empty list does not prove that there were none.
  if (given.length === 0) return [];
  const listed = given.slice(-MAX_READS);
  const left = given.length - listed.length;
  return [
    `Other users read it ${given.length === 1 ? 'once' : `${given.length} times`}${left > 0 ? `; the last ${listed.length}` : ''}:`,
    ...listed.map(
      ({ timeUs, node, about, why }) =>
        `  ${at(timeUs)}  from host ${node}, through ${about}: ${describeReader(why)}.`,
    ),
  ];
}

/** Shortens the simulator's name for a person, e.g. `pod owner 1 of france, pods 0`, whose last part numbers a scenario section. */
function describeReader(why: string): string {
  return why
    .replace(/^(pod owner \d+ of \S+), pods \d+/, '$1')
    .replace(/, by consent of its owner$/, ', with the owner’s consent')
    .replace(/, without a consent that it names$/, ', without citing a consent');
}

/** Returns a suffix such as ` (down since 1:23.4)` if the node is down, or else an empty string. */
function stateOf(node: string, { nodes }: Histories): string {
  const last = nodes.get(node)?.facts.findLast(({ what }) => what === 'down' || what === 'ready');
  if (last?.what !== 'down') return '';
  return ` (down since ${at(last.timeUs)}${last.why === '' ? '' : `: ${last.why}`})`;
}
