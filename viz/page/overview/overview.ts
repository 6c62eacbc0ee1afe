/** Derives the overview with which a run opens: what happened, why, and which guarantees were tested. */
import { findDebtRefusals } from '../../data/failures.ts';
import { rank } from '../../words/ranking.ts';
import { agentsTopic, membershipTopic, modelsTopic, trustTopic } from './changes.ts';
import { decisionsTopic, otherDecisionsTopic } from './decisions.ts';
import type { Evidence } from './evidence.ts';
import { byzantineTopic, faultsTopic } from './faults.ts';
import { debtTopic, moneyTopic } from './money.ts';
import { podsTopic } from './pods.ts';
import { hasNotableFailures, requestsTopic } from './requests.ts';
import { say, type Phrase, type Target, type Topic } from '../sentence.ts';
import { describeChecks, verdictTopic } from './verdict.ts';

export interface Overview {
  readonly what: Phrase;
  readonly why: readonly Phrase[];
  /** Sentences about the run's other topics. */
  readonly also: readonly Phrase[];
  readonly checks: Phrase;
  /** The view, time and options that show the main topic. */
  readonly opening: Target;
}

/** Topics of equal importance keep this order. */
const TOPICS: readonly ((evidence: Evidence) => Topic | null)[] = [
  verdictTopic,
  decisionsTopic,
  otherDecisionsTopic,
  debtTopic,
  moneyTopic,
  requestsTopic,
  podsTopic,
  agentsTopic,
  modelsTopic,
  trustTopic,
  byzantineTopic,
  membershipTopic,
  faultsTopic,
];

/** The number of sentences between the first one and the one about the checks. */
const MAX_MIDDLE = 3;

export function composeOverview(evidence: Evidence): Overview {
  const topics = new Map(TOPICS.map((topicOf) => [topicOf, topicOf(evidence)]));
  const [main, ...others] = rank([...topics.values()].filter((topic) => topic !== null));
  const refusals = findDebtRefusals(evidence.failures);
  // If many requests failed and the main topic does not say so, one sentence is reserved for them.
  const reported = main === topics.get(debtTopic) ? (refusals?.count ?? 0) : 0;
  const reserved = hasNotableFailures(evidence, reported)
    ? others.find((topic) => topic === topics.get(requestsTopic))
    : undefined;
  const why = main.why.slice(0, reserved === undefined ? MAX_MIDDLE : MAX_MIDDLE - 1);
  // The setup only fills an overview that would otherwise be too short.
  const notable = others.filter((topic) => topic !== topics.get(faultsTopic) || why.length < 2);
  // A second topic gets its explanation only if it fits whole, and not if that would repeat the main topic.
  const [second] = notable;
  const isWhole = second !== undefined && why.length + 1 + second.why.length <= MAX_MIDDLE;
  const isRepeat = refusals !== undefined && second?.opening.view !== 'money';
  const also = notable
    .flatMap((topic) =>
      topic === second && isWhole && !isRepeat ? [topic.what, ...topic.why] : [topic.brief ?? topic.what],
    )
    .slice(0, MAX_MIDDLE - why.length);
  if (reserved !== undefined && !also.some((one) => one === reserved.what || one === reserved.brief))
    also[also.length - 1] = reserved.brief ?? reserved.what;
  if (why.length + also.length === 0) also.push(say`No requests were sent, and no proposals were made.`);
  const checks = describeChecks(evidence, main.guarantees ?? []);
  return {
    what: main.what,
    why,
    also,
    checks:
      evidence.summary?.fast === undefined
        ? checks
        : say`${checks} Fast mode omitted ${evidence.summary.fast.omits.join('. It also omitted ')}.`,
    opening: main.opening,
  };
}
