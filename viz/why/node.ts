import type { Fact, FrameHeader, RequestTrace } from '../../sim/record/frame.ts';
import type { Histories } from '../data/histories.ts';
import { describeBehaviour } from '../words/byzantine.ts';
import { TRUST_LEVELS } from '../words/trust.ts';
import { explainListing } from './listing.ts';
import { at, groupByReason, listOf } from './format.ts';

const MOST_STEPS = 24;
/** A suspicion can still spread for this long after the node has refuted it. */
const GOSSIP_US = 2_000_000;

/** Explains a node's availability, its trust level, and why requests skipped it. */
export function explainNode(
  name: string,
  histories: Histories,
  header: FrameHeader,
  rejections: Rejections,
): string[] {
  const node = header.nodes.find((one) => one.name === name)!;
  const history = histories.nodes.get(name);
  const { claimedTrust: claimed, attestedTrust: attested } = node;
  const lines = [
    ...describeMisbehaviour(name, header),
    ...describeAvailability(history?.facts ?? []),
    ...explainListing(node, histories, header),
  ];
  if (claimed !== undefined && attested !== undefined)
    lines.push(
      claimed === attested
        ? `It claims trust level ${TRUST_LEVELS[claimed]}, and is attested at that level.`
        : `It claims trust level ${TRUST_LEVELS[claimed]} and is attested as ${TRUST_LEVELS[attested]}. The lower level applies: ${TRUST_LEVELS[node.trust]}.`,
    );
  const level = history?.level ?? null;
  if (level !== null)
    lines.push(
      `Based on vouches and observations, its trust level has been ${TRUST_LEVELS[level.level]} since ${at(level.timeUs)}, according to ${level.node}${level.why === '' ? '' : `: ${level.why}`}.`,
    );
  lines.push(...describeRejections(rejections));
  const facts = (history?.facts ?? []).filter(({ what }) => what !== 'level');
  const droppedUs = facts.find(({ what }) => what === 'expired')?.timeUs ?? Infinity;
  const returns = [...(history?.listings.values() ?? [])].filter(
    ({ what, timeUs }) => what === 'joined' && timeUs > droppedUs,
  );
  const steps = [...facts, ...returns].sort((left, right) => left.timeUs - right.timeUs);
  if (steps.length > 0) lines.push('History:');
  for (const fact of steps.slice(-MOST_STEPS)) lines.push(`  ${at(fact.timeUs)}  ${describeStep(fact)}`);
  return lines;
}

function describeMisbehaviour(name: string, header: FrameHeader): string[] {
  return (header.byzantine ?? [])
    .filter(({ node }) => node === name)
    .map((one) => {
      const span = `from ${at(one.fromUs)}${one.untilUs === null ? '' : ` until ${at(one.untilUs)}`}`;
      return `The scenario makes it Byzantine ${span}: it ${describeBehaviour(header, one)}. The lines below show what its cluster believes.`;
    });
}

function describeAvailability(facts: readonly Fact[]): string[] {
  const state = facts.findLast(({ what }) => what === 'down' || what === 'ready');
  const refutedUs = facts.findLast(({ what }) => what === 'refuted')?.timeUs ?? -Infinity;
  const membership = facts.findLast(
    ({ what, timeUs }) =>
      ['dead', 'left', 'refuted', 'ready'].includes(what) ||
      (what === 'suspected' && timeUs > refutedUs + GOSSIP_US),
  );
  const lines: string[] = [];
  if (state === undefined) lines.push('It has never been ready.');
  else if (state.what === 'down')
    lines.push(`It has been down since ${at(state.timeUs)}${state.why === '' ? '' : `: ${state.why}`}.`);
  else lines.push(`It is running, and has been ready since ${at(state.timeUs)}.`);
  if (membership?.what === 'suspected') lines.push(`Its cluster suspects it: ${reasonOf(membership)}.`);
  if (membership?.what === 'dead') lines.push(`Its cluster has declared it dead: ${reasonOf(membership)}.`);
  if (membership?.what === 'left') lines.push('It left its cluster gracefully.');
  return lines;
}

function reasonOf({ node, why, reason, others, timeUs }: Fact): string {
  const accusers = others.map((other) => other.node).filter((name) => name !== node);
  const on = accusers.length === 0 ? '' : ` (also suspected by ${listOf(accusers)})`;
  return `reported by ${node} at ${at(timeUs)}${on}${why === '' ? '' : `, because ${reason?.code === 'suspicion-unrefuted' ? 'it was ' : ''}${why}`}`;
}

function describeStep(fact: Fact): string {
  const { what, node, why } = fact;
  switch (what) {
    case 'ready':
      return 'Became ready.';
    case 'down':
      return `Stopped${why === '' ? '' : `: ${why}`}.`;
    case 'suspected':
      return `Suspected: ${reasonOf(fact)}.`;
    case 'dead':
      return `Declared dead: ${reasonOf(fact)}.`;
    case 'left':
      return `${node} learned that it had left.`;
    case 'refuted':
      return 'Refuted a report that it had failed.';
    case 'ejected':
      return `${node} ejected it temporarily after consecutive failures.`;
    case 'quarantined':
      return `${node} quarantined it for signing conflicting announcements with the same version.`;
    case 'lied':
      return `${node} received model data from it that no publisher signed, and stopped using it as a source.`;
    case 'alone':
      return `${node} reports it as a single point of failure: it is the only ${why}.`;
    case 'expired':
      return `${node} dropped it as a member, because ${why === '' ? 'its admission had ended' : why}.`;
    case 'joined':
      return `${node} listed it again.`;
    case 'corrupt':
      return 'Its stored state is corrupt, so it started with empty state.';
    default:
      return 'A disk read or write failed and will be retried.';
  }
}

/** Counts the requests that skipped a node, by reason, with an example request for each reason. */
export class Rejections {
  readonly counts = new Map<string, { count: number; example: string }>();
  asked = 0;
  /** The number of requests that have no recorded steps. */
  brief = 0;

  take(name: string, trace: RequestTrace): void {
    if (trace.isBrief) this.brief++;
    if (trace.isBrief && trace.server === name && trace.gateway !== name) this.asked++;
    const listed = new Set<string>();
    for (const { what, about, struck: rejected } of trace.steps) {
      if (what === 'asked' && about === name) this.asked++;
      for (const { node, reason } of rejected) if (node === name) listed.add(reason);
    }
    for (const reason of listed) {
      const known = this.counts.get(reason);
      if (known === undefined) this.counts.set(reason, { count: 1, example: trace.id });
      else known.count++;
    }
  }
}

function describeRejections({ counts, asked, brief }: Rejections): string[] {
  const lines =
    asked > 0 ? [`It was selected for a request ${asked === 1 ? 'once' : `${asked} times`}.`] : [];
  const rows = [...counts].sort(([, left], [, right]) => right.count - left.count);
  for (const { names } of groupByReason(
    rows,
    () => '',
    ([reason, { count, example }]) =>
      `${reason} (${count === 1 ? 'once' : `${count} times`}, e.g. ${example})`,
  ))
    lines.push(`Reasons it was skipped: ${listOf(names)}.`);
  if (brief > 0)
    lines.push(
      `For ${brief} requests, fast mode recorded only the serving node, not bridges or skipped nodes.`,
    );
  return lines;
}
