import { tellDecisions, type DecisionTold } from '../checks/decisions.ts';
import { listProposalFates, type ProposalFate } from '../checks/proposals.ts';
import type { ProposalStory, ToldEntry } from '../record/decisions.ts';
import type { RunRecord } from './record.ts';
import { count, text, type Table } from './table.ts';

/** A vote count with its recorded history, which is null if the recorder never saw the entry. */
interface Decided extends DecisionTold {
  readonly story: ProposalStory | null;
  readonly entry: ToldEntry | null;
}

function listDecided({ world, decided }: RunRecord): Decided[] {
  return tellDecisions(world).map((told) => {
    const isTold = ({ height }: ToldEntry): boolean => height === told.height;
    const story = decided.proposals.find(
      ({ cluster, title, entries }) =>
        cluster === told.cluster && title === told.proposal && entries.some(isTold),
    );
    return { ...told, story: story ?? null, entry: story?.entries.find(isTold) ?? null };
  });
}

const NOT_RECORDED = 'not recorded';

export const DECISIONS: Table<Decided> = {
  name: 'decisions',
  row: 'the operators of a cluster have counted a proposal',
  list: listDecided,
  columns: [
    text('cluster', 'Which cluster has decided', ({ cluster }) => cluster),
    text('proposal', 'As its author calls it', ({ proposal }) => proposal),
    text('track', 'By which kind of question', ({ track }) => track),
    count('proposed_us', 'When its author made it', ({ proposedUs }) => proposedUs),
    count('closed_us', 'When the ballots were over that count', ({ closedUs }) => closedUs),
    count(
      'decided_us',
      'When the first node had the result, to a second',
      ({ entry }) => entry?.atUs ?? null,
      NOT_RECORDED,
    ),
    text(
      'outcome',
      'passed, rejected, no quorum, or extended: it is counted again',
      ({ outcome }) => outcome,
    ),
    count('yes', 'Ballots for it, with those of whoever delegates', ({ yes }) => yes),
    count('no', 'Ballots against it, with those of whoever delegates', ({ no }) => no),
    count('abstained', 'Ballots that say neither', ({ abstained }) => abstained),
    count('electorate', 'Operators that could vote', ({ electorate }) => electorate),
    count(
      'wanted_by',
      'Operators of the electorate that want it, whoever votes for them',
      ({ wantedBy }) => wantedBy,
      'it is not planned, or is no yes-or-no vote of all operators',
    ),
    text('author', 'Who has proposed it', ({ story }) => story?.author ?? null, NOT_RECORDED),
    text(
      'changes',
      'What it changes, as parameter or export, with + between',
      ({ story }) => story?.changes.map(({ what }) => what).join('+') ?? null,
      NOT_RECORDED,
    ),
    text(
      'changed',
      'Which ones, as retries, with + between',
      ({ story }) => story?.changes.map(({ name, operator }) => operator ?? name).join('+') || null,
      'there is only one',
    ),
    count(
      'value',
      'To what; of a switch 1 or 0',
      ({ story }) => (story?.changes.length === 1 ? story.changes[0].value : null),
      'it changes several, or no number',
    ),
    count('votes_needed', 'So many had to vote', ({ entry }) => entry?.votesNeeded ?? null, NOT_RECORDED),
    count(
      'yes_needed',
      'Where so many voted, so many had to say yes',
      ({ entry }) => entry?.yesNeeded ?? null,
      NOT_RECORDED,
    ),
  ],
};

export const PROPOSALS: Table<ProposalFate> = {
  name: 'proposals',
  row: 'a proposal that the scenario plans',
  list: ({ world }) => listProposalFates(world),
  columns: [
    text('cluster', 'The cluster, region or council that is to decide it', ({ cluster }) => cluster),
    text('proposal', 'Its name in the scenario', ({ proposal }) => proposal),
    count('by', 'The number of the operator who is to submit it', ({ by }) => by),
    count('planned_us', 'When it was to be submitted', ({ plannedUs }) => plannedUs),
    text('fate', 'passed, rejected, no quorum, or not counted', ({ fate }) => fate),
    text('reason', 'Why it was not counted', ({ reason }) => reason, 'it was counted'),
  ],
};
