import type { FrameHeader, RequestTrace, RequestTraceStep } from '../../sim/record/frame.ts';
import { formatSpan } from './clock.ts';
import { OPEN, reasonOf } from './outcomes.ts';

/** One step of a request trace, as displayed. */
export interface Sentence {
  readonly timeUs: number;
  readonly text: string;
  /** The routing stage: local, cluster or federation. */
  readonly stage: RequestTraceStep['stage'];
  readonly tone: 'plain' | 'good' | 'bad';
  /** The candidates skipped since the previous step, with reasons. */
  readonly rejected: readonly { readonly who: string; readonly reason: string }[];
  /** A remark on the target node's membership state, or null if its cluster considered it alive. */
  readonly aside: string | null;
}

export interface DisplayNames {
  labelOf(cluster: string): string;
  /** Returns a node's cluster, or null if the node is not in the header. */
  clusterOf(node: string): string | null;
  /** Describes a node's membership state at a time. Returns null if it was alive or its state is unknown. */
  membershipOf?(node: string, timeUs: number): string | null;
}

export function describeOutcome(trace: RequestTrace, naming: DisplayNames): string {
  const span = formatSpan(trace.endedUs - trace.askedUs);
  if (trace.outcome === OPEN) return `Still open when the run ended, ${span} after it was submitted.`;
  if (trace.outcome !== 'OK') return `Failed after ${span}: ${reasonOf(trace.outcome)}.`;
  return `Answered after ${span} by ${whereOf(trace.server ?? '', trace.cluster, naming)}.`;
}

export function describeRequest(trace: RequestTrace, naming: DisplayNames): string {
  return `A user of ${naming.labelOf(trace.cluster)} asked ${shortNodeName(trace.gateway)} for ${trace.model}.`;
}

/** Describes each step of a trace. A skipped candidate is listed only the first time for each reason. */
export function describeSteps(trace: RequestTrace, naming: DisplayNames): Sentence[] {
  const listed = new Set<string>();
  return trace.steps.map((step) => {
    const rejected = step.struck.filter(({ node, cluster, reason }) => {
      const key = `${node}|${cluster}|${reason}`;
      return !listed.has(key) && listed.add(key) !== undefined;
    });
    return {
      timeUs: step.timeUs,
      stage: step.stage,
      rejected: gatherRejected(rejected, naming),
      aside: describeMembership(step, naming),
      ...describeStep(step, trace, naming),
    };
  });
}

/** Notes whether the step's target was suspected or declared dead at the time. */
function describeMembership({ what, about, timeUs }: RequestTraceStep, naming: DisplayNames): string | null {
  if (about === null || what === 'outcome') return null;
  const membership = naming.membershipOf?.(about, timeUs) ?? null;
  return membership === null ? null : `${shortNodeName(about)} at that time: ${membership}.`;
}

/** Groups skipped nodes by cluster and reason. */
function gatherRejected(rejected: RequestTraceStep['struck'], naming: DisplayNames): Sentence['rejected'] {
  const lines = new Map<string, { cluster: string; reason: string; nodes: string[] }>();
  for (const { node, cluster, reason } of rejected) {
    const key = `${cluster}|${reason}`;
    const line = lines.get(key) ?? { cluster, reason, nodes: [] };
    lines.set(key, line);
    if (naming.clusterOf(node) !== null) line.nodes.push(shortNodeName(node));
  }
  return [...lines.values()].map(({ cluster, reason, nodes }) => {
    const label = naming.labelOf(cluster);
    return { who: nodes.length === 0 ? label : `${nodes.join(', ')} in ${label}`, reason };
  });
}

function describeStep(
  step: RequestTraceStep,
  trace: RequestTrace,
  naming: DisplayNames,
): { text: string; tone: Sentence['tone'] } {
  const who = whereOf(step.node, trace.cluster, naming);
  const about = step.about === null ? null : whereOf(step.about, trace.cluster, naming);
  switch (step.what) {
    case 'opened':
      return { text: `${who} accepts the request.`, tone: 'plain' };
    case 'asked':
      return { text: describeAttempt(step, who, about, trace, naming), tone: 'plain' };
    case 'struck':
      return { text: describeFailure(step, who, about ?? 'itself'), tone: 'bad' };
    case 'outcome':
      return trace.outcome === 'OK'
        ? { text: `${who} returns the answer from ${about ?? 'its own model'}.`, tone: 'good' }
        : { text: `${who} gives up: ${reasonOf(trace.outcome)}.`, tone: 'bad' };
  }
}

/** Distinguishes a refusal from a timeout. Older runs did not record refusals, so theirs appear as timeouts. */
function describeFailure({ refusal }: RequestTraceStep, who: string, about: string): string {
  return (refusal ?? null) === null
    ? `${who} times out waiting for ${about}.`
    : `${who} is refused by ${about}: ${reasonOf(refusal!)}.`;
}

function describeAttempt(
  step: RequestTraceStep,
  who: string,
  about: string | null,
  trace: RequestTrace,
  naming: DisplayNames,
): string {
  if (about === null && step.stage !== 'federation') return `${who} tries to serve it locally.`;
  const here = naming.clusterOf(step.node);
  const there = naming.clusterOf(step.about ?? step.node);
  if (here !== there && there !== null) return `${who} forwards it to ${about}.`;
  if (step.stage === 'federation') {
    // The candidate bridges come from an index lookup. If no candidate was skipped, the lookup found no local compute
    // node.
    const home = naming.labelOf(trace.cluster);
    const nobody =
      step.struck.length === 0 ? `No node in ${home} offers the model` : `No candidate is left in ${home}`;
    const isFirst =
      trace.steps.find(({ what, stage }) => what === 'asked' && stage === 'federation') === step;
    const bridge = about === null ? 'as its own bridge' : `through ${about}`;
    return isFirst
      ? `${nobody}: ${who} tries the federation, ${bridge}.`
      : `${who} tries the federation again, ${bridge}.`;
  }
  return `${who} asks ${about}${here === trace.cluster ? ', in the same cluster' : ''}.`;
}

/** Returns `compute-1` for a node in the home cluster, and `compute-1 in Korea` for any other. */
function whereOf(node: string, home: string, naming: DisplayNames): string {
  const cluster = naming.clusterOf(node);
  if (cluster === null) return node === '' ? 'nobody' : node;
  return cluster === home ? shortNodeName(node) : `${shortNodeName(node)} in ${naming.labelOf(cluster)}`;
}

/** Converts `korea/compute-1` to `compute-1`. */
export function shortNodeName(node: string): string {
  return node.slice(node.lastIndexOf('/') + 1);
}

/** Formats `host a` or `hosts a, b and c`. The noun tells a host such as `pods-1` from a pod such as `pod-1`. */
export function nameHosts(names: readonly string[]): string {
  if (names.length < 2) return `host ${names.join('')}`;
  return `hosts ${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Returns a cluster's display label, or its name if it is not in the header. */
export function labelOfCluster({ clusters }: Pick<FrameHeader, 'clusters'>, name: string): string {
  return clusters.find((one) => one.name === name)?.label ?? name;
}

/** One hop of a request's route on the map. */
export interface Hop {
  readonly from: string;
  readonly to: string;
  /** `answered` if the hop led to the answer, and `vain` if the attempt failed or was abandoned. */
  readonly fate: 'answered' | 'vain';
}

export function hopsOf(trace: RequestTrace): Hop[] {
  if (trace.isBrief && trace.server !== trace.gateway)
    return [{ from: trace.gateway, to: trace.server!, fate: 'answered' }];
  const asked = trace.steps.filter(
    (step): step is RequestTraceStep & { about: string } => step.what === 'asked' && step.about !== null,
  );
  const hops: Hop[] = [];
  for (const { node, about } of asked) {
    const wasRejected = trace.steps.some(
      (step) => step.what === 'struck' && step.node === node && step.about === about,
    );
    const isLast = asked.findLast((step) => step.node === node)?.about === about;
    const fate = trace.outcome === 'OK' && !wasRejected && isLast ? 'answered' : 'vain';
    hops.push({ from: node, to: about, fate });
  }
  return markFailedHops(trace, hops);
}

/** Marks as `vain` every hop that is not on the path from the gateway to the serving node. */
function markFailedHops(trace: RequestTrace, hops: readonly Hop[]): Hop[] {
  const way = new Set<Hop>();
  let at = trace.gateway;
  while (at !== trace.server) {
    const next = hops.find((hop) => hop.fate === 'answered' && hop.from === at && !way.has(hop));
    if (next === undefined) break;
    way.add(next);
    at = next.to;
  }
  return hops.map((hop) => (hop.fate === 'answered' && !way.has(hop) ? { ...hop, fate: 'vain' } : hop));
}
