import type { PodTrace, RequestTrace } from '../../sim/record/frame.ts';
import { codeOf, codeField, type ReasonCode } from '../../core/wording/reason.ts';
import { labelOf, OPEN } from '../words/outcomes.ts';
import type { RunView } from './run-view.ts';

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
}

type Cause = Pick<FailureGroup, 'reason' | 'code'>;

/** The groups of a run, largest first. */
export interface Failures {
  readonly requests: readonly FailureGroup[];
  readonly pods: readonly FailureGroup[];
}

export async function groupFailures(view: RunView): Promise<Failures> {
  const requests = new Map<string, FailureGroup>();
  const pods = new Map<string, FailureGroup>();
  for await (const trace of view.traces(({ outcome }) => outcome !== 'OK' && outcome !== OPEN)) {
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
  { id, outcome, endedUs }: RequestTrace | PodTrace,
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
  };
  groups.set(key, group);
  group.count++;
  group.lastUs = endedUs;
  return group;
}
