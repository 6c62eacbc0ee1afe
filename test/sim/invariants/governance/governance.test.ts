import { expect } from 'chai';
import { documentOf, nameOfDocument } from '../../../../core/governance/log/archive.ts';
import { beginHeight } from '../../../../core/governance/consensus/consensus.ts';
import type { Decision, GovernanceDocument, Vote } from '../../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../../core/governance/state.ts';
import { GOVERNANCE_SYNC, GOVERNANCE_GOSSIP } from '../../../../core/governance/gossip.ts';
import { NOTED, STORE } from '../../../../core/schema/kinds.ts';
import type { Seat } from '../../../../core/governance/rules/rules.ts';
import { NEVER_US, SECOND_US } from '../../../../core/kernel/time.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { DecisionGossipCheck } from '../../../../sim/invariants/governance/decision-gossip.ts';
import { CharterRulesCheck } from '../../../../sim/invariants/governance/charter-rules.ts';
import { DocumentPersistenceCheck } from '../../../../sim/invariants/governance/document-persistence.ts';
import { CouncilSeatsCheck } from '../../../../sim/invariants/governance/council-seats.ts';
import { ValidatorLivenessCheck } from '../../../../sim/invariants/governance/validator-liveness.ts';
import { ValidatorSafetyCheck } from '../../../../sim/invariants/governance/validator-safety.ts';
import { BallotCountCheck } from '../../../../sim/invariants/governance/ballot-count.ts';
import type { DecisionReader } from '../../../../sim/people/governance/decision-reader.ts';
import { Voters } from '../../../../sim/people/governance/voters.ts';
import { because } from '../../../../core/wording/reason.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { EffectiveSettingsCheck } from '../../../../sim/invariants/governance/effective-settings.ts';
import { decisionsOf } from '../../../../sim/invariants/governance/decision-logs.ts';
import { ProtocolUpgradeCheck } from '../../../../sim/invariants/governance/protocol-upgrade.ts';
import { DecisionAgreementCheck } from '../../../../sim/invariants/governance/agreement.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { World } from '../../../../sim/world/world.ts';
import { DECISIONS, PROTOCOL } from '../../support/governance-scenario.ts';
import { load } from '../../support/scenario-text.ts';
import { writtenBy } from '../../../../sim/invariants/support/written-records.ts';

/** Returns a world in which France has made a decision, and each node's governance state. */
function setDecided(): { readonly world: World; readonly held: readonly Governance[] } {
  const { world } = simulate(load(DECISIONS));
  return { world, held: world.machines.map((machine) => decisionsOf(machine)!) };
}

/** Returns the first operator's copy of the log. */
function readerOf({ populations }: World): DecisionReader {
  return populations.find((one) => one instanceof Voters)!.list[0]!.read;
}

describe('governance invariants', () => {
  describe('in a shared world', () => {
    let decided: ReturnType<typeof setDecided>;
    before(() => (decided = setDecided()));

    it('rules-followed detects an electorate, rules or dates that do not follow from the chain', () => {
      const { archive } = decided.held[0]!;
      const read = readerOf(decided.world);
      const { chain } = archive;
      const look = (changes: Partial<typeof chain>): string => {
        archive.chain = read.chain = { ...chain, ...changes };
        const invariant = new CharterRulesCheck(new Lineage());
        invariant.onTick(decided.world);
        archive.chain = read.chain = chain;
        return invariant.breaches.map(({ what }) => what.replace(/^[^,]+/, '')).join();
      };
      expect(look({})).to.equal('');
      expect(look({ electorate: chain.electorate.slice(1) })).to.include('has an electorate of 3');
      const tracks = chain.rules.tracks.map((track) => ({ ...track, quorumPpm: 1 }));
      expect(look({ rules: { ...chain.rules, tracks } })).to.include('uses the wrong quorumPpm');
      const effects = chain.effects.map((one) => ({ ...one, fromWallUs: one.fromWallUs + 1 }));
      expect(look({ effects })).to.include('wrong period of validity for the parameter of decision 1');
    });

    it('decision-gossip detects a node that withholds missing documents', () => {
      const { world, held } = decided;
      const { chain, decisions } = held[0]!.archive;
      const invariant = new DecisionGossipCheck(new Lineage());
      const look = (): string | undefined => {
        invariant.onTick(world);
        return invariant.breaches.splice(0)[0]?.what;
      };
      const body = { chain: chain.id, step: 1, sum: '', entries: 1, names: [] };
      const ask = (): void =>
        invariant.onHandled(world, { kind: GOVERNANCE_SYNC, from: 1, to: 0, body } as never);
      ask();
      const documents = decisions.map((decision) => documentOf({ decision }));
      invariant.onSent(world, { kind: GOVERNANCE_GOSSIP, from: 0, to: 1, body: { documents } } as never);
      expect(look()).to.equal(undefined);
      ask();
      expect(look()).to.equal('france/node-1 does not send france/node-2 all missing governance documents');
    });
  });

  it('one-decision detects conflicting decisions at one height, unless too many nodes lost their disks', () => {
    for (const losses of [0, 2]) {
      const { world } = setDecided();
      const invariant = new DecisionAgreementCheck(new Lineage());
      invariant.onTick(world);
      expect(invariant.violated).to.equal(0);
      expect(invariant.checked).to.be.greaterThan(0);
      const { logs } = writtenBy(world.machines[2]!)!;
      const log = logs.get('cluster')!;
      logs.set('cluster', { ...log, chain: { names: [log.chain.names[0]!, 'other'] } });
      for (const machine of world.machines.slice(0, losses)) machine.loseDisk(world.nowUs, 'wipe');
      invariant.onTick(world);
      expect(invariant.violated).to.equal(losses === 0 ? 1 : 0);
    }
  });

  it('one-decision says so if a node replaces its own decision', () => {
    const { world } = setDecided();
    const invariant = new DecisionAgreementCheck(new Lineage());
    invariant.onTick(world);
    const { logs } = writtenBy(world.machines[0]!)!;
    const log = logs.get('cluster')!;
    logs.set('cluster', { ...log, chain: { names: [log.chain.names[0]!, 'other'] } });
    invariant.onTick(world);
    expect(invariant.breaches[0]!.what).to.match(/^\S+ replaces its decision at height 1 of .+ with another/);
  });

  it('ballots-counted detects a wrong count and a ballot that was never cast', () => {
    const { world } = setDecided();
    const { decisions } = writtenBy(world.machines[0]!)!.logs.get('cluster')!;
    const [{ entry, votes }] = decisions;
    const look = (changes: Partial<typeof entry>, isCast: boolean): string[] => {
      decisions[0] = { entry: { ...entry, ...changes }, votes };
      const invariant = new BallotCountCheck(new Lineage());
      const documents = entry.ballots.map((ballot) => ({ ballot }));
      if (isCast) invariant.onSent(world, { body: { documents } } as never);
      invariant.onTick(world);
      return invariant.breaches.map(({ what }) => what.split(': ')[1]!.split(' ')[0]!);
    };
    expect(look({}, true)).to.deep.equal([]);
    expect(look({}, false)).to.deep.equal(['counts']);
    expect(look({ count: { ...entry.count!, yes: 0 } }, true)).to.deep.equal(['counts']);
    expect(look({ ballots: [], count: { ...entry.count!, yes: 0, no: 2 } }, true)).to.include('counts');
    const later = { ...entry.proposal!, wallUs: entry.proposal!.wallUs + 600_000_000 };
    expect(look({ proposal: later }, true)).to.deep.equal(['it']);
  });

  it('ballots-counted detects too few ballot lists and an outcome that contradicts the rules', () => {
    const { world } = setDecided();
    const { decisions } = writtenBy(world.machines[0]!)!.logs.get('cluster')!;
    const [{ entry, votes }] = decisions;
    const look = (changes: Partial<typeof entry>, signed = votes): string[] => {
      decisions[0] = { entry: { ...entry, ...changes }, votes: signed };
      const invariant = new BallotCountCheck(new Lineage());
      invariant.onSent(world, { body: { documents: entry.ballots.map((ballot) => ({ ballot })) } } as never);
      invariant.onTick(world);
      return invariant.breaches.map(({ what }) => what.split(': ')[1]!);
    };
    const last = entry.polls.filter(({ isEarly }) => !isEarly);
    expect(look({ polls: last.slice(0, 2) })).to.include('only 2 of 4 validators have listed their ballots');
    expect(look({}, votes.slice(0, 2))).to.deep.equal(['only 2 of 4 validators agreed on it']);
    expect(look({ count: { ...entry.count!, outcome: 1 } })).to.deep.equal([
      'the outcome is no instead of yes',
    ]);
    const later = last.map((poll, i) => ({ ...poll, wallUs: entry.wallUs + i }));
    const early = entry.polls.filter(({ isEarly }) => isEarly);
    const dated = (after: number): string[] =>
      look({ polls: [...early, ...later], wallUs: entry.wallUs + after });
    expect(dated(Math.ceil(last.length / 2) - 1)).to.deep.equal([]);
    expect(dated(last.length - 1)).to.deep.equal(['its date is not the median date of the ballot lists']);
    expect(look({ ballots: entry.ballots.slice(1) })).to.include(
      '1 of the counted ballots are missing from the entry',
    );
    // The others delegate to the first operator, and one of them also votes directly. A delegate represents
    // at most one other operator.
    const [first, second, ...others] = entry.ballots;
    const to = first!.operator;
    const delegations = [second!, ...others].map(({ operator }) => ({ operator, to, version: 1 }));
    const ballots = [first!, second!];
    const polls = entry.polls.map((poll) => ({ ...poll, ballots, delegations }));
    const all = {
      polls,
      ballots,
      delegations: delegations.map((one) => ({ ...one, chain: '', signature: '' })),
    };
    expect(look({ ...all, count: { ...entry.count!, yes: 3, no: 0, abstained: 0 } })).to.deep.equal([]);
    expect(look({ ...all, count: { ...entry.count!, yes: 4, no: 0, abstained: 0 } })).to.have.length(1);
  });

  it('validator-safety detects unpersisted votes, lock violations and incomplete ballot lists', () => {
    const { world, held } = setDecided();
    const [{ archive, signing }] = held as [Governance];
    const { chain } = archive;
    const [machine] = world.machines;
    const invariant = new ValidatorSafetyCheck(new Lineage());
    const { operator } = chain.electorate.find(({ validator }) => validator === machine!.peer)!;
    const terms = { chain: chain.id, height: chain.height + 1, operator, signature: '' };
    const voteOf = (round: number, isPrecommit: boolean, entry: string): Vote => ({
      ...terms,
      round,
      isPrecommit,
      entry,
    });
    const sign = (one: Partial<GovernanceDocument>): string | undefined => {
      signing.set(1, documentOf(one));
      invariant.onSent(world, { from: machine!.index, n: 1 } as never);
      return invariant.breaches.splice(0)[0]?.what.replace(/^.* france, /, '');
    };
    const vote = (one: Vote, lockRound = one.round): string | undefined => {
      const locked = one.isPrecommit ? { entry: one.entry, round: lockRound } : null;
      held[0]!.consensus = { ...beginHeight(one.height, 0), round: one.round, locked, votes: [one] };
      const key = 'governance/cluster/closing';
      const record = recordOf({ feature: { feature: 'governance', document: JSON.stringify(one) } });
      const body = { writes: [{ key, record }] };
      invariant.onSent(world, { kind: STORE, from: machine!.index, body } as never);
      machine!.disk.records.set(key, record);
      return sign({ vote: one });
    };
    expect(sign({ vote: voteOf(0, false, 'a') })).to.equal('signs a vote that is not on its disk');
    expect(vote(voteOf(0, false, 'a'))).to.equal(undefined);
    expect(vote(voteOf(0, false, 'b'))).to.equal('votes for two entries at once');
    expect(vote(voteOf(0, true, 'a'))).to.equal('precommits an entry without a quorum of prevotes');
    chain.electorate.forEach((seat, i) =>
      archive.open.set(
        String(i),
        documentOf({ vote: { ...voteOf(1, false, 'a'), operator: seat.operator } }),
      ),
    );
    expect(vote(voteOf(1, true, 'a'), 0)).to.equal(
      'signs a precommit that would not bind it after a restart',
    );
    expect(vote(voteOf(1, true, 'a'))).to.equal(undefined);
    expect(vote(voteOf(2, false, 'a'))).to.equal(undefined);
    expect(vote(voteOf(3, false, 'c'))).to.equal('votes for an entry other than the one that it has locked');
    machine!.bootCount++;
    expect(vote(voteOf(4, false, 'a'))).to.equal(
      'votes for an entry while it may have forgotten its earlier votes',
    );
    const answers = chain.electorate.map((seat) => ({
      position: { ...seat, chain: chain.id, isQuestion: false, heard: [{ boot: machine!.bootCount }] },
    }));
    invariant.onHandled(world, { to: machine!.index, body: { documents: answers } } as never);
    expect(vote(voteOf(3, false, 'a'))).to.equal(
      'votes for an entry in a round that it had reached before it restarted',
    );
    expect(vote(voteOf(5, false, 'a'))).to.equal(undefined);

    invariant.onTick(world);
    const [{ entry }] = archive.decisions;
    const { proposal, ballots, polls } = entry;
    const poll = polls.find(({ isEarly }) => !isEarly);
    archive.open.set(poll!.proposal, documentOf({ proposal }));
    ballots.forEach((ballot, i) => archive.open.set(`ballot ${i}`, documentOf({ ballot })));
    const list = { ...poll!, isEarly: false, ballots: [], delegations: [] };
    expect(sign({ poll: list })).to.equal(`lists 0 ballots but has ${ballots.length}`);
    const whole = { ...list, ballots: ballots.map(({ operator: by, choice }) => ({ operator: by, choice })) };
    expect(sign({ poll: { ...whole, wallUs: proposal!.wallUs } })).to.equal(
      'lists ballots before voting has closed',
    );
    expect(sign({ poll: whole })).to.equal('closes a vote that it has only just learned of');
    expect(sign({ poll: { ...whole, isEarly: true } })).to.equal('dates a list differently from its clock');
  });

  it('validator-liveness detects a validator that does not vote on a pending count or appointment', () => {
    const { world, held } = setDecided();
    const [{ archive }] = held as [Governance];
    const [{ entry }] = archive.decisions;
    const { ballots, polls } = entry;
    const [{ operator, validator }] = archive.chain.electorate as [Seat];
    const look = (documents: readonly Partial<GovernanceDocument>[]): string[] => {
      archive.open.clear();
      documents.forEach((one, i) => archive.open.set(String(i), documentOf(one)));
      const invariant = new ValidatorLivenessCheck(new Lineage());
      for (let second = 0; second < 8; second++) {
        world.nowUs += SECOND_US;
        invariant.onTick(world);
      }
      return [...new Set(invariant.breaches.map(({ what }) => what.replace(/^.* does not /, '')))];
    };
    const proposal = { ...entry.proposal!, wallUs: entry.proposal!.wallUs - SECOND_US };
    const listed = polls.map((poll) => ({ poll: { ...poll, proposal: '0' } }));
    const cast = ballots.map((ballot) => ({ ballot: { ...ballot, proposal: '0' } }));
    const { chain, height } = entry;
    const vote = { chain, height: height + 1, round: 0, isPrecommit: false, entry: '', signature: '' };
    const votes = archive.chain.electorate.map((seat) => ({ vote: { ...vote, operator: seat.operator } }));
    expect(look([{ proposal }, ...cast, ...listed])).to.deep.equal(['vote on the count of “proposal-1”']);
    expect(look([{ proposal }, ...cast, ...listed, ...votes])).to.deep.equal([]);
    expect(look([{ proposal }, ...cast.slice(1), ...listed])).to.deep.equal([]);
    const appointment = { chain, operator, validator, boot: 1, version: 1, signature: '' };
    expect(look([{ appointment }])).to.deep.equal(['vote on a validator appointment']);
    // A removed validator must not vote.
    world.settlements.knowsOfRemoval = (machine) => machine === world.machines[0];
    expect(look([{ appointment }])).to.deep.equal([]);
  });

  it('documents-kept detects a node that loses a ballot that it received or held', () => {
    const { world, held } = setDecided();
    const [{ archive }] = held as [Governance];
    const { proposal, ballots } = archive.decisions[0]!.entry;
    const [ballot] = ballots;
    archive.open.set(ballot!.proposal, documentOf({ proposal }));
    const invariant = new DocumentPersistenceCheck(new Lineage());
    const tell = (): void => {
      const body = { documents: [documentOf({ ballot })] };
      invariant.onHandled(world, { from: 1, to: 0, body } as never);
    };
    const look = (): string[] => {
      invariant.onTick(world);
      return invariant.breaches
        .splice(0)
        .map(({ what }) => what.replace(/^.*node-1 (received|had) .*$/, '$1'));
    };
    expect(look()).to.deep.equal([]);
    tell();
    expect(look()).to.deep.equal(['received']);
    archive.open.set('ballot', documentOf({ ballot }));
    tell();
    expect(look()).to.deep.equal([]);
    archive.open.delete('ballot');
    expect(look()).to.deep.equal(['had']);
  });

  it('documents-kept accepts a dropped ballot only if a fork has just rolled back the count of its proposal', () => {
    const { world, held } = setDecided();
    const { open, decisions } = held[0]!.archive;
    const { entry, votes } = decisions[0]!;
    const proposal = documentOf({ proposal: entry.proposal });
    open.set(nameOfDocument(world.machines[0]!.node.pure, proposal), proposal);
    const isMissedAfter = (rolledBack: typeof entry): boolean => {
      const invariant = new DocumentPersistenceCheck(new Lineage());
      open.set('ballot', documentOf({ ballot: entry.ballots[0] }));
      invariant.onTick(world);
      open.delete('ballot');
      open.set('rival', documentOf({ decision: { entry: rolledBack, votes } }));
      invariant.onTick(world);
      return invariant.breaches.length > 0;
    };
    expect(isMissedAfter(entry)).to.equal(false);
    expect(isMissedAfter(entry), 'during a fork that was known before').to.equal(true);
    open.delete('rival');
    expect(isMissedAfter({ ...entry, proposal: { ...entry.proposal!, signature: 'another' } })).to.equal(
      true,
    );
  });

  it('documents-kept detects a delegation that is dropped in favour of older versions', () => {
    const { world, held } = setDecided();
    const { chain, open } = held[0]!.archive;
    const { operator } = chain.electorate[0]!;
    const delegationOf = (version: number, signature: string) =>
      documentOf({ delegation: { chain: chain.id, operator, version, signature } as never });
    const invariant = new DocumentPersistenceCheck(new Lineage());
    invariant.onTick(world);
    const isMissedBeside = (...versions: number[]): boolean => {
      versions.forEach((version, i) => open.set(`delegation ${i}`, delegationOf(version, `kept ${i}`)));
      invariant.onHandled(world, { from: 1, to: 0, body: { documents: [delegationOf(3, 'told')] } } as never);
      invariant.onTick(world);
      return invariant.breaches.splice(0).length > 0;
    };
    expect(isMissedBeside(1, 2)).to.equal(true);
    expect(isMissedBeside(3, 3)).to.equal(false);
    expect(isMissedBeside(4, 4)).to.equal(false);
  });

  it('seats-filled detects an unfilled seat and an unelected candidate with enough first preferences', () => {
    const { world, held } = setDecided();
    Object.assign(world.scopes[0]!, { name: 'region eu' });
    const { archive } = held[0]!;
    const [{ entry, votes }] = archive.decisions;
    const operators = archive.chain.electorate.map(({ operator }) => operator);
    const changes = operators.map((subject) => ({
      what: 12,
      name: '',
      value: null,
      subject,
      validator: subject,
    }));
    // Each operator ranks itself first, except the last, which prefers operator 0.
    const ballots = operators.map((operator, i) => ({
      proposal: '',
      operator,
      signature: '',
      choice: i === 3 ? [0, 3] : [i],
    }));
    writtenBy(world.machines[0]!)!.logs.get('cluster')!.decisions[0] = {
      votes,
      entry: { ...entry, proposal: { ...entry.proposal!, changes }, ballots, polls: [] },
    };
    let fromWallUs = archive.chain.wallUs;
    const look = (...elected: number[]): string[] => {
      const effects = elected.map((place, i) => ({
        decision: '',
        height: 1,
        fromWallUs,
        untilWallUs: NEVER_US,
        votesFromWallUs: 0,
        change: { ...changes[place]!, what: 13, name: `eu.${i + 1}@1` },
      }));
      readerOf(world).chain = { ...archive.chain, effects };
      const invariant = new CouncilSeatsCheck(new Lineage());
      invariant.onTick(world);
      return invariant.breaches.map(({ what }) => what.replace('region eu ', ''));
    };
    expect(look(0, 1, 2)).to.deep.equal([]);
    expect(look(0, 1)).to.include('fills only 2 seats although 2 more candidates stand');
    expect(look(3, 1, 2)).to.deep.equal(['seats other candidates than its ballots elect']);
    fromWallUs--;
    expect(look(0, 1, 2)).to.deep.equal(['fills a seat with the wrong term']);
  });

  it('decisions-act detects a node that reports no change or another value than the decided one', () => {
    const { world } = setDecided();
    const [{ name, value }] = world.writtenDecisions.effectsOf(world.machines[0]!, world.scopes[0]);
    const look = (reported: number | null): string[] => {
      const invariant = new EffectiveSettingsCheck(new Lineage());
      const why = because('setting-changed', because('instead-of', `${reported}`, '0'), '');
      for (const { peer } of reported === null ? [] : world.machines)
        invariant.onNoted(world, envelopeOf(NOTED, peer, -1, { model: name, why }));
      invariant.onTick(world);
      world.nowUs += 3_000_000;
      invariant.onTick(world);
      return invariant.breaches.map(({ what }) => what);
    };
    expect(look(value)).to.deep.equal([]);
    expect(look(9)[0]).to.include(`reports ${name} = 9, but ${value} is in force`);
    expect(look(null)[0]).to.include(`but ${value} is in force`);
  });

  it('protocol-agreed detects a capability that is enabled too early or not at all', () => {
    const { world } = simulate(load(PROTOCOL));
    const invariant = new ProtocolUpgradeCheck(new Lineage());
    const look = (): string[] => {
      invariant.onTick(world);
      world.nowUs += 5_000_000;
      invariant.onTick(world);
      return [...new Set(invariant.breaches.map(({ what }) => what))];
    };
    expect([look(), invariant.checked]).to.deep.equal([[], 9]);
    const { node } = world.machines[1]!;
    node.config = { ...node.config, decided: { ...node.config.decided!, capabilities: [] } };
    expect(look()).to.deep.equal(['france/node-2 has not enabled overflow']);
    const council = world.scopes.find(({ name }) => name === 'council')!;
    const { archive } = decisionsOf(world.machines[0]!, council)!;
    const { decisions, chain } = archive;
    // Give all entries the same date, which leaves no time for objections.
    archive.decisions = decisions.map((one) => ({ ...one, entry: { ...one.entry, wallUs: 0 } }));
    archive.chain = { ...chain, head: 'at once' };
    expect(look().join()).to.include('counted as ready for overflow while objections are still possible');
    archive.decisions = decisions;
    // Remove the decision about the second implementation.
    const isOther = ({ entry }: Decision): boolean => entry.proposal?.title !== 'second';
    archive.decisions = archive.decisions.filter(isOther);
    archive.chain = { ...archive.chain, head: 'other' };
    expect(look()).to.include('france/node-1 has wrongly enabled overflow');
  });
});
