import { compareTexts } from '../../core/kernel/texts.ts';
import { ERROR_CODES, STAGES } from '../../core/schema/outcomes.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import type { RequestTrace, RequestTraceStep } from '../record/frame.ts';
import { judgeOpenRequest } from '../base/open-requests.ts';
import { isWarmUp, isWithinObjective, timePerToken } from '../base/token-timings.ts';
import { timeToFirstToken, type UserRequest } from '../people/users/user-request.ts';
import type { OutcomeCount, RunRecord } from './record.ts';
import { count, flag, text, type Table } from './table.ts';

const idOf = ({ index }: UserRequest): string => `r${index + 1}`;
const outcomeOf = ({ code }: UserRequest): string => (code < 0 ? 'OPEN' : ERROR_CODES[code]);

interface Asked {
  readonly request: UserRequest;
  readonly phase: string;
}

export const REQUESTS: Table<Asked> = {
  name: 'requests',
  row: 'an inference request, completed or open',
  isBatched: true,
  list: (record) => record.requests.map((request) => ({ request, phase: record.phaseOf(request) })),
  columns: [
    text('request', 'Request id, as accepted by `why`', ({ request }) => idOf(request)),
    text('user', "The user's home cluster and peer number", ({ request }, { world }) => {
      const { name } = world.scenario.clusters[request.cluster];
      return `${name}/${request.user}`;
    }),
    count('asked_us', 'When the request was sent', ({ request }) => request.askedUs),
    count(
      'ended_us',
      'When the user received the outcome',
      ({ request }) => (request.code < 0 ? null : request.endedUs),
      'the request is open',
    ),
    count(
      'latency_us',
      'End-to-end latency',
      ({ request }) => (request.code < 0 ? null : request.endedUs - request.askedUs),
      'the request is open',
    ),
    text('outcome', 'OK, an error code, or OPEN', ({ request }) => outcomeOf(request)),
    text(
      'phase',
      'When the request was sent: before, during, between or after the faults',
      ({ phase }) => phase,
    ),
    text(
      'home_cluster',
      "The user's cluster",
      ({ request }, { world }) => world.scenario.clusters[request.cluster].name,
    ),
    text(
      'home_region',
      "The region of the user's cluster",
      ({ request }, { world }) => world.scenario.clusters[request.cluster].region,
    ),
    text(
      'gateway',
      'The last gateway that the user tried',
      ({ request }, { world }) => world.users.gatewayOf(request).spec.name,
    ),
    text('model', 'The requested model', ({ request }) => request.want.model),
    text(
      'served_by',
      'local (the gateway itself), cluster (the home cluster) or federation (another cluster)',
      ({ request }) => (request.answer === null ? null : STAGES[request.answer.stage]),
      'it was not answered',
    ),
    text(
      'server',
      'The node that answered',
      ({ request }, { world }) =>
        request.answer === null ? null : world.identities.names[request.answer.servedBy],
      'it was not answered',
    ),
    text(
      'server_region',
      'Region of the serving node',
      ({ request }) => request.answer?.region ?? null,
      'it was not answered',
    ),
    count('tries', 'Number of times that the request was forwarded to a node', ({ request }, { traces }) =>
      triesOf(traces.get(idOf(request))),
    ),
    count('context_tokens', 'Prompt length', ({ request }) => request.want.contextTokens),
    count(
      'generated_tokens',
      'Answer length',
      ({ request }) => request.answer?.generatedTokens ?? null,
      'it was not answered',
    ),
    text(
      'min_trust',
      'Minimum trust level of the serving node',
      ({ request }) => TRUST_LEVELS[request.want.minTrust],
    ),
    count(
      'waited_us',
      'Queueing time on the serving node',
      ({ request }) => request.answer?.queuedUs ?? null,
      'it was not answered',
    ),
    count(
      'computed_us',
      'Compute time on the serving node',
      ({ request }) => request.answer?.computedUs ?? null,
      'it was not answered',
    ),
    count(
      'first_token_us',
      'Time to first token',
      ({ request }) => timeToFirstToken(request),
      'it was not streamed, or no piece arrived',
    ),
    count(
      'per_token_us',
      'Mean time per output token after the first',
      ({ request }) => timePerToken(request),
      'it has no streamed answer of at least two tokens',
    ),
    count('cached_tokens', 'Prompt tokens from a prefix cache', ({ request }) => request.cachedTokens ?? 0),
    flag(
      'within_objective',
      'Whether it met the latency objective. An open request is judged by its progress',
      ({ request }, { world }) =>
        request.code < 0
          ? judgeOpenRequest(request, world.scenario, world.nowUs)
          : isWithinObjective(request, world.scenario),
      'there is no objective, it was cancelled, or it is open and cannot be judged yet',
    ),
    text(
      'group',
      'The name of its users or trace',
      ({ request }, { world }) => world.scenario.workloads[request.workload].group ?? null,
      'they have no name',
    ),
    flag(
      'warm_up',
      'Whether it was first sent during the warm-up, which metrics exclude',
      ({ request }, { world }) => isWarmUp(request, world.scenario),
    ),
  ],
};

function triesOf(trace: RequestTrace | undefined): number {
  return trace?.steps.filter(({ what }) => what === 'asked').length ?? 0;
}

interface Step {
  readonly trace: RequestTrace;
  readonly step: RequestTraceStep;
  readonly number: number;
}

function* stepsOf({ traces, requests }: RunRecord): Iterable<Step> {
  for (const request of requests) {
    const trace = traces.get(idOf(request));
    for (const [i, step] of (trace?.steps ?? []).entries()) yield { trace: trace!, step, number: i + 1 };
  }
}

export const STEPS: Table<Step> = {
  name: 'steps',
  row: 'a routing step of a request',
  isBatched: true,
  list: stepsOf,
  columns: [
    text('request', 'Request id', ({ trace }) => trace.id),
    count('step', 'Step number, from 1', ({ number }) => number),
    count('time_us', 'Time of the step', ({ step }) => step.timeUs),
    text('node', 'The node that reported the step', ({ step }) => step.node),
    text(
      'what',
      'opened (accepted), asked (forwarded), struck (rejected a candidate) or outcome',
      ({ step }) => step.what,
    ),
    text('stage', 'Where the node was searching: local, cluster or federation', ({ step }) => step.stage),
    text(
      'about',
      'The node that was called or that served the request',
      ({ step }) => step.about,
      'the node itself',
    ),
    text(
      'refusal',
      'The error code that the called node returned',
      ({ step }) => step.refusal,
      'no error was returned',
    ),
  ],
};

interface PassedOver extends Step {
  readonly rejected: RequestTraceStep['struck'][number];
}

export const REJECTED_CANDIDATES: Table<PassedOver> = {
  name: 'passed_over',
  row: 'a rejected candidate, once per request and reason',
  isBatched: true,
  *list(record) {
    let listed = new Set<string>();
    for (const one of stepsOf(record)) {
      if (one.number === 1) listed = new Set();
      for (const rejected of one.step.struck) {
        const key = `${rejected.node} ${rejected.reason}`;
        if (listed.has(key)) continue;
        listed.add(key);
        yield { ...one, rejected };
      }
    }
  },
  columns: [
    text('request', 'Request id', ({ trace }) => trace.id),
    count('step', 'The step that first reported the rejection', ({ number }) => number),
    text('node', 'The candidate', ({ rejected }) => rejected.node),
    text('cluster', "The candidate's cluster", ({ rejected }) => rejected.cluster),
    text('reason', 'Why the candidate was rejected', ({ rejected }) => rejected.reason),
    text('reason_code', 'The stable code of that reason', ({ rejected }) => rejected.code!),
  ],
};

export const OUTCOMES: Table<OutcomeCount> = {
  name: 'outcomes',
  row: "a cluster's requests with the same outcome in a 10-second interval",
  isBatched: true,
  list: ({ spans }) =>
    spans.flatMap(({ outcomes }) => [...outcomes.keys()].sort(compareTexts).map((key) => outcomes.get(key)!)),
  columns: [
    count('from_us', 'Start of the interval', ({ fromUs }) => fromUs),
    text('home_cluster', "The users' cluster", ({ cluster }) => cluster),
    text('outcome', 'OK or an error code', ({ outcome }) => outcome),
    text('served_by', 'local, cluster or federation', ({ servedBy }) => servedBy, 'not answered'),
    count('count', 'Number of requests', (group) => group.count),
  ],
};
