import type { Fact } from '../../sim/record/frame.ts';
import { at } from './format.ts';

export function explainAgent(facts: readonly Fact[]): string[] {
  if (facts.length === 0) return ['The agent had not been requested by then.'];
  return facts.flatMap((fact) => [`${at(fact.timeUs)}  ${describeStep(fact)}`, ...describeOwners(fact)]);
}

function describeStep({ what, about, why }: Fact): string {
  const host = about ?? 'nobody';
  switch (what) {
    case 'agent-asking':
      return 'It is waiting for consent from the owners of its input pods.';
    case 'agent-sent':
      return `Its owner has asked ${host} to start it, and has no confirmation yet.`;
    case 'agent-refused':
      return `It never started: ${why}.`;
    case 'agent-begun':
      return `It is running on ${host}: ${why}.`;
    default:
      return `It ended on ${host}, ${what.replace('agent-', '')}: ${why}.`;
  }
}

function describeOwners({ others }: Fact): string[] {
  return others.map(({ node, reason }) => `  The owner of pod ${node} ${reason}.`);
}
