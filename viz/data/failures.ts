import type { PodTrace, RequestTrace } from '../../sim/record/frame.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { codeOf, codeField, type ReasonCode } from '../../core/wording/reason.ts';
import { labelOf, OPEN } from '../words/outcomes.ts';
import type { RunView } from './run-view.ts';
import type { RequestHead, View } from './view.ts';

/** Failed requests with the same error code and reason. */
export interface FailureGroup {
  readonly outcome: string;
  /** The reason for rejecting the last candidate, or the error detail of a pod request. Empty if there is none. */
  readonly reason: string;
  /** The code of that reason, if it has one. */
  readonly code?: string;
  count: number;
  /** The id of the first request in the group. */
  readonly example: string;
  /** When the first and the last request ended. */
  readonly firstUs: number;
  lastUs: number;
  /** The users' home clusters and the requested models. Both are empty for pod requests. */
  readonly clusters: string[];
  readonly models: string[];
  /** When each request was sent. */
  readonly sentUs: number[];
}

type Cause = Pick<FailureGroup, 'reason' | 'code'>;

/** The groups of a run, largest first. */
export interface Failures {
  readonly requests: readonly FailureGroup[];
  readonly pods: readonly FailureGroup[];
}

/** Like the run's summary, this leaves out the inference requests of a warm-up. */
export async function groupFailures(view: RunView): Promise<Failures> {
  const warmUpUs = (view.summary as Summary | null)?.warmUpUs ?? 0;
  const isFailure = ({ outcome, askedUs }: RequestHead): boolean =>
    outcome !== 'OK' && outcome !== OPEN && askedUs >= warmUpUs;
  const requests = new Map<string, FailureGroup>();
  const pods = new Map<string, FailureGroup>();
  for await (const trace of view.traces(isFailure)) {
    const { clusters, models } = count(requests, trace, lastRejection(trace));
    if (!clusters.includes(trace.cluster)) clusters.push(trace.cluster);
    if (!models.includes(trace.model)) models.push(trace.model);
  }
  for (const trace of await view.podTraces())
    if (trace.outcome !== OPEN && /^[A-Z_]+$/.test(trace.outcome))
      count(pods, trace, { reason: trace.detail, ...codeField(trace.reason ?? '') });
  const sorted = (groups: Map<string, FailureGroup>): FailureGroup[] =>
    [...groups.values()].sort((left, right) => right.count - left.count);
  return { requests: sorted(requests), pods: sorted(pods) };
}

/** Counts the finished requests that were sent from `fromUs` until before `untilUs`, by OK or error code. */
export function countOutcomes(
  { heads, summary }: View,
  fromUs: number,
  untilUs: number,
): Record<string, number> {
  const firstUs = Math.max(fromUs, (summary as Summary | null)?.warmUpUs ?? 0);
  const counts: Record<string, number> = {};
  for (const { outcome, askedUs } of heads)
    if (outcome !== OPEN && askedUs >= firstUs && askedUs < untilUs)
      counts[outcome] = (counts[outcome] ?? 0) + 1;
  return counts;
}

/** Returns the requests that other clusters refused because of unpaid bills. */
export function findDebtRefusals({ requests }: Failures): FailureGroup | undefined {
  return requests.find(isDebtRefusal);
}

export function isDebtRefusal({ code }: Cause): boolean {
  return code === 'rejected-debt';
}

/** Names a request's outcome. Refusals for debt get the code NO_ELIGIBLE_NODE, whose usual label would mislead. */
export function labelOfRequest({ outcome, reason }: RequestTrace): string {
  const isDebt = reason?.code === 'unpaid-bills' || codeOf(reason?.args[0]) === 'rejected-debt';
  return isDebt ? 'refused for debt' : labelOf(outcome);
}

/** The error codes whose cause is only clear from the reasons for rejecting candidates. */
const REFINED_CODES = ['NO_ELIGIBLE_NODE'];

/** A node without the model was never a real candidate, so its rejection does not explain the error. */
const UNINFORMATIVE: readonly string[] = [
  'rejected-model',
  'rejected-memory',
  'rejected-refused',
] satisfies ReasonCode[];

function lastRejection({ outcome, steps }: RequestTrace): Cause {
  const rejected = REFINED_CODES.includes(outcome) ? steps.flatMap(({ struck: rejected }) => rejected) : [];
  return rejected.findLast(({ code = '' }) => !UNINFORMATIVE.includes(code)) ?? { reason: '' };
}

function count(
  groups: Map<string, FailureGroup>,
  { id, outcome, askedUs, endedUs }: RequestTrace | PodTrace,
  { reason, code }: Cause,
): FailureGroup {
  const key = `${outcome} ${reason}`;
  const group = groups.get(key) ?? {
    outcome,
    reason,
    count: 0,
    example: id,
    firstUs: endedUs,
    lastUs: endedUs,
    ...(code !== undefined && { code }),
    clusters: [],
    models: [],
    sentUs: [],
  };
  groups.set(key, group);
  group.count++;
  group.sentUs.push(askedUs);
  group.lastUs = endedUs;
  return group;
}
