import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DecisionReport } from '../../../sim/checks/decisions.ts';
import type { ProposalHistory } from '../../../sim/record/decisions.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { measure } from '../../../sim/study/measures.ts';
import { explain } from '../../../viz/why/why.ts';
import { load } from '../../sim/support/scenario-text.ts';
import { recordRun } from '../support/recorded-run.ts';

const SCENARIO = `
scenario: why-a-winner
duration: 90s
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 } }
clusters:
  france: { region: eu/fr, operators: { count: 5 }, nodes: { node: { types: [gateway, index, bridge], count: 5 } } }
governance:
  ballot: 8s
  regions:
    eu:
      proposals:
        - { at: 30s, name: seats, elect: 1..4, for: [3, 4, 5] }
        - { at: 50s, name: out, recall: 1 }
        - { at: 70s, name: fewer, by: 2, remove: 1, against: 1 }
`;

/** Returns a record as release 0.5.0 wrote it, with first preferences as yes or no, and no winners. */
function asReleased({ candidates, ...proposal }: ProposalHistory): ProposalHistory {
  const entries = proposal.entries.map(
    ({ elected: _, recalled: _recalled, method: _method, ...entry }) => entry,
  );
  if (candidates === undefined) return { ...proposal, entries };
  return {
    ...proposal,
    entries,
    said: proposal.said.map(({ ranking, ...ballot }) => ({
      ...ballot,
      choice: (['no', 'yes'] as const)[candidates.indexOf(ranking![0])] ?? 'abstains',
    })),
    tallies: proposal.tallies.map((tally) => ({ ...tally, yes: 0, abstained: tally.yes })),
  };
}

describe('the explanation of a proposal', () => {
  const run = join(mkdtempSync(join(tmpdir(), 'watershed-why-')), 'run');
  const file = join(run, 'proposals.jsonl');
  let recorded: string;
  let summary: Summary;
  let election: DecisionReport;
  let recall: DecisionReport;

  before(() => {
    summary = recordRun(run, load(SCENARIO));
    [election, recall] = summary.decisions!.filter(({ elected }) => elected !== undefined);
    recorded = readFileSync(file, 'utf8');
  });
  afterEach(() => writeFileSync(file, recorded));
  after(() => rmSync(join(run, '..'), { recursive: true }));

  const why = async (name: string, atUs: number | null = null): Promise<string> =>
    ((await explain({ run, subject: 'proposal', name, atUs })) as { lines: string[] }).lines.join('\n');

  async function expectWinners(): Promise<void> {
    const [first, second, third] = election.elected!;
    expect(await why('seats'))
      .to.include(`The region elected ${first}, ${second} and ${third}.`)
      .and.include(`The term of ${first} in seat eu.1`)
      .and.not.match(/\b(yes|no|abstain\w*|confirmed)\b/);
    expect(await why('seats', 37_900_000)).to.include('So far 5 of 5 operators ranked the candidates.');
    expect(await why('out')).to.include(`recalled ${first}, whose seat went to ${recall.elected![0]}.`);
  }

  it('names the winners of an election and of a recall, and gives each ranking', async () => {
    await expectWinners();
    expect([...election.elected!, ...recall.elected!]).to.have.members([...election.candidates!]);
    expect(await why('seats'))
      .to.match(/operator 5 of france ranks operators (3, 4|4, 3), /)
      .and.include('operator 4 of france ranks operators 4, 3, ')
      .and.match(/First preferences: 2 for operator [34] of france, 1 for /);
    expect(measure(summary)).to.include({ 'france: seats won': 4, 'operator 1 of france: seats won': 1 });
  });

  it('finds the winners in a run of an earlier release, and claims no ranking', async () => {
    const proposals = recorded
      .trim()
      .split('\n')
      .map((line) => asReleased(JSON.parse(line) as ProposalHistory));
    writeFileSync(file, proposals.map((one) => `${JSON.stringify(one)}\n`).join(''));
    await expectWinners();
    expect(await why('seats'))
      .to.include('order not recorded')
      .and.not.include('First preferences');
  });

  it('says that a tie decided a seat only where one did', async () => {
    // Three candidates have one first preference each, and there are two seats left for them.
    const loser = election.candidates!.find((one) => !election.elected!.includes(one));
    expect(await why('seats')).to.include(`with another tie-break, ${loser} could have won.`);
    expect(await why('out')).not.to.include('A tie');
  });

  it('lists the vote of an operator that the decision removed', async () => {
    expect(await why('fewer')).to.include('no: operator 1 of france');
  });
});
