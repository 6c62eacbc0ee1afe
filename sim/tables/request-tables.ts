import { ERROR_CODES, OK, STAGES } from '../../core/schema/outcomes.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import type { RequestStory, StoryStep } from '../record/frame.ts';
import { phasesOf } from '../checks/phases.ts';
import { timeToFirstToken, type UserRequest } from '../people/users.ts';
import { SPAN_US, type RunRecord } from './record.ts';
import { count, text, type Table } from './table.ts';

const idOf = ({ index }: UserRequest): string => `r${index + 1}`;
const outcomeOf = ({ code }: UserRequest): string => (code < 0 ? 'OPEN' : ERROR_CODES[code]);

interface Asked {
  readonly request: UserRequest;
  readonly phase: string;
}

export const REQUESTS: Table<Asked> = {
  name: 'requests',
  row: 'a question of a user, whether it has ended or not',
  list({ world }) {
    const phaseAt = phasesOf(world);
    return world.users.requests.map((request) => ({ request, phase: phaseAt(request.askedUs) }));
  },
  columns: [
    text('request', 'Its name, by which `why` finds it', ({ request }) => idOf(request)),
    text('user', 'Who asked, with the home cluster', ({ request }, { world }) => {
      const { name } = world.scenario.clusters[request.cluster];
      return `${name}/${request.user}`;
    }),
    count('asked_us', 'When it was asked', ({ request }) => request.askedUs),
    count(
      'ended_us',
      'When its user knew how it ended',
      ({ request }) => (request.code < 0 ? null : request.endedUs),
      'it is open',
    ),
    count(
      'latency_us',
      'From asking to the end',
      ({ request }) => (request.code < 0 ? null : request.endedUs - request.askedUs),
      'it is open',
    ),
    text('outcome', 'OK, an error, or OPEN', ({ request }) => outcomeOf(request)),
    text('phase', 'Asked before, during or after the faults, or between two', ({ phase }) => phase),
    text(
      'home_cluster',
      'Of the user',
      ({ request }, { world }) => world.scenario.clusters[request.cluster].name,
    ),
    text(
      'home_region',
      'Of that cluster',
      ({ request }, { world }) => world.scenario.clusters[request.cluster].region,
    ),
    text(
      'gateway',
      'That was asked last',
      ({ request }, { world }) => world.users.gatewayOf(request).spec.name,
    ),
    text('model', 'That is to answer', ({ request }) => request.want.model),
    text(
      'served_by',
      'local: by the gateway; cluster: in the home cluster; federation: by another',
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
      'Of that node',
      ({ request }) => request.answer?.region ?? null,
      'it was not answered',
    ),
    count('tries', 'Nodes that the gateway asked for it', ({ request }, { stories }) =>
      triesOf(stories.get(idOf(request))),
    ),
    count('context_tokens', 'Of the question', ({ request }) => request.want.contextTokens),
    count(
      'generated_tokens',
      'Of the answer',
      ({ request }) => request.answer?.generatedTokens ?? null,
      'it was not answered',
    ),
    text(
      'min_trust',
      'The least level of a node that may answer',
      ({ request }) => TRUST_LEVELS[request.want.minTrust],
    ),
    count(
      'waited_us',
      'In the queue of the node that answered',
      ({ request }) => request.answer?.queuedUs ?? null,
      'it was not answered',
    ),
    count(
      'computed_us',
      'On the accelerator of that node',
      ({ request }) => request.answer?.computedUs ?? null,
      'it was not answered',
    ),
    count(
      'first_token_us',
      'From asking to the first piece of a stream',
      ({ request }) => timeToFirstToken(request),
      'it was not streamed, or no piece arrived',
    ),
  ],
};

function triesOf(story: RequestStory | undefined): number {
  return story?.steps.filter(({ what }) => what === 'asked').length ?? 0;
}

interface Step {
  readonly story: RequestStory;
  readonly step: StoryStep;
  readonly number: number;
}

function* stepsOf({ stories, world }: RunRecord): Iterable<Step> {
  for (const request of world.users.requests) {
    const story = stories.get(idOf(request));
    for (const [i, step] of (story?.steps ?? []).entries()) yield { story: story!, step, number: i + 1 };
  }
}

export const STEPS: Table<Step> = {
  name: 'steps',
  row: 'something that a node noted of a question',
  list: stepsOf,
  columns: [
    text('request', 'The question', ({ story }) => story.id),
    count('step', 'From 1, in order of time', ({ number }) => number),
    count('time_us', 'When', ({ step }) => step.timeUs),
    text('node', 'Who noted it', ({ step }) => step.node),
    text('what', 'opened, asked (somebody), struck (somebody off), outcome', ({ step }) => step.what),
    text('stage', 'Where an answer was looked for: local, cluster or federation', ({ step }) => step.stage),
    text('about', 'The node that was asked, or that answered', ({ step }) => step.about, 'the node itself'),
    text(
      'refusal',
      'The error with which whoever was asked refused',
      ({ step }) => step.refusal,
      'nobody refused',
    ),
  ],
};

interface PassedOver extends Step {
  readonly struck: StoryStep['struck'][number];
}

export const PASSED_OVER: Table<PassedOver> = {
  name: 'passed_over',
  row: 'a candidate that was passed over, once for each question and reason',
  *list(record) {
    let told = new Set<string>();
    for (const one of stepsOf(record)) {
      if (one.number === 1) told = new Set();
      for (const struck of one.step.struck) {
        const key = `${struck.node} ${struck.reason}`;
        if (told.has(key)) continue;
        told.add(key);
        yield { ...one, struck };
      }
    }
  },
  columns: [
    text('request', 'The question', ({ story }) => story.id),
    count('step', 'With which it was told', ({ number }) => number),
    text('node', 'The candidate', ({ struck }) => struck.node),
    text('cluster', 'Its cluster', ({ struck }) => struck.cluster),
    text('reason', 'Why it was passed over', ({ struck }) => struck.reason),
  ],
};

interface Outcomes {
  readonly fromUs: number;
  readonly cluster: string;
  readonly outcome: string;
  readonly servedBy: string | null;
  count: number;
}

export const OUTCOMES: Table<Outcomes> = {
  name: 'outcomes',
  row: 'questions of a cluster that ended alike within ten seconds',
  list({ world }) {
    const groups = new Map<string, Outcomes>();
    for (const request of world.users.requests) {
      if (request.code < 0) continue;
      const fromUs = request.endedUs - (request.endedUs % SPAN_US);
      const { name: cluster } = world.scenario.clusters[request.cluster];
      const servedBy = request.code === OK ? STAGES[request.answer!.stage] : null;
      const key = `${String(fromUs).padStart(16, '0')} ${cluster} ${request.code} ${servedBy}`;
      const group = groups.get(key);
      if (group === undefined)
        groups.set(key, { fromUs, cluster, outcome: outcomeOf(request), servedBy, count: 1 });
      else group.count++;
    }
    return [...groups].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, group]) => group);
  },
  columns: [
    count('from_us', 'Beginning of the ten seconds', ({ fromUs }) => fromUs),
    text('home_cluster', 'Of the users', ({ cluster }) => cluster),
    text('outcome', 'OK or an error', ({ outcome }) => outcome),
    text('served_by', 'local, cluster or federation', ({ servedBy }) => servedBy, 'not answered'),
    count('count', 'How many', (group) => group.count),
  ],
};
