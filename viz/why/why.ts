import type { Histories } from '../data/histories.ts';
import { RunView } from '../data/run-view.ts';
import { ViewError, type Explanation } from '../data/view.ts';
import { tellModel } from './model.ts';
import { tellAgent } from './agent.ts';
import { Rejections, tellNode } from './node.ts';
import { tellPod } from './pod.ts';
import { tellBriefly, tellPodRequest } from './pod-request.ts';
import { tellRequest } from './request.ts';
import { tellSetting, tellSettings } from './setting.ts';
import { at } from './format.ts';

export const SUBJECTS = ['pod', 'model', 'node', 'request', 'agent'] as const;
export type Subject = (typeof SUBJECTS)[number];

export interface Question {
  readonly run: string;
  readonly subject: Subject;
  readonly name: string;
  /** As things stood then, µs; null: at the end. */
  readonly atUs: number | null;
  /** Of a node: one thing that it goes by, as `retries`. Absent: all that is known of it. */
  readonly setting?: string;
}

/** Where nothing is called so, what there is instead. */
export type Reasons = Explanation | { readonly names: readonly string[] };

const MOST_ASKED = 12;

/** Why a pod, a model, a node, a request or an agent of a run is as it is, by what was recorded. @throws ViewError if the run did not record it */
export async function explain({ run, ...question }: Question): Promise<Reasons> {
  const view = await RunView.open(run);
  try {
    return await explainIn(view, question);
  } finally {
    await view.close();
  }
}

/** @throws ViewError if the run did not record it */
export async function explainIn(
  view: RunView,
  { subject, name, atUs, setting }: Omit<Question, 'run'>,
): Promise<Reasons> {
  const { header, endUs } = view;
  if (subject === 'request') {
    // A story has an end: it is told as a whole.
    const title = `request ${name} of ${header.name}, seed ${header.seed}`;
    const story = await view.story(name);
    if (story !== null) return { lines: [title, ...tellRequest(story)] };
    const ofPods = await view.podStories();
    const ofPod = ofPods.find(({ id }) => id === name);
    if (ofPod !== undefined) return { lines: [title, ...tellPodRequest(ofPod)] };
    return { names: [...view.requestNames, ...ofPods.map(({ id }) => id)] };
  }
  const wantedUs = Math.min(atUs ?? endUs, endUs);
  const recordedUs = await view.factsUntilUs();
  if (recordedUs === 0) throw new ViewError('facts.jsonl of this run holds nothing whole; run it again');
  // Of what came after the last that is known nothing is concluded from silence.
  const untilUs = Math.min(wantedUs, recordedUs);
  const histories = await view.histories(untilUs);
  const names = namesOf(subject, view, histories);
  if (!names.includes(name)) return { names };
  const title = [
    `${name}, as it stood at ${at(untilUs)} of ${header.name}, seed ${header.seed}`,
    ...(untilUs < wantedUs
      ? [
          `facts.jsonl breaks off there, and the run went on to ${at(endUs)}: of what came after, nothing is known.`,
        ]
      : []),
  ];
  if (subject === 'pod') {
    const { copiesOfPods = 3 } = header;
    const stories = (await view.podStories()).filter(
      ({ pod, endedUs }) => pod === name && endedUs <= untilUs,
    );
    return {
      lines: [...title, ...tellPod(histories.pods.get(name), histories, copiesOfPods)],
      asked: stories.slice(-MOST_ASKED).map((story) => ({ id: story.id, text: tellBriefly(story) })),
    };
  }
  if (subject === 'agent') return { lines: [...title, ...tellAgent(histories.agents.get(name)!)] };
  if (subject === 'model') return { lines: [...title, ...tellModel(name, histories, header)] };
  const settings = histories.settings.get(name) ?? [];
  if (setting !== undefined) return { lines: [...title, ...tellSetting(name, setting, settings)] };
  if (view.lacksStories)
    title.push('Lines of requests.jsonl are missing: what was noted with those is not counted.');
  const rejections = new Rejections();
  for await (const story of view.stories()) if (story.endedUs <= untilUs) rejections.take(name, story);
  return { lines: [...title, ...tellNode(name, histories, header, rejections), ...tellSettings(settings)] };
}

function namesOf(subject: Subject, { header }: RunView, histories: Histories): string[] {
  if (subject === 'pod') return (header.pods ?? []).map(({ name }) => name);
  if (subject === 'agent') return [...histories.agents.keys()];
  if (subject === 'node') return header.nodes.map(({ name }) => name);
  const models = header.nodes.flatMap((node) => node.models);
  return [...new Set([...models, ...(header.models ?? []), ...histories.models.keys()])];
}
