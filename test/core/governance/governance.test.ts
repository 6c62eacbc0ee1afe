import { expect } from 'chai';
import { tariffAt } from '../../../core/economy/ledger/accounts.ts';
import { openDocumentsOf } from '../../../core/governance/log/archive.ts';
import type { Change, ChangeName } from '../../../core/governance/documents/changes.ts';
import { PASSED, REJECTED, type Decision } from '../../../core/governance/documents/documents.ts';
import { makeRoster } from '../../../core/governance/log/entries.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import { admissionHash, admit } from '../../../core/trust/admission.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { ANSWER, NOTE_SETTING, type Noted } from '../../../core/schema/kinds.ts';
import { NOT_READY } from '../../../core/schema/outcomes.ts';
import { explain } from '../../../core/wording/reason.ts';
import { outlivesBackup } from '../../../core/schema/disk-records.ts';
import { SECOND_US } from '../../support/rig.ts';
import { tariffOf } from '../economy/fixtures.ts';
import { Treasury } from '../economy/treasury.ts';
import { Assembly, change, QUICK } from './assembly.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';

/** Returns a conflicting first entry, precommitted by `count` validators in `round`. */
function makeRival(
  assembly: Assembly,
  count: number,
  round: number,
  first = assembly.stateOf('n1').archive.chain,
): Decision {
  const { rig } = assembly;
  const { cast } = rig;
  const operator = assembly.operator(count);
  const appointment = { chain: first.id, operator, validator: rig.peer(`n${count}`), boot: 1, version: 1 };
  const signature = assembly.sign(operator, nameOf(cast, 'appointment', appointment));
  const entry = makeRoster(first, [{ ...appointment, signature }])!;
  const votes = Array.from({ length: count }, (_, i) => {
    const terms = {
      chain: first.id,
      height: 1,
      round,
      operator: assembly.operator(i + 1),
      isPrecommit: true,
    };
    const vote = { ...terms, entry: nameOf(cast, 'entry', entry) };
    return { ...vote, signature: assembly.sign(rig.peer(`n${i + 1}`), nameOf(cast, 'vote', vote)) };
  });
  return { entry, votes };
}

/** Submits a resolution in the stored form, which all operators must sign, for one of two conflicting first entries. */
function choose(assembly: Assembly, operator: number, entry: string): string {
  const terms = { chain: assembly.stateOf('n1').archive.chain.id, height: 1, entry, operator, choice: null };
  const name = nameOf(assembly.rig.cast, 'resolution', terms);
  return assembly.bring({ resolution: { ...terms, signature: assembly.sign(operator, name) } });
}

describe('governance of a cluster', () => {
  const retries = (assembly: Assembly): number[] =>
    assembly.nodes.map((name) => assembly.rig.node(name).config.parameters.retries);

  it('R8.2-3: a parameter that operators decide on is in force at all nodes', () => {
    const assembly = new Assembly(3).found();
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2]) expect(assembly.vote(by, proposal, true)).to.equal('');
    assembly.advance(50);
    expect(retries(assembly)).to.deep.equal([2, 2, 2]);
    assembly.advance(30);
    expect(assembly.heights()).to.deep.equal([1, 1, 1]);
    expect(assembly.stateOf('n2').archive.chain.outcomes.get(proposal)).to.equal(PASSED);
    expect(retries(assembly)).to.deep.equal([5, 5, 5]);
  });

  for (const operators of [1, 2, 4, 7])
    it(`R8.2-5: all nodes reach the same decision with ${operators} operators`, () => {
      const assembly = new Assembly(operators).found();
      const changes = [change('parameter', { name: 'retries', value: 5 })];
      const first = assembly.propose(1, 'policy', changes);
      // Let the proposal reach the other nodes.
      assembly.advance(1);
      for (let by = 1; by <= operators; by++) assembly.vote(by, first, by <= (operators + 2) / 2, `n${by}`);
      assembly.advance(80);
      expect(retries(assembly)).to.deep.equal(assembly.nodes.map(() => 5));
      const heads = assembly.nodes.map((name) => assembly.stateOf(name).archive.chain.head);
      expect(new Set(heads).size).to.equal(1);
      expect(assembly.stateOf('n1').archive.open.size, 'counted documents are deleted').to.equal(0);
    });

  it('R8.2-2: every node drops a proposal that another decision has made impossible', () => {
    const assembly = new Assembly(4).found();
    const remove = [change('remove-operator', { subject: assembly.operator(4) })];
    const first = assembly.propose(1, 'membership', remove);
    assembly.advance(30);
    const second = assembly.propose(2, 'membership', remove);
    for (const by of [1, 2, 3]) assembly.vote(by, first, true);
    assembly.advance(50);
    for (const name of assembly.nodes) {
      const { chain, open } = assembly.stateOf(name).archive;
      expect([chain.outcomes.get(first), open.has(second)]).to.deep.equal([PASSED, false]);
    }
  });

  it('R8.2-3: operators admit a new operator, who then votes to remove another', () => {
    const assembly = new Assembly(3, [
      { name: 'n4', cluster: 'home', region: 'eu/fr', types: ['compute'], operators: 3 },
    ]).found();
    const { rig } = assembly;
    const fourth = rig.peer('operator 4 of home');
    const validator = { validator: rig.peer('n4'), value: rig.station('n4').bootCount };
    const admission = assembly.propose(1, 'membership', [
      change('admit-operator', { subject: fourth, ...validator }),
    ]);
    for (const by of [1, 2]) assembly.vote(by, admission, true);
    assembly.advance(80);
    expect(rig.node('n2').config.genesis.operators).to.include(fourth);
    const removal = assembly.propose(1, 'membership', [
      change('remove-operator', { subject: assembly.operator(1) }),
    ]);
    for (const by of [2, 3, 4]) expect(assembly.vote(by, removal, true)).to.equal('');
    assembly.advance(80);
    const { operators } = rig.node('n4').config.genesis;
    expect(operators).to.deep.equal([assembly.operator(2), assembly.operator(3), fourth]);
  });

  it('R8.2-3: a removed operator’s earlier signatures stay valid, later ones do not, and nodes need their own removal', () => {
    const assembly = new Assembly(3).found();
    const { rig } = assembly;
    const decide = (...changes: Change[]): void => {
      const proposal = assembly.propose(1, 'membership', changes);
      for (const by of [1, 2, 3]) assembly.vote(by, proposal, true);
      assembly.advance(80);
    };
    const knows = (): number => rig.node('n1').membership!.table.liveCount;
    decide(change('remove-operator', { subject: assembly.operator(3) }), change('threshold', { value: 2 }));
    assembly.advance(60);
    expect(knows()).to.equal(3);
    const { pure, config, self } = rig.node('n2');
    const terms = (fromWallUs: number) => ({
      genesis: genesisHash(pure, config.genesis),
      subject: self,
      fromWallUs,
      untilWallUs: 2 ** 52,
    });
    const isGood = (fromWallUs: number, ...signers: number[]): boolean => {
      const hash = admissionHash(pure, terms(fromWallUs));
      const signatures = signers.map((by) => {
        const operator = assembly.operator(by);
        return { operator, signature: assembly.sign(operator, hash) };
      });
      const now = { monoUs: rig.nowUs, wallUs: assembly.wallUs };
      return admit(pure, config.genesis, { ...terms(fromWallUs), signatures }, self, now) === null;
    };
    expect([isGood(assembly.wallUs, 1, 3), isGood(assembly.wallUs, 1, 2)]).to.deep.equal([false, true]);
    expect([isGood(0, 1, 2), isGood(0, 1, 2, 3)]).to.deep.equal([false, true]);
    decide(change('node', { subject: rig.peer('n3'), value: 0 }));
    assembly.advance(60);
    expect(knows()).to.equal(2);
  });

  it('R8.2-3: a node that learns of its own removal first still spreads the decision', () => {
    const assembly = new Assembly(1, [
      { name: 'n2', cluster: 'home', region: 'eu/fr', types: ['compute'], operators: 1 },
    ]).found();
    const { rig } = assembly;
    const changes = [change('node', { subject: rig.peer('n1'), value: 0 })];
    assembly.vote(1, assembly.propose(1, 'membership', changes), true);
    assembly.advance(80);
    expect(rig.node('n1').membership).to.equal(null);
    expect(rig.node('n2').membership!.table.liveCount).to.equal(1);
    expect(assembly.stateOf('n2').archive.chain.height).to.equal(1);
  });

  it('R8.2-3: a node that knows of its own removal stays outside the cluster after a restart', () => {
    const assembly = new Assembly(1, [
      { name: 'n2', cluster: 'home', region: 'eu/fr', types: ['compute'], operators: 1 },
    ]).found();
    const { rig } = assembly;
    const changes = [change('node', { subject: rig.peer('n1'), value: 0 })];
    assembly.vote(1, assembly.propose(1, 'membership', changes), true);
    assembly.advance(80);
    rig.crash('n1');
    rig.boot('n1');
    assembly.advance(5);
    expect(rig.node('n1').membership).to.equal(null);
  });

  it('R3-9: a removed gateway lets its users try another one', () => {
    const assembly = new Assembly(1, [
      { name: 'n2', cluster: 'home', region: 'eu/fr', types: ['gateway'], operators: 1 },
    ]).found();
    const { rig } = assembly;
    const changes = [change('node', { subject: rig.peer('n1'), value: 0 })];
    assembly.vote(1, assembly.propose(1, 'membership', changes), true);
    assembly.advance(80);
    rig.ask('ann', 'n1', 1);
    assembly.advance(1);
    expect(rig.outcomes('ann', 1)[0].body).to.include({ code: NOT_READY });
  });

  it('R8.2-3: a signed tariff takes effect only after a vote', () => {
    const assembly = new Assembly(3).found();
    const { rig } = assembly;
    const treasury = new Treasury(rig);
    const tariff = treasury.sign({ tariff: tariffOf({ fromWallUs: assembly.wallUs }) }, 1, 2, 3);
    expect(treasury.bring([tariff])).to.deep.equal(['']);
    const costs = (): boolean[] =>
      assembly.nodes.map((name) => tariffAt(rig.node(name), assembly.wallUs) !== null);
    const name = nameOfDocument(rig.cast, tariff);
    const proposal = assembly.propose(1, 'policy', [change('tariff', { name, value: 1 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(50);
    expect(costs()).to.deep.equal([false, false, false]);
    assembly.advance(30);
    expect(costs()).to.deep.equal([true, true, true]);
  });

  it('R8.2-6: a decision survives crashes and reaches nodes that were offline', () => {
    const assembly = new Assembly(3).found();
    const { rig } = assembly;
    rig.crash('n3');
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(80);
    expect(assembly.heights().slice(0, 2)).to.deep.equal([1, 1]);
    for (const name of ['n1', 'n2']) rig.crash(name);
    for (const name of assembly.nodes) rig.boot(name);
    rig.pump();
    expect(retries(assembly).slice(0, 2)).to.deep.equal([5, 5]);
    assembly.advance(60);
    expect(retries(assembly)).to.deep.equal([5, 5, 5]);
  });

  it('a validator restored from backup waits for its peers, even after further restarts', () => {
    const assembly = new Assembly(3).found();
    const { rig } = assembly;
    assembly.advance(5);
    const { disk } = rig.station('n1');
    const backup = [...disk].filter(([, record]) => outlivesBackup(record));
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(80);
    for (const name of ['n1', 'n2', 'n3']) rig.crash(name);
    disk.clear();
    for (const [key, record] of backup) disk.set(key, record);
    for (let start = 1; start <= 3; start++) {
      rig.boot('n1');
      rig.pump();
      expect(assembly.stateOf('n1').consensus!.isWhole, `start ${start}`).to.equal(false);
      rig.crash('n1');
      // Simulate a crash before the recovery state was written.
      if (start === 2) for (const [key, record] of backup) disk.set(key, record);
    }
  });

  /** Decides two proposals and stops all nodes. */
  function stopAfterTwoDecisions(values: number[]) {
    const assembly = new Assembly(3).found();
    for (const value of values) {
      const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value })]);
      for (const by of [1, 2]) assembly.vote(by, proposal, true);
      assembly.advance(80);
    }
    for (const name of ['n1', 'n2', 'n3']) assembly.rig.crash(name);
    return { assembly, disk: assembly.rig.station('n1').disk };
  }

  it('a validator with a gap in its stored log waits for its peers before it votes again', () => {
    const { assembly, disk } = stopAfterTwoDecisions([4, 5]);
    expect(disk.delete('governance/cluster/decision/000001')).to.equal(true);
    assembly.rig.boot('n1');
    assembly.rig.pump();
    expect(assembly.stateOf('n1').consensus!.isWhole).to.equal(false);
    for (const name of ['n2', 'n3']) assembly.rig.boot(name);
    assembly.advance(80);
    expect(assembly.heights()).to.deep.equal([2, 2, 2]);
  });

  it('a node that crashed between a decision and its cleanup drops the ballots when it restarts', () => {
    const assembly = new Assembly(3).found();
    const { rig } = assembly;
    const ballots = () => openDocumentsOf(assembly.stateOf('n1').archive, 'ballot');
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    expect(ballots()).to.have.length(2);
    const { disk } = rig.station('n1');
    const beforeDecision = [...disk];
    assembly.advance(80);
    for (const name of assembly.nodes) rig.crash(name);
    const deleted = beforeDecision.filter(([key]) => !disk.has(key));
    expect(deleted).not.to.have.length(0);
    for (const [key, record] of deleted) disk.set(key, record);
    rig.boot('n1');
    rig.pump();
    expect(assembly.stateOf('n1').archive.chain.height).to.equal(1);
    expect(ballots()).to.deep.equal([]);
  });

  it('a restarted node ignores a stored decision from another branch', () => {
    const { assembly, disk } = stopAfterTwoDecisions([4, 5]);
    const key = 'governance/cluster/decision/000002';
    disk.set(key, stopAfterTwoDecisions([3, 5]).disk.get(key)!);
    assembly.rig.boot('n1');
    assembly.rig.pump();
    expect(assembly.stateOf('n1').archive.chain.height).to.equal(1);
  });

  it('R8.2-1: a backdated proposal stays open for the full voting period', () => {
    const assembly = new Assembly(3).found();
    const changes = [change('parameter', { name: 'retries', value: 5 })];
    const proposal = assembly.propose(1, 'policy', changes, { wallUs: assembly.wallUs - 3_600 * SECOND_US });
    assembly.vote(1, proposal, true);
    assembly.advance(25);
    for (const by of [2, 3]) expect(assembly.vote(by, proposal, false)).to.equal('');
    assembly.advance(60);
    expect(assembly.stateOf('n2').archive.chain.outcomes.get(proposal)).to.equal(REJECTED);
  });

  it('R8.2-5: a removed operator’s open proposal does not block later decisions', () => {
    const assembly = new Assembly(4).found();
    const removal = assembly.propose(1, 'membership', [
      change('remove-operator', { subject: assembly.operator(4) }),
    ]);
    const retry = (value: number): [Change] => [change('parameter', { name: 'retries', value })];
    assembly.advance(30);
    assembly.propose(4, 'policy', retry(9));
    assembly.advance(1);
    const next = assembly.propose(2, 'policy', retry(5));
    for (const by of [1, 2, 3]) for (const about of [removal, next]) assembly.vote(by, about, true);
    assembly.advance(120);
    expect(retries(assembly)).to.deep.equal([5, 5, 5, 5]);
  });

  it('R8.2-7: an emergency change expires unless it is confirmed', () => {
    const tracks = QUICK.map((track) =>
      track.name === 'emergency' ? { ...track, lastsUs: 200 * SECOND_US } : track,
    );
    for (const isConfirmed of [false, true]) {
      const assembly = new Assembly(3, [], tracks).found();
      const decide = (track: string, made: Change): void => {
        const proposal = assembly.propose(1, track, [made]);
        for (const by of [1, 2, 3]) assembly.vote(by, proposal, true);
        assembly.advance(80);
      };
      decide('emergency', change('parameter', { name: 'retries', value: 5 }));
      expect(retries(assembly)).to.deep.equal([5, 5, 5]);
      const { head } = assembly.stateOf('n1').archive.chain;
      if (isConfirmed) decide('policy', change('confirm', { name: head }));
      assembly.advance(200);
      expect(retries(assembly)[0]).to.equal(isConfirmed ? 5 : 2);
    }
  });

  it('R8.2-1: a track’s rules can be changed only by a proposal on that track', () => {
    const assembly = new Assembly(3).found();
    const lower = [change('track', { name: 'membership.passPpm', value: 100_000 })];
    expect(() => assembly.propose(1, 'policy', lower)).to.throw(
      'only a proposal on the track membership can',
    );
    const unfair = [change('track', { name: 'policy.passPpm', value: 1_000_000 })];
    expect(() => assembly.propose(1, 'policy', unfair)).to.throw('one more yes vote could');
    const longer = assembly.propose(1, 'policy', [
      change('track', { name: 'policy.quorumPpm', value: 600_000 }),
    ]);
    for (const by of [1, 2]) assembly.vote(by, longer, true);
    assembly.advance(80);
    const { tracks } = assembly.stateOf('n3').archive.chain.rules;
    expect(tracks.find(({ name }) => name === 'policy')!.quorumPpm).to.equal(600_000);
  });

  it('R8.2-5: a fork suspends both entries until all operators choose one, and outsiders cannot choose', () => {
    const assembly = new Assembly(3).found();
    const rival = makeRival(assembly, 3, 50);
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(80);
    const held = assembly.stateOf('n1').archive.chain.head;
    expect(choose(assembly, assembly.rig.peer('mallory'), held)).to.contain('not authorised');
    expect(choose(assembly, assembly.operator(1), held)).to.equal('');
    expect(assembly.bring({ decision: rival })).to.equal('');
    assembly.advance(20);
    expect([assembly.heights(), retries(assembly)]).to.deep.equal([
      [0, 0, 0],
      [2, 2, 2],
    ]);
    for (const by of [2, 3]) choose(assembly, assembly.operator(by), held);
    assembly.advance(20);
    expect([assembly.heights(), retries(assembly)]).to.deep.equal([
      [1, 1, 1],
      [5, 5, 5],
    ]);
    expect(assembly.bring({ decision: rival })).to.equal('operators have chosen another');
  });

  it('R8.2-5: a node reports a fork as the reason why a setting has ended', () => {
    const assembly = new Assembly(3).found();
    const rival = makeRival(assembly, 3, 50);
    for (const [track, made] of [
      ['policy', change('parameter', { name: 'retries', value: 5 })],
      ['membership', change('audits', { value: 1 })],
    ] as const) {
      const proposal = assembly.propose(1, track, [made]);
      for (const by of [1, 2, 3]) assembly.vote(by, proposal, true);
      assembly.advance(200);
    }
    assembly.bring({ decision: rival });
    assembly.advance(20);
    const notes = assembly.rig.notes.map(({ body }) => body as Noted);
    const reports = notes.filter(({ note }) => note === NOTE_SETTING).slice(-2);
    expect(reports.map(({ model, why }) => `${model}: ${explain(why)}`)).to.deep.equal([
      'retries: 2 instead of 5, because a fork rolled back the previous decision',
      'audits: suspended, because a fork rolled back the previous decision',
    ]);
  });

  it('R8.2-5: validators decide again after operators discard the branch on which they were locked', () => {
    const assembly = new Assembly(3).found();
    const rival = makeRival(assembly, 3, 50);
    const pass = (value: number): void => {
      const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value })]);
      for (const by of [1, 2]) assembly.vote(by, proposal, true);
      assembly.advance(120);
    };
    for (const value of [4, 5]) pass(value);
    assembly.bring({ decision: rival });
    assembly.advance(20);
    for (const by of [1, 2, 3])
      choose(assembly, assembly.operator(by), nameOf(assembly.rig.cast, 'entry', rival.entry));
    assembly.advance(20);
    expect(assembly.heights()).to.deep.equal([1, 1, 1]);
    pass(3);
    expect(retries(assembly)).to.deep.equal([3, 3, 3]);
  });

  it('R8.2-5: comments survive a fork, even on a node that restarts during it', () => {
    const assembly = new Assembly(3).found();
    const rival = makeRival(assembly, 3, 50);
    for (const value of [4, 5]) {
      const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value })]);
      assembly.comment(2, proposal, `Why ${value}?`);
      for (const by of [1, 2]) assembly.vote(by, proposal, true);
      assembly.advance(80);
    }
    const commentsAt = (node: string) =>
      openDocumentsOf(assembly.stateOf(node).archive, 'comment').map(({ text }) => text);
    const [, held] = assembly.stateOf('n1').archive.chain.names;
    assembly.bring({ decision: rival });
    assembly.advance(20);
    assembly.rig.crash('n3');
    assembly.rig.boot('n3');
    assembly.rig.pump();
    expect(commentsAt('n3')).to.have.members(['Why 4?', 'Why 5?']);
    for (const by of [1, 2, 3]) choose(assembly, assembly.operator(by), held);
    assembly.advance(20);
    expect(assembly.heights()).to.deep.equal([2, 2, 2]);
    expect(commentsAt('n1')).to.have.members(['Why 4?', 'Why 5?']);
  });

  it('R8.2-5: a proposal that depends on a forked entry is dropped without a restart', () => {
    const assembly = new Assembly(3).found();
    const rival = makeRival(assembly, 3, 50);
    const urgent = assembly.propose(1, 'emergency', [change('parameter', { name: 'retries', value: 5 })]);
    for (const by of [1, 2, 3]) assembly.vote(by, urgent, true);
    assembly.advance(80);
    const { archive } = assembly.stateOf('n1');
    const confirming = assembly.propose(1, 'policy', [change('confirm', { name: archive.chain.head })]);
    expect(archive.open.has(confirming)).to.equal(true);
    assembly.bring({ decision: rival });
    expect([archive.chain.height, archive.open.has(confirming)]).to.deep.equal([0, false]);
  });

  it('R8.2-5: a sole operator can resolve a fork in which its node signed both entries', () => {
    const assembly = new Assembly(1).found();
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
    const first = assembly.stateOf('n1').archive.chain;
    assembly.vote(1, proposal, true);
    assembly.advance(80);
    const { decisions, chain } = assembly.stateOf('n1').archive;
    expect(decisions).to.have.length(1);
    const rival = makeRival(assembly, 1, decisions[0]!.votes[0]!.round, first);
    expect(assembly.bring({ decision: rival })).to.equal('');
    assembly.advance(20);
    expect(assembly.heights()).to.deep.equal([0]);
    choose(assembly, assembly.operator(1), chain.head);
    assembly.advance(20);
    expect([assembly.heights(), retries(assembly)]).to.deep.equal([[1], [5]]);
  });

  describe('with another cluster', () => {
    const abroad = { cluster: 'abroad', region: 'americas/br' };
    const types = ['gateway', 'index', 'bridge'];
    let assembly: Assembly;
    let n = 0;
    beforeEach(() => {
      const specs = [
        { ...abroad, name: 'far', types, exports: ['*'], peered: ['n1'] },
        { ...abroad, name: 'far-compute', types: ['compute'], models: ['a'] },
        { cluster: 'home', region: 'eu/fr', name: 'compute', types: ['compute'], models: ['b'] },
      ];
      assembly = new Assembly(1, specs, QUICK, { types, exports: ['*'], peered: ['far'] }).found();
    });

    function decide(what: ChangeName, name: string, value: number): void {
      assembly.vote(1, assembly.propose(1, 'policy', [change(what, { name, value })]), true);
      assembly.advance(80);
    }

    function isAnswered(model: string, gateway: string): boolean {
      const { rig } = assembly;
      rig.ask('ann', gateway, ++n, { model });
      rig.pump();
      rig.advance(31 * SECOND_US);
      return rig.outcomes('ann', n)[0]!.kind === ANSWER;
    }

    it('R8.2-3: a vote suspends a peering, and another restores it', () => {
      expect([isAnswered('a', 'n1'), isAnswered('b', 'far')]).to.deep.equal([true, true]);
      decide('peering', 'abroad', 0);
      expect([isAnswered('a', 'n1'), isAnswered('b', 'far')]).to.deep.equal([false, false]);
      decide('peering', 'abroad', 1);
      expect([isAnswered('a', 'n1'), isAnswered('b', 'far')]).to.deep.equal([true, true]);
    });

    it('R8.2-3: a vote stops the export of a model', () => {
      decide('export', 'b', 0);
      expect([isAnswered('a', 'n1'), isAnswered('b', 'far')]).to.deep.equal([true, false]);
    });
  });
});
