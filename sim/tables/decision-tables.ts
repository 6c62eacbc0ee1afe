import { reportDecisions, type DecisionReport } from '../checks/decisions.ts';
import { listProposalOutcomes, type ProposalOutcome } from '../checks/proposals.ts';
import type { ProposalHistory, EntryRecord } from '../record/decisions.ts';
import type { RunRecord } from './record.ts';
import { count, text, type Table } from './table.ts';

/** A vote count with its recorded history, which is null if the recorder never saw the entry. */
interface Decided extends DecisionReport {
  readonly history: ProposalHistory | null;
  readonly entry: EntryRecord | null;
}

function listDecided({ world, decided }: RunRecord): Decided[] {
  return reportDecisions(world).map((report) => {
    const isReported = ({ height }: EntryRecord): boolean => height === report.height;
    const history = decided.proposals.find(
      ({ cluster, title, entries }) =>
        cluster === report.cluster && title === report.proposal && entries.some(isReported),
    );
    return { ...report, history: history ?? null, entry: history?.entries.find(isReported) ?? null };
  });
}

const NOT_RECORDED = 'not recorded';

export const DECISIONS: Table<Decided> = {
  name: 'decisions',
  row: 'a vote count on a proposal',
  list: listDecided,
  columns: [
    text('cluster', 'The deciding cluster, region or council', ({ cluster }) => cluster),
    text('proposal', 'Proposal title', ({ proposal }) => proposal),
    text('track', 'Voting track', ({ track }) => track),
    count('proposed_us', 'When the proposal was submitted', ({ proposedUs }) => proposedUs),
    count('closed_us', 'When voting closed', ({ closedUs }) => closedUs),
    count(
      'decided_us',
      'When a node first had the result, to within a second',
      ({ entry }) => entry?.atUs ?? null,
      NOT_RECORDED,
    ),
    text(
      'outcome',
      'passed, rejected, no quorum, or extended (another count follows)',
      ({ outcome }) => outcome,
    ),
    count(
      'yes',
      'Votes in favour, including delegated votes; in an election, votes that rank a candidate',
      ({ yes }) => yes,
    ),
    count('no', 'Votes against, including delegated votes', ({ no }) => no),
    count('abstained', 'Abstentions', ({ abstained }) => abstained),
    count('electorate', 'Number of eligible operators', ({ electorate }) => electorate),
    count(
      'wanted_by',
      'Number of eligible operators who privately favour the proposal',
      ({ wantedBy }) => wantedBy,
      'not a planned yes/no vote of all operators',
    ),
    text('author', 'The proposing operator', ({ history }) => history?.author ?? null, NOT_RECORDED),
    text(
      'changes',
      'Types of change, e.g. parameter or export, joined with +',
      ({ history }) => history?.changes.map(({ what }) => what).join('+') ?? null,
      NOT_RECORDED,
    ),
    text(
      'changed',
      'Targets of the changes, e.g. retries, joined with +',
      ({ history }) => history?.changes.map(({ name, operator }) => operator ?? name).join('+') || null,
      'the change has no named target',
    ),
    count(
      'value',
      'The new value (1 or 0 for a switch)',
      ({ history }) => (history?.changes.length === 1 ? history.changes[0].value : null),
      'there are several changes, or no numeric value',
    ),
    count(
      'votes_needed',
      'Number of votes needed for a quorum',
      ({ entry }) => entry?.votesNeeded ?? null,
      NOT_RECORDED,
    ),
    count(
      'yes_needed',
      'Number of yes votes needed at this turnout',
      ({ entry }) => entry?.yesNeeded ?? null,
      NOT_RECORDED,
    ),
    text(
      'elected',
      'Operators who won a council seat, in order of election, joined with +',
      ({ elected }) => elected?.join('+') || null,
      'no seat was filled',
    ),
    text(
      'recalled',
      'Operators who lost a council seat, joined with +',
      ({ recalled }) => recalled?.join('+') || null,
      'no seat holder was recalled',
    ),
  ],
};

export const PROPOSALS: Table<ProposalOutcome> = {
  name: 'proposals',
  row: 'a proposal that the scenario plans',
  list: ({ world }) => listProposalOutcomes(world),
  columns: [
    text('cluster', 'The deciding cluster, region or council', ({ cluster }) => cluster),
    text('proposal', 'Proposal name in the scenario', ({ proposal }) => proposal),
    count('by', "The author's operator number", ({ by }) => by),
    count('planned_us', 'Planned submission time', ({ plannedUs }) => plannedUs),
    text('fate', 'passed, rejected, no quorum, or not counted', ({ fate }) => fate),
    text('reason', 'Why the proposal was not counted', ({ reason }) => reason, 'it was counted'),
  ],
};
