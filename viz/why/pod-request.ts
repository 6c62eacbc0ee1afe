import type { PodStory } from '../../sim/record/frame.ts';
import { formatSpan } from '../words/clock.ts';
import { OPEN, reasonOf } from '../words/outcomes.ts';
import { describeSteps } from './request.ts';
import { at } from './format.ts';

const WHAT: Readonly<Record<PodStory['what'], string>> = {
  write: 'to write',
  read: 'to read',
  rule: 'to change the policy of',
  delete: 'to delete',
  log: 'to collect the receipts of',
};

export function explainPodRequest(story: PodStory): string[] {
  const { pod, what, isOwner, gateway, askedUs, outcome, detail, steps } = story;
  const who = isOwner ? 'The owner' : 'A user other than the owner';
  // Omit the last host's error for an unknown outcome, because an earlier host may have applied the request.
  const isDoubtful = outcome === 'UNKNOWN_OUTCOME';
  const why = detail === '' || isDoubtful ? reasonOf(outcome) : detail;
  return [
    `${who} asked ${gateway} ${WHAT[what]} ${pod} at ${at(askedUs)}.`,
    outcome === OPEN
      ? `It was still open when the run ended, ${spanOf(story)} later.`
      : isDone(story)
        ? `It succeeded after ${spanOf(story)}: ${outcome}.`
        : `It failed after ${spanOf(story)} with ${outcome}: ${why}.`,
    ...describeSteps(steps, isDone(story)),
  ];
}

export function summarisePodRequest(story: PodStory): string {
  const { askedUs, what, isOwner, outcome } = story;
  const end = outcome === OPEN ? `${what}, still open` : isDone(story) ? outcome : `${what}: ${outcome}`;
  return `${at(askedUs)}  ${end}${isOwner ? '' : ', by another user'}, after ${spanOf(story)}`;
}

/** Failures have upper-case error codes, and successes have lower-case descriptions. */
function isDone({ outcome }: PodStory): boolean {
  return !/^[A-Z_]+$/.test(outcome);
}

function spanOf({ askedUs, endedUs }: PodStory): string {
  return formatSpan(endedUs - askedUs);
}
