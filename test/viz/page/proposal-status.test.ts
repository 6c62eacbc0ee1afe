import { expect } from 'chai';
import type {
  Decisions,
  ProposalHistory,
  EntryRecord,
  SettingRecord,
  TallyRecord,
} from '../../../sim/record/decisions.ts';
import { findStatus } from '../../../viz/decisions/proposal-status.ts';
import { describeChange, explainStatus, describeVoters } from '../../../viz/decisions/decision-text.ts';
import { findCouncilSettings } from '../../../viz/page/guidance.ts';
import { describeConditions } from '../../../viz/decisions/protocol-changes.ts';

const SECOND_US = 1_000_000;

const tallyOf = (second: number, yes: number, no: number): TallyRecord => ({
  atUs: second * SECOND_US,
  yes,
  no,
  abstained: 0,
  electorate: 4,
  votesNeeded: 2,
  yesNeeded: 2,
});
const entryOf = (
  second: number,
  outcome: EntryRecord['outcome'],
  more: Partial<EntryRecord> = {},
): EntryRecord => ({
  ...tallyOf(second, 2, 1),
  height: 1,
  outcome,
  contestedUs: null,
  settledUs: null,
  stands: true,
  ...more,
});

/** Discussed from 10 s on, voted on from 20 to 40 s. */
const proposalOf = (more: Partial<ProposalHistory> = {}): ProposalHistory => ({
  id: 'a1',
  cluster: 'france',
  title: 'patience',
  author: 'operator 1',
  track: 'policy',
  changes: [{ what: 'parameter', name: 'heartbeatUs', value: 2_000_000, before: 1_000_000, operator: null }],
  proposedUs: 10 * SECOND_US,
  opensUs: 20 * SECOND_US,
  closesUs: 40 * SECOND_US,
  extendedUs: null,
  droppedUs: null,
  said: [],
  polls: [],
  entries: [],
  tallies: [tallyOf(10, 0, 0), tallyOf(25, 1, 0), tallyOf(30, 2, 1)],
  ...more,
});
const decisionsOf = (proposal: ProposalHistory): Decisions => ({
  proposals: [proposal],
  rules: [
    {
      cluster: 'france',
      sinceUs: 0,
      threshold: 1,
      quorum: 3,
      tracks: [],
      settings: [],
      operators: [1, 2, 3, 4].map((n) => ({
        name: `operator ${n}`,
        node: `france/node-${n}`,
        votesFromUs: 0,
      })),
    },
  ],
});
const standings = (proposal: ProposalHistory, ...seconds: number[]): string[] =>
  seconds.map((second) => findStatus(proposal, second * SECOND_US));
const tell = (proposal: ProposalHistory, second: number): string =>
  explainStatus(decisionsOf(proposal), proposal, second * SECOND_US).join(' ');

describe('proposal status', () => {
  it('follows the proposal’s schedule and then its decision', () => {
    const proposal = proposalOf({ entries: [entryOf(45, 'passed')] });
    expect(standings(proposal, 5, 15, 25, 42, 45)).to.deep.equal([
      'later',
      'discussed',
      'voting',
      'counting',
      'passed',
    ]);
  });

  it('returns to voting once an extension is decided', () => {
    const entries = [entryOf(45, 'extended'), entryOf(65, 'rejected', { height: 2 })];
    const proposal = proposalOf({ extendedUs: 60 * SECOND_US, entries });
    expect(standings(proposal, 44, 50, 62, 70)).to.deep.equal(['counting', 'voting', 'counting', 'rejected']);
    expect(tell(proposal, 50)).to.contain('so voting was extended to 1:00');
  });

  it('is contested while two decisions have the same height, until one is overruled', () => {
    const times = { contestedUs: 50 * SECOND_US, settledUs: 60 * SECOND_US };
    const [chosen, other] = [true, false].map((stands) =>
      proposalOf({ entries: [entryOf(45, 'passed', { ...times, stands })] }),
    );
    expect(standings(chosen!, 47, 55, 61)).to.deep.equal(['passed', 'contested', 'passed']);
    expect(standings(other!, 47, 55, 61)).to.deep.equal(['passed', 'contested', 'overruled']);
    expect(tell(chosen!, 61)).to.contain('the operators chose this one');
  });

  it('explains which votes or validators are still missing', () => {
    const polls = [{ atUs: 41 * SECOND_US, operator: 'operator 2' }];
    const proposal = proposalOf({ polls });
    expect(tell(proposal, 26)).to.contain('It needs 1 more vote to reach the quorum of 2.');
    expect(tell(proposal, 31)).to.contain('If nobody else votes, it passes.');
    expect(tell(proposal, 42)).to.match(
      /1 of the 3 required validators .* Waiting for france\/node-1, france\/node-3, france\/node-4/,
    );
  });

  it('lists the votes cast so far, and marks conflicting ballots as void', () => {
    const ballots = [
      { atUs: 25 * SECOND_US, operator: 'operator 1', choice: 'yes' as const, to: null },
      { atUs: 26 * SECOND_US, operator: 'operator 2', choice: 'delegates' as const, to: 'operator 1' },
      { atUs: 27 * SECOND_US, operator: 'operator 3', choice: 'no' as const, to: null },
      { atUs: 30 * SECOND_US, operator: 'operator 3', choice: 'yes' as const, to: null },
    ];
    const proposal = proposalOf({ said: ballots });
    const voters = (second: number): string[] =>
      describeVoters(decisionsOf(proposal), proposal, second * SECOND_US);
    expect(voters(28)).to.deep.equal([
      'yes: operator 1',
      'delegated to operator 1: operator 2',
      'no: operator 3',
      'not voted: operator 4',
    ]);
    expect(voters(30)).to.include('void (conflicting ballots): operator 3');
  });

  it('lists the unmet conditions of a protocol change that has passed', () => {
    const noted = (second: number, what: string, name: string, value = 1): ProposalHistory =>
      proposalOf({
        id: `${second}`,
        author: 'operator 2',
        changes: [{ what, name, value, before: null, operator: null }],
        entries: [entryOf(second, 'passed', { height: second })],
      });
    const change = noted(45, 'protocol', 'overflow');
    const proposals = [
      change,
      ...['france', 'japan'].map((name, i) => noted(41 + i, 'cluster', name)),
      noted(50, 'objection', 'overflow'),
      noted(55, 'implementation', 'overflow acme-2 a1'),
      noted(60, 'objection', 'overflow', 0),
      noted(65, 'implementation', 'overflow other-7 b2'),
      noted(70, 'ready', 'overflow france'),
      noted(75, 'ready', 'overflow japan'),
    ];
    const tellAt = (second: number): string[] =>
      describeConditions({ ...decisionsOf(change), proposals }, change, second * SECOND_US);
    const unready = (count: number): string =>
      `It is waiting for more clusters to be ready (${count} of 2 so far).`;
    const programs = (count: number): string => `It is waiting for 2 implementations (${count} so far).`;
    expect([44, 46, 56, 66, 71, 76].map(tellAt)).to.deep.equal([
      [],
      [programs(0), unready(0)],
      ['It is waiting for operator 2 to withdraw an objection.', programs(1), unready(0)],
      [unready(0)],
      [unready(1)],
      [],
    ]);
  });

  it('includes a council’s settings unless the cluster has overridden them', () => {
    const settingOf = (what: string, name: string, value: number): SettingRecord => ({
      what,
      name,
      value,
      before: null,
      operator: null,
      proposal: 'a1',
      fromUs: 0,
      untilUs: null,
    });
    const [rules] = decisionsOf(proposalOf()).rules;
    const wanted = [
      settingOf('peering', 'japan', 0),
      settingOf('peering', 'france', 0),
      settingOf('seat', 'eu.1', 1),
      settingOf('limit', 'retries.most', 3),
    ];
    const council = { ...rules!, cluster: 'council', settings: wanted };
    const find = (...settings: SettingRecord[]): string[][] => {
      const { held, refused } = findCouncilSettings(
        { proposals: [], rules: [council] },
        { ...rules!, settings },
        1,
      );
      return [held, refused].map((all) => all.map(({ name }) => name));
    };
    const joined = settingOf('join', 'council eu americas asia@c1', 1);
    expect(find()).to.deep.equal([[], []]);
    expect(find(joined)).to.deep.equal([['japan', 'retries.most'], []]);
    expect(find(joined, settingOf('peering', 'japan', 1))).to.deep.equal([['retries.most'], ['japan']]);
    expect(find(joined, settingOf('parameter', 'retries', 4))).to.deep.equal([['japan'], ['retries.most']]);
    expect(find(joined, settingOf('parameter', 'retries', 2))[1]).to.deep.equal([]);
  });

  it('describes each proposed change with units', () => {
    const proposal = proposalOf();
    const reported = (what: string, name: string, value: number | null, before: number | null): string =>
      describeChange({ what, name, value, before, operator: null }, decisionsOf(proposal));
    expect(describeChange(proposal.changes[0]!, decisionsOf(proposal))).to.equal(
      'heartbeat: 2 s instead of 1 s',
    );
    expect(reported('track', 'policy.quorumPpm', 500_000, 333_333)).to.equal(
      'quorum, track policy: 50 % instead of a third',
    );
    expect(reported('track', 'policy.lastsUs', Number.MAX_SAFE_INTEGER, 60_000_000)).to.contain(
      'permanent instead of 1 min',
    );
    expect(reported('limit', 'heartbeatUs.least', 500_000, null)).to.equal('heartbeat, at least: 0.50 s');
    expect(reported('peering', 'japan', 0, 1)).to.equal('peering with japan: suspended instead of active');
    expect(reported('confirm', 'a1', null, null)).to.contain('“patience”');
  });
});
