import type { Decisions, ProposalHistory } from '../../../sim/record/decisions.ts';
import { formatClock } from '../../words/clock.ts';
import { findDecidingEntry, findStatus, isVotedOn } from '../../decisions/proposal-status.ts';
import {
  statusHeading,
  describeChanges,
  explainStatus,
  describeVoters,
} from '../../decisions/decision-text.ts';
import { labelOfCluster } from '../../words/sentences.ts';
import type { Store } from '../store.ts';
import { describeConditions } from '../../decisions/protocol-changes.ts';
import { explainUnusualVote } from '../overview/decisions.ts';
import { plainText } from '../sentence.ts';
import { paragraphOf } from './members.ts';
import { element } from '../elements.ts';

export function titleOfProposal({ decisions }: Store, id: string): string | undefined {
  return decisions?.proposals.find((one) => one.id === id)?.title;
}

/** Describes a proposal's changes, status, votes and comments at the playback position. */
export async function drawProposal(store: Store, id: string): Promise<HTMLElement[]> {
  const decisions = await store.loadDecisions();
  const proposal = decisions.proposals.find((one) => one.id === id);
  if (proposal === undefined) return [paragraphOf(`There is no proposal ${id} here.`)];
  const { cluster, author, track, proposedUs } = proposal;
  const { positionUs, header } = store;
  const comments = (proposal.comments ?? []).filter(({ atUs }) => atUs <= positionUs);
  return [
    paragraphOf(`${labelOfCluster(header, cluster)}, as of ${formatClock(positionUs, true)}`, 'as-of'),
    paragraphOf(`${author} proposed it at ${formatClock(proposedUs)}, on the ${track} track:`),
    ...describeChanges(proposal, decisions).map((line) => paragraphOf(line, 'under')),
    ...(isVotedOn(proposal)
      ? drawVote(store, decisions, proposal)
      : [describeRecorded(proposal, positionUs)]),
    ...(comments.length === 0 ? [] : [element('h3', '', 'Comments')]),
    ...comments.map(({ atUs, operator, text }) =>
      paragraphOf(`${operator}, at ${formatClock(atUs)}: “${text}”`, 'comment'),
    ),
  ];
}

function drawVote(store: Store, decisions: Decisions, proposal: ProposalHistory): HTMLElement[] {
  const { header, faults, frames, positionUs: atUs } = store;
  const course = explainUnusualVote({ header, faults, frames, decisions }, proposal, atUs);
  const stands = [
    ...explainStatus(decisions, proposal, atUs),
    ...describeConditions(decisions, proposal, atUs),
  ];
  const voters = atUs < proposal.proposedUs ? [] : describeVoters(decisions, proposal, atUs);
  return [
    element('h3', '', statusHeading(proposal, findStatus(proposal, atUs))),
    ...stands.map((line) => paragraphOf(line)),
    ...(course.length === 0 ? [] : [element('h3', '', 'Why it took longer')]),
    ...course.map((sentence) => paragraphOf(plainText(sentence))),
    ...(voters.length === 0 ? [] : [element('h3', '', 'Votes')]),
    ...voters.map((line) => paragraphOf(line)),
  ];
}

function describeRecorded(proposal: ProposalHistory, atUs: number): HTMLElement {
  const count = findDecidingEntry(proposal, atUs);
  return paragraphOf(
    count === null
      ? 'This needs no vote. It has not been recorded yet.'
      : `This needs no vote. It was recorded at ${formatClock(count.atUs)}, as decision ${count.height}.`,
  );
}
