import type { Decisions, ProposalHistory } from '../../sim/record/decisions.ts';
import { describeChanges, describeVoters, explainStatus } from '../decisions/decision-text.ts';
import { findDecidingEntry, isVotedOn } from '../decisions/proposal-status.ts';
import { describeConditions } from '../decisions/protocol-changes.ts';
import { at } from './format.ts';

/** Explains a proposal's changes, its result or its winners, and each operator's vote. */
export function explainProposal(decisions: Decisions, proposal: ProposalHistory, atUs: number): string[] {
  const { cluster, author, track, proposedUs } = proposal;
  const opening = [
    `In ${cluster}, ${author} proposed it at ${at(proposedUs)}, on the ${track} track:`,
    ...describeChanges(proposal, decisions).map((line) => `  ${line}`),
  ];
  if (!isVotedOn(proposal)) {
    const entry = findDecidingEntry(proposal, atUs);
    const state = entry === null ? 'has not been recorded yet' : `was recorded at ${at(entry.atUs)}`;
    return [...opening, `It needs no vote, and ${state}.`];
  }
  const voters = atUs < proposedUs ? [] : describeVoters(decisions, proposal, atUs);
  return [
    ...opening,
    ...explainStatus(decisions, proposal, atUs),
    ...describeConditions(decisions, proposal, atUs),
    ...(voters.length === 0 ? [] : ['Votes:', ...voters.map((line) => `  ${line}`)]),
  ];
}
