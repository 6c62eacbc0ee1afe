/** Explains outcomes for `watershed why` and the dashboard. It replays a run's recorded facts, and one module per subject turns them into text. */
import type { Summary } from '../../sim/record/summary.ts';
import type { Histories } from '../data/histories.ts';
import type { RunView } from '../data/run-view.ts';
import { ViewError, type Explanation } from '../data/view.ts';
import { describeViolation } from '../words/violations.ts';
import { explainModel } from './model.ts';
import { explainAgent } from './agent.ts';
import { Rejections, explainNode } from './node.ts';
import { explainPod } from './pod.ts';
import { summarisePodRequest, explainPodRequest } from './pod-request.ts';
import { explainProposal } from './proposal.ts';
import { explainRequest } from './request.ts';
import { explainSetting, describeSettings } from './setting.ts';
import { at } from './format.ts';

export const SUBJECTS = ['pod', 'model', 'node', 'request', 'agent', 'proposal'] as const;
export type Subject = (typeof SUBJECTS)[number];

export interface Question {
  readonly subject: Subject;
  readonly name: string;
  /** The time to explain, or null for the end of the run. */
  readonly atUs: number | null;
  /** For a node, restricts the explanation to one setting, e.g. `retries`. */
  readonly setting?: string;
}

/** An explanation, or the list of valid names if the requested name does not exist. */
export type Reasons = Explanation | { readonly names: readonly string[] };

const MOST_ASKED = 12;

/**
 * Explains the state of a pod, model, node, request, agent or proposal in a recorded run.
 * @throws ViewError if the run lacks the necessary records
 */
export async function explainIn(view: RunView, { subject, name, atUs, setting }: Question): Promise<Reasons> {
  const { header, endUs } = view;
  if (subject === 'request') {
    // A request is always explained in full, regardless of `atUs`.
    const title = `request ${name} of ${header.name}, seed ${header.seed}`;
    const trace = await view.trace(name);
    const violations = ((view.summary as Partial<Summary> | null)?.breaches ?? [])
      .filter(({ request }) => request === name)
      .map(({ invariant, what }) => `It violated ${invariant}: ${describeViolation(what)}.`);
    if (trace !== null) return { lines: [title, ...violations, ...explainRequest(trace)] };
    const ofPods = await view.podTraces();
    const ofPod = ofPods.find(({ id }) => id === name);
    if (ofPod !== undefined) return { lines: [title, ...explainPodRequest(ofPod)] };
    return { names: [...view.heads, ...ofPods].map(({ id }) => id) };
  }
  const wantedUs = Math.min(atUs ?? endUs, endUs);
  if (subject === 'proposal') {
    const decisions = await view.decisions();
    // Several bodies can each have a proposal with this title.
    const own = decisions.proposals.filter(({ id, title }) => title === name || id === name);
    if (own.length === 0) return { names: [...new Set(decisions.proposals.map(({ title }) => title))] };
    const title = `proposal ${name}, as of ${at(wantedUs)} in ${header.name}, seed ${header.seed}`;
    return { lines: [title, ...own.flatMap((one) => explainProposal(decisions, one, wantedUs))] };
  }
  const recordedUs = await view.factsUntilUs();
  if (recordedUs === 0) throw new ViewError('facts.jsonl has no complete record; run the scenario again');
  // Stop at the last recorded fact, because a truncated file says nothing about later times.
  const untilUs = Math.min(wantedUs, recordedUs);
  const histories = await view.histories(untilUs);
  const names = namesOf(subject, view, histories);
  if (!names.includes(name)) return { names };
  const title = [
    `${subject} ${name}, as of ${at(untilUs)} in ${header.name}, seed ${header.seed}`,
    ...(untilUs < wantedUs
      ? [
          `facts.jsonl is truncated at that time, although the run continued to ${at(endUs)}. Later events are unknown.`,
        ]
      : []),
  ];
  if (subject === 'pod') {
    const { copiesOfPods = 3 } = header;
    const traces = (await view.podTraces()).filter(({ pod, askedUs }) => pod === name && askedUs <= untilUs);
    return {
      lines: [...title, ...explainPod(histories.pods.get(name), histories, copiesOfPods)],
      asked: traces
        .slice(-MOST_ASKED)
        .map((trace) => ({ id: trace.id, text: summarisePodRequest(trace, untilUs) })),
    };
  }
  if (subject === 'agent') return { lines: [...title, ...explainAgent(histories.agents.get(name)!)] };
  if (subject === 'model') return { lines: [...title, ...explainModel(name, histories, header)] };
  const settings = histories.settings.get(name) ?? [];
  if (setting !== undefined) return { lines: [...title, ...explainSetting(name, setting, settings)] };
  if (view.lacksTraces)
    title.push('requests.jsonl is incomplete, so the request counts below may be too low.');
  const rejections = new Rejections();
  for await (const trace of view.traces(({ endedUs }) => endedUs <= untilUs)) rejections.take(name, trace);
  return {
    lines: [...title, ...explainNode(name, histories, header, rejections), ...describeSettings(settings)],
  };
}

function namesOf(subject: Subject, { header }: RunView, histories: Histories): string[] {
  if (subject === 'pod') return (header.pods ?? []).map(({ name }) => name);
  if (subject === 'agent') return [...histories.agents.keys()];
  if (subject === 'node') return header.nodes.map(({ name }) => name);
  const models = header.nodes.flatMap((node) => node.models);
  return [...new Set([...models, ...(header.models ?? []), ...histories.models.keys()])];
}
