import { expect } from 'chai';
import { documentOf, type Archive } from '../../../core/governance/log/archive.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import { acceptDocument } from '../../../core/governance/log/intake.ts';
import { WALL_EPOCH_US } from '../../../sim/base/clocks.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { decisionsOf } from '../../../sim/invariants/governance/decision-logs.ts';
import { signResolution } from '../../../sim/people/governance/signed-governance.ts';
import { ProposalHistories } from '../../../sim/record/proposal-histories.ts';
import type { Decisions } from '../../../sim/record/decisions.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import type { World } from '../../../sim/world/world.ts';
import { DECISIONS } from '../support/governance-scenario.ts';
import { load } from '../support/scenario-text.ts';
import type { Reason } from '../../../core/wording/reason.ts';

const SECOND_US = 1_000_000;

/** Runs a scenario, and returns what it records. */
function record(text: string): { world: World; decisions: Decisions | null; frames: Frame[] } {
  const frames: Frame[] = [];
  let reported: Decisions | null = null;
  const simulation = simulate(load(text), {
    reel: {
      frame: (frame) => void frames.push(frame),
      story: () => undefined,
      fact: () => undefined,
      decisions: (decisions) => void (reported = decisions),
    },
  });
  simulation.close();
  return { world: simulation.world, decisions: reported, frames };
}

describe('the recording of decisions', () => {
  it('contains the ballots, the thresholds and the resulting settings', () => {
    const { world, decisions, frames } = record(
      DECISIONS.replace('ballot: 20s', 'ballot: 20s\n      people: [{ operators: 4, are: absent }]') +
        'faults: [{ at: 25s, for: 30s, crash: france/node-4 }]\n',
    );
    const [proposal] = decisions!.proposals;
    const { entry } = decisionsOf(world.machines[0]!)!.archive.decisions[0]!;
    expect(proposal).to.include({ title: 'proposal-1', author: 'operator 2', track: 'policy' });
    expect(proposal!.changes[0]).to.include({ what: 'parameter', name: 'retries', value: 5, before: 2 });
    expect([proposal!.proposedUs, proposal!.closesUs]).to.deep.equal([10 * SECOND_US, 30 * SECOND_US]);
    expect(proposal!.said.map(({ operator, choice }) => `${operator}: ${choice}`)).to.have.members(
      entry.ballots.map(
        ({ operator }) => `${world.identities.names[operator]!.replace(' of france', '')}: yes`,
      ),
    );
    expect(proposal!.tallies.at(-1)).to.include({ yes: 3, no: 0, electorate: 4, votesNeeded: 2 });
    const [count] = proposal!.entries;
    expect(count).to.include({ height: 1, outcome: 'passed', yes: 3, contestedUs: null, stands: true });
    expect(count!.atUs).to.be.within(30 * SECOND_US, 45 * SECOND_US);
    const [before, after] = decisions!.rules;
    expect(before!.settings).to.deep.equal([]);
    expect(after!.settings).to.have.length(1);
    expect(after!.settings[0]).to.include({ name: 'retries', value: 5, before: 2, proposal: proposal!.id });
    expect(after!.sinceUs).to.equal(count!.atUs);
    // The crashed node lacks the decision after its restart, then catches up.
    const late = frames.filter(({ behind = [] }) => behind.some(([node, lacks]) => node === 3 && lacks > 0));
    expect(late[0]!.timeUs).to.be.within(55 * SECOND_US, 60 * SECOND_US);
    expect(frames.at(-1)!.behind).to.deep.equal([]);
  });

  it('is absent without governance', () => {
    const { decisions, frames } = record(DECISIONS.replace(/ {4}governance:[^]*/, ''));
    expect(decisions).to.equal(null);
    expect(frames.some((frame) => 'behind' in frame)).to.equal(false);
  });

  it('marks conflicting entries as contested, and as settled once operators choose one', () => {
    const [one, other] = [DECISIONS, DECISIONS.replace('by: 2,', 'by: 2, against: 1,')].map((text, i) => {
      const { world } = simulate(load(text));
      const { archive } = decisionsOf(world.machines[0]!)!;
      const { id, head, electorate } = archive.chain;
      // Two validators sign both entries. The other two sign one each.
      const votes = electorate.flatMap(({ operator, validator }, place) => {
        const terms = { chain: id, height: 1, round: 0, operator, isPrecommit: true, entry: head };
        const name = nameOf(world.identities, 'vote', terms);
        return place === i ? [] : [{ ...terms, signature: world.identities.mint(validator, name) }];
      });
      archive.decisions[0] = { entry: archive.decisions[0]!.entry, votes };
      return { world, archive };
    });
    const { identities } = one!.world;
    const histories = new ProposalHistories({
      cluster: 'france',
      pure: identities,
      parameters: one!.world.scenario.parameters,
      operatorOf: (peer) => identities.names[peer]!,
      nodeOf: (peer) => identities.names[peer]!,
      timeOf: (wallUs) => wallUs - WALL_EPOCH_US,
    });
    const look = (second: number, ...archives: Archive[]): Decisions['proposals'][number]['entries'] => {
      histories.look(second * SECOND_US, WALL_EPOCH_US + second * SECOND_US, archives);
      return histories.decisions.proposals[0]!.entries;
    };
    const { archive } = one!;
    expect(look(50, archive).map(({ stands }) => stands)).to.deep.equal([true]);
    expect(look(51, archive, other!.archive).map(({ contestedUs }) => contestedUs)).to.deep.equal([
      51 * SECOND_US,
      51 * SECOND_US,
    ]);
    const keeper = {
      pure: identities,
      archive,
      keep: () => undefined,
      now: { monoUs: 0, wallUs: WALL_EPOCH_US + 52 * SECOND_US },
    };
    const [decision] = other!.archive.decisions;
    const take = (document: object): Reason | null => acceptDocument(keeper, documentOf(document));
    expect(take({ decision })).to.equal(null);
    expect(look(52, archive).map(({ stands }) => stands)).to.deep.equal([false, false]);
    expect(histories.decisions.rules.at(-1)!.settings).to.deep.equal([]);
    const { id } = archive.chain;
    for (const operator of archive.chain.electorate.map((seat) => seat.operator)) {
      const entry = other!.archive.chain.head;
      const { document } = signResolution(identities, {
        chain: id,
        height: 1,
        entry,
        operator,
        choice: null,
      });
      expect(take(document)).to.equal(null);
    }
    expect(archive.chain.head, 'R8.2-5: the chosen entry becomes the head').to.equal(
      other!.archive.chain.head,
    );
    const settled = look(53, archive);
    expect(settled.map(({ stands }) => stands)).to.deep.equal([false, true]);
    expect(settled.map(({ settledUs }) => settledUs)).to.deep.equal([53 * SECOND_US, 53 * SECOND_US]);
    expect(histories.decisions.rules.at(-1)!.settings).to.have.length(1);
  });
});
