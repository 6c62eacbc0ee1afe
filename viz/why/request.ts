import type { RequestStory, StoryStep } from '../../sim/record/frame.ts';
import { OPEN, reasonOf } from '../words/outcomes.ts';
import { at, gather, listOf } from './format.ts';

/** Why a request was answered as it was, or not at all, in sentences. */
export function tellRequest(story: RequestStory): string[] {
  const { cluster, gateway, model, askedUs, endedUs, outcome, server, servedBy, detail } = story;
  const seconds = ((endedUs - askedUs) / 1_000_000).toFixed(1);
  return [
    `A user of ${cluster} asked ${gateway} for ${model} at ${at(askedUs)}.`,
    outcome === OPEN
      ? `It was still open when the run ended, ${seconds} s later.`
      : outcome === 'OK'
        ? `It was answered after ${seconds} s by ${server ?? 'nobody'} (${servedBy ?? 'nowhere'}).`
        : `It ended after ${seconds} s in ${outcome}: ${reasonOf(outcome)}${detail === '' ? '' : ` (${detail})`}.`,
    ...tellSteps(story.steps, outcome === 'OK'),
  ];
}

/** What was noted, a line each; who was passed over is named once for each reason. */
export function tellSteps(steps: readonly StoryStep[], isAnswered: boolean): string[] {
  const lines: string[] = [];
  const told = new Set<string>();
  for (const step of steps) {
    lines.push(`  ${at(step.timeUs)}  ${tellStep(step, isAnswered)}`);
    const fresh = step.struck.filter(({ node, cluster: of, reason }) => {
      const key = `${node} ${of} ${reason}`;
      return !told.has(key) && told.add(key).size > 0;
    });
    for (const { names, reason } of gather(
      fresh,
      (one) => one.reason,
      (one) => one.node,
    ))
      lines.push(`    Passed over: ${listOf(names)}: ${reason}.`);
  }
  return lines;
}

function tellStep({ what, node, about, stage, refusal }: StoryStep, isAnswered: boolean): string {
  switch (what) {
    case 'opened':
      return `${node} takes it.`;
    case 'asked':
      return `${node} asks ${about ?? 'itself'}, stage ${stage}.`;
    case 'struck':
      if (about === null) return `${node} finds nobody, stage ${stage}.`;
      return `${about} ${refusal === null ? 'does not answer' : `refuses: ${refusal}`}, as ${node} says.`;
    case 'outcome':
      return isAnswered ? `${node} hands out the answer of ${about ?? 'its own'}.` : `${node} gives up.`;
  }
}
