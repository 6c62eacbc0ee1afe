import type { PodStory } from '../../sim/record/frame.ts';
import { formatSpan } from '../words/clock.ts';
import { labelOf, labelOfPodFailure, OPEN, reasonOf } from '../words/outcomes.ts';
import { describeSteps } from './request.ts';
import { at } from './format.ts';

const WHAT: Readonly<Record<PodStory['what'], string>> = {
  write: 'to write',
  read: 'to read',
  rule: 'to change the policy of',
  delete: 'to delete',
  log: 'to collect the access log of',
};

const NOUNS: Readonly<Record<PodStory['what'], string>> = {
  write: 'write',
  read: 'read',
  rule: 'policy change',
  delete: 'deletion',
  log: 'access log request',
};

export function explainPodRequest(story: PodStory): string[] {
  const { pod, what, isOwner, gateway, askedUs, outcome, detail, steps } = story;
  const who = isOwner ? 'The owner' : 'A user other than the owner';
  // Omit the last host's error for an unknown outcome, because an earlier host may have applied the request.
  const isDoubtful = outcome === 'UNKNOWN_OUTCOME';
  const why = detail === '' || isDoubtful ? reasonOf(outcome) : detail;
  return [
    `${who} asked ${gateway} ${WHAT[what]} pod ${pod} at ${at(askedUs)}.`,
    outcome === OPEN
      ? `It was still open when the run ended, ${spanOf(story)} later.`
      : isDone(story)
        ? `It succeeded after ${spanOf(story)}: ${labelOf(outcome)}.`
        : `It failed after ${spanOf(story)} with ${outcome}: ${why}.`,
    ...describeSteps(steps, isDone(story), 'host '),
  ];
}

export function summarisePodRequest(story: PodStory): string {
  const { askedUs, isOwner, outcome, reason } = story;
  const what = NOUNS[story.what];
  const failure = `${what} failed (${labelOfPodFailure(outcome, reason?.code)})`;
  const end = outcome === OPEN ? `${what}, still open` : isDone(story) ? labelOf(outcome) : failure;
  return `${at(askedUs)}  ${end}${isOwner ? '' : ', by another user'}, after ${spanOf(story)}`;
}

/** Failures have upper-case error codes, and successes have lower-case descriptions. */
function isDone({ outcome }: PodStory): boolean {
  return !/^[A-Z_]+$/.test(outcome);
}

function spanOf({ askedUs, endedUs }: PodStory): string {
  return formatSpan(endedUs - askedUs);
}
