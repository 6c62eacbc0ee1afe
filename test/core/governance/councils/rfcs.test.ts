import { expect } from 'chai';
import type { Chain } from '../../../../core/governance/log/chain.ts';
import type { Change } from '../../../../core/governance/documents/changes.ts';
import { CLUSTER, PASSED, type Proposal } from '../../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import {
  countDeclaration,
  declare,
  enact,
  signOff,
  type Rfc,
} from '../../../../core/governance/councils/rfcs.ts';
import { keyOf, type Effect } from '../../../../core/governance/rules/rules.ts';
import { COUNCIL_TRACKS } from '../../../../core/governance/documents/tracks.ts';
import { NEVER_US } from '../../../../core/kernel/time.ts';
import { TestPeers } from '../../../support/test-peers.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { change } from '../assembly.ts';
import { Federation } from '../federation.ts';

const REGIONS = ['eu', 'americas', 'asia'];
const SCOPE = `council ${REGIONS.join(' ')}`;
const CLUSTERS = ['france', 'brazil', 'japan'];
/** Tracks whose ballots and final comment periods last one minute. */
const QUICK_COUNCIL = COUNCIL_TRACKS.map((track) => ({
  ...track,
  discussionUs: 0,
  ballotUs: 60 * SECOND_US,
  swingUs: 0,
  timelockUs: track.name === 'protocol' ? 60 * SECOND_US : 0,
}));
const overflow = change('protocol', { name: 'overflow', value: 1 });

describe('a protocol change', () => {
  it('R8.2-1: waits for objections to be withdrawn, a second implementation and enough ready clusters', () => {
    const clusters = CLUSTERS.map((name, i) => ({ name, region: `${REGIONS[i]}/x`, operators: 3 }));
    const federation = new Federation(clusters).foundClusters();
    const { rig, everybody } = federation;
    const council = federation.join(federation.charter(SCOPE, everybody, QUICK_COUNCIL));
    const rfc = (): Rfc => federation.stateOf('japan-3', council)!.archive.chain.rfcs.get('overflow')!;
    const leavesAfterUs = (): number[] =>
      CLUSTERS.map((name) => rig.node(`${name}-2`).config.parameters.leaveAfterUs);
    const declareBy = (name: string, one: Change): string =>
      federation.propose(council, name, 'protocol', [one]);
    const implement = (by: string, maker: string, program: string): void => {
      const subject = rig.peer(maker);
      const terms = { chain: council, protocol: 'overflow', program, maker: subject };
      const signature = rig.cast.sign(subject, nameOf(rig.cast, 'implementation', terms));
      declareBy(
        by,
        change('implementation', { name: `overflow ${program} ${signature}`, subject, value: 1 }),
      );
    };
    const beReady = (cluster: string): string =>
      federation.decide(CLUSTER, federation.operatorsOf(cluster), 'policy', [
        change('ready', { name: 'overflow', value: 1 }),
      ]);

    const registered = CLUSTERS.map((name) =>
      change('cluster', { name, validator: rig.peer(`${name}-1`), value: 1 }),
    );
    federation.decide(council, everybody, 'policy', registered);
    federation.decide(council, everybody, 'protocol', [overflow], ['japan-1', 'japan-2']);
    for (const name of ['france', 'brazil']) beReady(name);
    federation.advance(70);
    const usualUs = leavesAfterUs();
    implement('france-1', 'ann', 'one-1.0');
    declareBy('japan-1', change('objection', { name: 'overflow', value: 1 }));
    federation.advance(120);
    expect([rfc().commentEndsWallUs, rfc().ready]).to.deep.equal([NEVER_US, []]);
    implement('brazil-1', 'ben', 'two-1.0');
    declareBy('japan-1', change('objection', { name: 'overflow', value: 0 }));
    federation.advance(120);
    expect(rfc().ready).to.have.members(['france', 'brazil']);
    expect(leavesAfterUs(), 'two of three is below 80 %').to.deep.equal(usualUs);
    beReady('japan');
    federation.advance(120);
    expect(leavesAfterUs()).to.deep.equal([500_000, 500_000, 500_000]);
  });

  describe('that has been signed off', () => {
    const cast = new TestPeers([]);
    const [one, two, three] = ['one', 'two', 'three'].map((name) => cast.peer(name)) as [
      number,
      number,
      number,
    ];
    const names = ['a', 'b', 'c', 'd', 'e'];
    const speakers = names.map((name) => cast.peer(`node of ${name}`));
    const at = { decision: 'x', height: 3 };
    let chain: Chain;

    function effectOf(fields: Change): [string, Effect] {
      const times = { fromWallUs: 0, untilWallUs: NEVER_US, votesFromWallUs: 0 };
      return [keyOf(fields), { change: fields, ...at, ...times }];
    }

    beforeEach(() => {
      const effects = new Map(
        names.map((name, i) => effectOf(change('cluster', { name, validator: speakers[i]!, value: 1 }))),
      );
      const founding = { id: 'c', charter: { scope: SCOPE }, effects: [], electorate: [] };
      chain = {
        ...founding,
        wallUs: 0,
        rules: { effects, council: null },
        rfcs: new Map(),
      } as unknown as Chain;
      chain = { ...chain, rfcs: signOff(chain, 'p', [overflow], at, 0, 10) };
    });

    /** Applies a declaration and returns true if it was accepted. */
    function say(author: number, wallUs: number, fields: Change): boolean {
      const terms = { chain: 'c', author, track: 'protocol', title: '', changes: [fields], wallUs };
      const proposal: Proposal = { ...terms, signature: '' };
      chain = { ...chain, wallUs };
      if (countDeclaration(cast, chain, proposal, wallUs).outcome !== PASSED) return false;
      chain = { ...chain, rfcs: declare(chain, proposal, wallUs) };
      return true;
    }

    const object = (author: number, wallUs: number, value = 1): boolean =>
      say(author, wallUs, change('objection', { name: 'overflow', value }));
    const endsAt = (): number => chain.rfcs.get('overflow')!.commentEndsWallUs;
    const isInForce = (): boolean => enact(chain) !== null;

    function implement(
      author: number,
      wallUs: number,
      maker: string,
      program: string,
      signer = maker,
    ): boolean {
      const subject = cast.peer(maker);
      const terms = { chain: 'c', protocol: 'overflow', program, maker: subject };
      const signature = cast.sign(cast.peer(signer), nameOf(cast, 'implementation', terms));
      const name = `overflow ${program} ${signature}`;
      return say(author, wallUs, change('implementation', { name, subject, value: 1 }));
    }

    const beReady = (i: number, wallUs: number, author = speakers[i]!, value = 1): boolean =>
      say(author, wallUs, change('ready', { name: `overflow ${names[i]}`, value }));

    it('R8.2-1: suspends its final comment period on an objection, and restarts it when all are withdrawn', () => {
      expect([object(one, 4), object(two, 5), endsAt()]).to.deep.equal([true, true, NEVER_US]);
      expect([object(one, 6, 0), endsAt()]).to.deep.equal([true, NEVER_US]);
      expect([object(two, 7, 0), endsAt()]).to.deep.equal([true, 17]);
      expect(object(three, 17), 'the comment period has ended').to.equal(false);
    });

    it('R8.2-1: has its objections cleared by a new vote, and accepts only one per operator', () => {
      expect([object(one, 4), object(one, 5, 0), object(one, 6)]).to.deep.equal([true, true, false]);
      object(two, 7);
      chain = { ...chain, rfcs: signOff(chain, 'p', [overflow], at, 20, 10) };
      expect([endsAt(), object(two, 21), object(three, 21)]).to.deep.equal([30, false, true]);
    });

    it('R8.2-1: needs two implementations by different makers, declared by different operators', () => {
      for (let i = 0; i < names.length; i++) beReady(i, 10);
      const tries = [
        implement(one, 11, 'ann', 'a-1'),
        implement(one, 11, 'ben', 'b-1'),
        implement(two, 11, 'ann', 'b-1'),
        implement(two, 11, 'ben', 'a-1'),
        implement(two, 11, 'ben', 'b-1', 'ann'),
      ];
      expect(tries).to.deep.equal([true, false, false, false, false]);
      expect(isInForce()).to.equal(false);
      expect([implement(two, 12, 'ben', 'b-1'), isInForce()]).to.deep.equal([true, true]);
    });

    it('R8.2-1: needs four of five clusters to declare readiness, each through its own node', () => {
      implement(one, 1, 'ann', 'a-1');
      implement(two, 1, 'ben', 'b-1');
      expect(beReady(0, 10, one)).to.equal(false);
      expect(beReady(0, 10, speakers[1])).to.equal(false);
      for (const i of [0, 1, 2]) beReady(i, 10);
      expect([beReady(2, 10), isInForce()], 'a repeated declaration is rejected').to.deep.equal([
        false,
        false,
      ]);
      expect([beReady(3, 10), isInForce()]).to.deep.equal([true, true]);
      expect([beReady(0, 11, speakers[0], 0), isInForce()]).to.deep.equal([true, false]);
    });

    it('R8.2-1: does not take effect before the final comment period ends', () => {
      implement(one, 1, 'ann', 'a-1');
      implement(two, 1, 'ben', 'b-1');
      for (let i = 0; i < names.length; i++) beReady(i, 9);
      expect(isInForce()).to.equal(false);
    });
  });
});
