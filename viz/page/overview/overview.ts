/** Derives the overview with which a run opens: what happened, why, and which guarantees were tested. */
import { findDebtRefusals } from '../../data/failures.ts';
import { agentsTopic, membershipTopic, modelsTopic, trustTopic } from './changes.ts';
import { decisionsTopic } from './decisions.ts';
import type { Evidence } from './evidence.ts';
import { byzantineTopic, faultsTopic } from './faults.ts';
import { debtTopic, moneyTopic } from './money.ts';
import { podsTopic } from './pods.ts';
import { requestsTopic } from './requests.ts';
import { say, type Phrase, type Target, type Topic } from './sentence.ts';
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

const TOPICS: readonly ((evidence: Evidence) => Topic | null)[] = [
  ...[verdictTopic, decisionsTopic, debtTopic, moneyTopic, podsTopic, modelsTopic, trustTopic],
  ...[byzantineTopic, agentsTopic, requestsTopic, membershipTopic, faultsTopic],
];

/** The number of sentences between the first one and the one about the checks. */
const MAX_MIDDLE = 3;

export function composeOverview(evidence: Evidence): Overview {
  const [main, ...others] = TOPICS.flatMap((topicOf) => topicOf(evidence) ?? []).sort(
    (left, right) => right.weight - left.weight,
  );
  const why = main.why.slice(0, MAX_MIDDLE);
  // The weight 0 marks the setup, which only fills an overview that would otherwise be too short.
  const notable = others.filter(({ weight }) => weight > 0 || why.length < 2);
  // A second topic gets its explanation only if it fits whole, and not if that would repeat the main topic.
  const [second] = notable;
  const isWhole = second !== undefined && why.length + 1 + second.why.length <= MAX_MIDDLE;
  const isRepeat = findDebtRefusals(evidence.failures) !== undefined && second?.opening.view !== 'money';
  const also = notable
    .flatMap((topic) =>
      topic === second && isWhole && !isRepeat ? [topic.what, ...topic.why] : [topic.brief ?? topic.what],
    )
    .slice(0, MAX_MIDDLE - why.length);
  if (why.length + also.length === 0) also.push(say`No requests were sent, and no proposals were made.`);
  return {
    what: main.what,
    why,
    also,
    checks: describeChecks(evidence, main.guarantees ?? []),
    opening: main.opening,
  };
}
