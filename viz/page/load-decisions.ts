import type { Decisions, ProposalStory } from '../../sim/record/decisions.ts';
import type { Store } from './store.ts';
import { fetchDecisions } from './api.ts';

let last: Decisions | null = null;

/** Those of a run are read once; what is alive goes on. */
export async function loadDecisions({ isLive }: Store): Promise<Decisions> {
  if (last === null || isLive) last = await fetchDecisions();
  return last;
}

/** As they were when somebody loaded them last. */
export function findProposal(id: string): ProposalStory | undefined {
  return last?.proposals.find((one) => one.id === id);
}
