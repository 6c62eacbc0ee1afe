import type { Decisions, ProposalHistory } from '../../../../sim/record/decisions.ts';
import { formatClock } from '../../../words/clock.ts';
import {
  votingDeadline,
  findDecidingEntry,
  findStatus,
  findTally,
  isVotedOn,
} from '../../../decisions/proposal-status.ts';
import {
  describeChanges,
  describeOutcome,
  describeTally,
  STATUS_LABELS,
} from '../../../decisions/decision-text.ts';
import { textOf } from '../../elements.ts';
import { linkOf, tableOf } from '../../table.ts';

const COLUMNS = [
  { heading: 'Proposal' },
  { heading: 'Changes', needs: 'some' },
  { heading: 'State' },
  { heading: 'Ballots', needs: 'some' },
  { heading: 'Decided', isNumber: true, needs: 'much' },
] as const;

/** Draws a table of proposals with their status at `atUs`. Each title links to the inspector. */
export function drawProposals(
  caption: string,
  decisions: Decisions,
  proposals: readonly ProposalHistory[],
  atUs: number,
  selected: string | null,
): HTMLTableElement {
  const table = tableOf(
    caption,
    COLUMNS,
    proposals.map((proposal) => {
      const standing = findStatus(proposal, atUs);
      const isVoted = isVotedOn(proposal);
      const state = textOf(
        'standing',
        standing === 'passed' ? describePassed(proposal) : STATUS_LABELS[standing],
      );
      state.dataset['standing'] = standing;
      state.dataset['test'] = 'standing';
      const count = findDecidingEntry(proposal, atUs);
      return [
        linkOf('proposal', proposal.id, proposal.title),
        standing === 'passed' && count?.elected !== undefined
          ? describeOutcome(proposal, count)
          : describeChanges(proposal, decisions).join('; '),
        state,
        isVoted ? drawBar(proposal, atUs) : '',
        count !== null
          ? formatClock(count.atUs)
          : standing === 'voting'
            ? `ends ${formatClock(votingDeadline(proposal, atUs))}`
            : '',
      ];
    }),
  );
  proposals.forEach(({ id, proposedUs }, i) => {
    const line = table.tBodies[0].rows[i];
    line.toggleAttribute('data-selected', id === selected);
    line.toggleAttribute('data-later', proposedUs > atUs);
  });
  return table;
}

function describePassed(proposal: ProposalHistory): string {
  if (!isVotedOn(proposal)) return 'recorded';
  return proposal.candidates === undefined ? STATUS_LABELS.passed : 'counted';
}

/** Draws the votes as shares of the electorate, with a mark at the yes votes needed, or at an election's quorum. */
function drawBar(proposal: ProposalHistory, atUs: number): HTMLElement | string {
  const tally = findTally(proposal, atUs);
  if (tally === null) return '';
  const { yes, no, abstained, electorate, votesNeeded, yesNeeded } = tally;
  const isElection = proposal.candidates !== undefined;
  const bar = textOf('vote-bar', '');
  const share = (count: number): string => `${((100 * count) / electorate).toFixed(1)}%`;
  for (const [name, count] of [
    ['yes', yes],
    ['no', no],
    ['abstained', abstained],
  ] as const) {
    const part = textOf(name, '');
    part.style.width = share(count);
    bar.append(part);
  }
  const mark = textOf('needed', '');
  mark.style.left = share(isElection ? votesNeeded : yesNeeded);
  bar.append(mark);
  const summary = isElection
    ? `${describeTally(proposal, tally)}; the quorum is ${votesNeeded}`
    : `${yes} yes, ${no} no of ${electorate}; ${yesNeeded} yes needed`;
  bar.title = summary;
  bar.role = 'img';
  bar.ariaLabel = summary;
  return bar;
}
