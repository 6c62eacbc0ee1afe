import { isMisbehaving } from '../../words/byzantine.ts';
import { formatClock } from '../../words/clock.ts';
import { labelOfCluster } from '../../words/sentences.ts';
import { findShortfall } from '../../words/shortfalls.ts';
import { describeViolation } from '../../words/violations.ts';
import { overlaps } from '../partitions.ts';
import type { Evidence } from './evidence.ts';
import { describeByzantine, nameFault } from './faults.ts';
import {
  listOf,
  nodeLink,
  say,
  timeLink,
  formatTimes,
  type Link,
  type Phrase,
  type Topic,
} from '../sentence.ts';

export const VERDICT = { kind: 'verdict', name: 'all' };

function invariantLink(name: string): Link {
  return { text: name, subject: { kind: 'verdict', name } };
}

/** Explains a verdict other than `pass`. */
export function verdictTopic(evidence: Evidence): Topic | null {
  const { header, summary, faults } = evidence;
  if (summary === null) return null;
  const shortfall = findShortfall(summary);
  if (shortfall === undefined) return null;
  const [first] = summary.breaches ?? [];
  const opening = { view: 'map', ...(shortfall.matter === 'invariant' && { options: { tab: 'events' } }) };
  if (first === undefined) {
    const verdict = { text: shortfall.predicate, subject: VERDICT };
    const text = shortfall.reason
      ?.replace(/\.$/, '')
      .replace(/, stage (?:local|cluster|federation)\b/g, '')
      .replace(/\bat (\d+) µs/g, (_, us) => `at ${formatClock(Number(us))}`);
    const reason =
      text === undefined
        ? []
        : say`: ${linkNames(evidence, text, /\br\d+\b/.exec(text)?.[0], evidence.endUs)}`;
    return { ...shortfall, what: say`The run ${verdict}${reason}.`, why: [], opening };
  }
  const { invariant, tier = 'guarantee', atUs, what } = first;
  const times = formatTimes(summary.invariants?.[invariant]?.violated ?? 1);
  const statement = header.guarantees?.find(({ name }) => name === invariant)?.statement;
  const kind = tier === 'guarantee' ? tier : 'internal check';
  const active = (header.byzantine ?? []).filter((one) => isMisbehaving(one, atUs));
  const culprit = active.find(({ node }) => wordsOf(what).includes(node));
  const fault = faults.findLast((one) => overlaps(one, atUs));
  const context =
    culprit !== undefined
      ? [describeByzantine(header, culprit, atUs)]
      : active.length > 0
        ? [say`At that time, ${describeByzantine(header, active[0], atUs)}`]
        : fault === undefined
          ? []
          : [say`That was during ${nameFault(header, fault)}.`];
  // The protocol cannot verify a location, so this role is meant to cause this violation.
  const isExpected = culprit?.role === 'region-liar' && invariant === 'regions-honoured';
  const home = evidence.violatedRequest?.cluster;
  const user = home === undefined ? '' : `, for a user in ${labelOfCluster(header, home)}`;
  return {
    matter: 'invariant',
    what: say`The ${kind} ${invariantLink(invariant)} was violated ${times}${isExpected ? ', as expected in a scenario that makes a node lie about its region' : ''}.`,
    why: [
      say`The first violation was at ${timeLink(atUs)}${user}: ${linkNames(evidence, describeViolation(what), first.request, atUs)}.`,
      ...context,
      ...(statement === undefined ? [] : [say`The ${kind} says that ${statement}.`]),
    ],
    opening,
  };
}

function wordsOf(text: string): string[] {
  return text.split(/([^\w/-]+)/);
}

/** Turns the node, pod and request names in a violation's text into links. */
function linkNames({ header }: Evidence, text: string, request: string | undefined, atUs: number): Phrase {
  return wordsOf(text).map((word) => {
    if (word === request) return { text: word, view: 'map', atUs, subject: { kind: 'request', name: word } };
    if (header.nodes.some(({ name }) => name === word)) return nodeLink(header, word, atUs);
    const isPod = header.pods?.some(({ name }) => name === word) === true;
    return isPod ? { text: word, view: 'map', atUs, subject: { kind: 'pod', name: word } } : word;
  });
}

/** Says how many invariants the run exercised, and names the guarantees that matter most to it. */
export function describeChecks({ header, summary }: Evidence, relevant: readonly string[]): Phrase {
  if (summary === null) return say`The run did not finish, so it has no verdict.`;
  const all = Object.entries(summary.invariants ?? {});
  const tested = all.filter(([, { checked }]) => checked > 0);
  const count = { text: `${tested.length} of ${all.length} invariants`, subject: VERDICT };
  const failed = tested.filter(([, { violated }]) => violated > 0).map(([name]) => invariantLink(name));
  if (tested.length === 0) return say`The run exercised ${count}.`;
  if (failed.length > 0)
    return say`The run exercised ${count}, and all of them held except ${listOf(failed)}.`;
  const lapsed = summary.beyondModel?.lapsed.map(invariantLink) ?? [];
  if (lapsed.length > 0)
    return say`The run exercised ${count}. It left the fault model when ${summary.beyondModel!.causes[0].cause}, so ${listOf(lapsed)} no longer applied in full. The others held.`;
  const guarantees = tested
    .filter(([, { tier }]) => tier === 'guarantee')
    .sort((left, right) => right[1].checked - left[1].checked)
    .map(([name]) => name);
  const expected = (header.guarantees ?? []).filter(({ isExpected }) => isExpected).map(({ name }) => name);
  const named = [expected, relevant, guarantees.slice(0, 3)]
    .map((names) => names.filter((name) => guarantees.includes(name)))
    .find(({ length }) => length > 0);
  if (named === undefined) return say`The run exercised ${count}, and all of them held.`;
  const noun = named.length === 1 ? 'guarantee' : 'guarantees';
  return say`The run exercised ${count}, and all of them held, including the ${noun} ${listOf(named.map(invariantLink))}.`;
}
