import type { PodStory } from '../../sim/record/frame.ts';
import { formatSpan } from '../words/clock.ts';
import { OPEN, reasonOf } from '../words/outcomes.ts';
import { tellSteps } from './request.ts';
import { at } from './format.ts';

const WHAT: Readonly<Record<PodStory['what'], string>> = {
  write: 'to write',
  read: 'to read',
  rule: 'to set another policy of',
  delete: 'to delete',
  log: 'to take over the receipts of',
};

/** Why a request about a pod was done, or not, in sentences. */
export function tellPodRequest(story: PodStory): string[] {
  const { pod, what, isOwner, gateway, askedUs, outcome, detail, steps } = story;
  const who = isOwner ? 'Its owner' : 'Somebody else than its owner';
  // What was heard last says nothing of what another may have done before.
  const isDoubtful = outcome === 'UNKNOWN_OUTCOME';
  const why = detail === '' || isDoubtful ? reasonOf(outcome) : detail;
  return [
    `${who} asked ${gateway} ${WHAT[what]} ${pod} at ${at(askedUs)}.`,
    outcome === OPEN
      ? `It was still open when the run ended, ${spanOf(story)} later.`
      : isDone(story)
        ? `It was done after ${spanOf(story)}: ${outcome}.`
        : `It ended after ${spanOf(story)} in ${outcome}: ${why}.`,
    ...tellSteps(steps, isDone(story)),
  ];
}

/** The same in a line, for a list. */
export function tellBriefly(story: PodStory): string {
  const { askedUs, what, isOwner, outcome } = story;
  const end = outcome === OPEN ? `${what}, still open` : isDone(story) ? outcome : `${what}: ${outcome}`;
  return `${at(askedUs)}  ${end}${isOwner ? '' : ', for somebody else'}, after ${spanOf(story)}`;
}

/** Errors are named by their codes, and what was done in words. */
function isDone({ outcome }: PodStory): boolean {
  return !/^[A-Z_]+$/.test(outcome);
}

function spanOf({ askedUs, endedUs }: PodStory): string {
  return formatSpan(endedUs - askedUs);
}
