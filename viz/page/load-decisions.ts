import type { Decisions, ProposalHistory } from '../../sim/record/decisions.ts';
import type { Store } from './store.ts';
import { fetchDecisions } from './api.ts';

let last: Decisions | null = null;

/** Loads a recorded run's decisions once, and a live federation's on every call. */
export async function loadDecisions({ isLive }: Store): Promise<Decisions> {
  if (last === null || isLive) last = await fetchDecisions();
  return last;
}

/** Looks up a proposal in the most recently loaded decisions. */
export function findProposal(id: string): ProposalHistory | undefined {
  return last?.proposals.find((one) => one.id === id);
}
