import type { PodTrace } from '../../sim/record/frame.ts';
import { formatSpan } from '../words/clock.ts';
import { labelOf, labelOfPodFailure, OPEN, reasonOf } from '../words/outcomes.ts';
import { describeSteps } from './request.ts';
import { at } from './format.ts';

const WHAT: Readonly<Record<PodTrace['what'], string>> = {
  write: 'to write',
  read: 'to read',
  rule: 'to change the policy of',
  delete: 'to delete',
  log: 'to collect the access log of',
};

const NOUNS: Readonly<Record<PodTrace['what'], string>> = {
  write: 'write',
  read: 'read',
  rule: 'policy change',
  delete: 'deletion',
  log: 'access log request',
};

export function explainPodRequest(trace: PodTrace): string[] {
  const { pod, what, isOwner, gateway, askedUs, outcome, detail, steps } = trace;
  const who = isOwner ? 'The owner' : 'A user other than the owner';
  // Omit the last host's error for an unknown outcome, because an earlier host may have applied the request.
  const isDoubtful = outcome === 'UNKNOWN_OUTCOME';
  const why = detail === '' || isDoubtful ? reasonOf(outcome) : detail;
  return [
    `${who} asked ${gateway} ${WHAT[what]} pod ${pod} at ${at(askedUs)}.`,
    outcome === OPEN
      ? `It was still open when the run ended, ${spanOf(trace)} later.`
      : isDone(trace)
        ? `It succeeded after ${spanOf(trace)}: ${labelOf(outcome)}.`
        : `It failed after ${spanOf(trace)} with ${outcome}: ${why}.`,
    ...describeSteps(steps, isDone(trace), 'host '),
  ];
}

/** Describes a request as it stood at `atUs`. */
export function summarisePodRequest(whole: PodTrace, atUs: number): string {
  const trace = whole.endedUs > atUs ? { ...whole, outcome: OPEN, endedUs: atUs } : whole;
  const { askedUs, isOwner, outcome, reason } = trace;
  const what = NOUNS[trace.what];
  const failure = `${what} failed (${labelOfPodFailure(outcome, reason?.code)})`;
  const end = outcome === OPEN ? `${what}, still open` : isDone(trace) ? labelOf(outcome) : failure;
  return `${at(askedUs)}  ${end}${isOwner ? '' : ', by another user'}, after ${spanOf(trace)}`;
}

/** Failures have upper-case error codes, and successes have lower-case descriptions. */
function isDone({ outcome }: PodTrace): boolean {
  return !/^[A-Z_]+$/.test(outcome);
}

function spanOf({ askedUs, endedUs }: PodTrace): string {
  return formatSpan(endedUs - askedUs);
}
