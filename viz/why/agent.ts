import type { Fact } from '../../sim/record/frame.ts';
import { at, gather, listOf } from './format.ts';

/** Why an agent is where it is, or does not act, in sentences. */
export function tellAgent(facts: readonly Fact[]): string[] {
  if (facts.length === 0) return ['Nobody had asked for it by then.'];
  return facts.flatMap((fact) => [`${at(fact.timeUs)}  ${tellStep(fact)}`, ...tellOwners(fact)]);
}

function tellStep({ what, about, why }: Fact): string {
  const host = about ?? 'nobody';
  switch (what) {
    case 'agent-asking':
      return 'It waits until the owners of the pods that it is to be given have consented.';
    case 'agent-sent':
      return `Its owner has asked ${host} to have it begun, and has not heard that it has.`;
    case 'agent-refused':
      return `It never began: ${why}.`;
    case 'agent-begun':
      return `It is at work on ${host}: ${why}.`;
    default:
      return `It has ended on ${host}, ${what.replace('agent-', '')}: ${why}.`;
  }
}

function tellOwners({ others }: Fact): string[] {
  return gather(
    others,
    ({ reason }) => reason,
    ({ node }) => node,
  ).map(({ names, reason }) => `  ${listOf(names)}: ${reason}.`);
}
