import type { RequestTrace, RequestTraceStep } from '../../sim/record/frame.ts';
import { BRIEF_TRACE, OPEN, reasonOf } from '../words/outcomes.ts';
import { at, groupByReason, listOf } from './format.ts';

/** Where a request was served. */
const PLACES = { local: 'at the gateway', cluster: 'in the home cluster', federation: 'in another cluster' };
const STAGES = {
  local: 'trying locally',
  cluster: 'searching the cluster',
  federation: 'searching other clusters',
};

export function explainRequest(trace: RequestTrace): string[] {
  const { cluster, gateway, model, askedUs, endedUs, outcome, server, servedBy, detail } = trace;
  const seconds = ((endedUs - askedUs) / 1_000_000).toFixed(1);
  return [
    `A user of ${cluster} asked ${gateway} for ${model} at ${at(askedUs)}.`,
    outcome === OPEN
      ? `It was still open when the run ended, ${seconds} s later.`
      : outcome === 'OK'
        ? `It was answered after ${seconds} s by ${server ?? 'nobody'}${servedBy === null ? '' : `, ${PLACES[servedBy]}`}.`
        : `It failed after ${seconds} s with ${outcome}: ${reasonOf(outcome)}${detail === '' ? '' : ` (${detail})`}.`,
    ...(trace.isBrief ? [BRIEF_TRACE] : describeSteps(trace.steps, outcome === 'OK')),
  ];
}

/**
 * Describes each step of a request trace. A skipped node is listed only once per reason.
 * @param noun precedes the name of each node that is asked, e.g. `host `
 */
export function describeSteps(steps: readonly RequestTraceStep[], isAnswered: boolean, noun = ''): string[] {
  const lines: string[] = [];
  const listed = new Set<string>();
  for (const step of steps) {
    lines.push(`  ${at(step.timeUs)}  ${describeStep(step, isAnswered, noun)}`);
    const fresh = step.struck.filter(({ node, cluster: of, reason }) => {
      const key = `${node} ${of} ${reason}`;
      return !listed.has(key) && listed.add(key).size > 0;
    });
    for (const { names, reason } of groupByReason(
      fresh,
      (one) => one.reason,
      (one) => one.node,
    ))
      lines.push(`    Skipped ${listOf(names)}: ${reason}.`);
  }
  return lines;
}

function describeStep(step: RequestTraceStep, isAnswered: boolean, noun: string): string {
  const { what, node, stage, refusal } = step;
  const about = step.about === null ? null : noun + step.about;
  switch (what) {
    case 'opened':
      return `${node} accepts the request.`;
    case 'asked':
      return `${node} asks ${about ?? 'itself'} (${STAGES[stage]}).`;
    case 'struck':
      if (about === null) return `${node} finds no candidate (${STAGES[stage]}).`;
      return `${about} ${refusal === null ? 'times out' : `refuses: ${refusal}`} (reported by ${node}).`;
    case 'outcome':
      return isAnswered
        ? `${node} returns the answer from ${about ?? 'its own model'}.`
        : `${node} gives up.`;
  }
}
