import { expect } from 'chai';
import type { ClusterRecord, Peering, Revocation } from '../../../core/schema/border-documents.ts';
import { peeringHash, revocationHash } from '../../../core/peering/peering.ts';
import type { AgreedPeering } from '../../../core/schema/config.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { LIFELINE, PAID, type Priority } from '../../../core/schema/priority.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { peeringFor, recordFor, signByOperators } from '../../support/agreements.ts';
import type { TestPeers } from '../../support/test-peers.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US, type NodeSpec, countRefusals } from '../../support/rig.ts';
import { genesisOf, WALL_START_US } from '../../support/genesis.ts';

type Terms = Parameters<typeof peeringFor>[4];

/** Returns the federation with the given peerings configured in the `holders` clusters. */
function peeredBy(make: (cast: TestPeers) => AgreedPeering[], holders = ['france', 'brazil']): NodeSpec[] {
  return FEDERATION.map((spec) =>
    holders.includes(spec.cluster)
      ? { ...spec, agreements: (cast: TestPeers) => ({ peerings: make(cast) }) }
      : spec,
  );
}

const onTerms = (terms: Terms, holders?: string[]): NodeSpec[] =>
  peeredBy(
    (cast) => [{ peering: peeringFor(cast, FEDERATION, 'france', 'brazil', terms), revocation: null }],
    holders,
  );

const nothing = (holders: string[]): NodeSpec[] => peeredBy(() => [], holders);

function sessionsOf(rig: Rig, name: string): string[] {
  return rig.node(name).bridge!.sessions.sessions.map(({ peer }) => rig.cast.nameOf(peer));
}

function cross(rig: Rig, n = 1, model = 'b', priority: Priority | null = null): Envelope[] {
  const [from, to, origin] = ['front', 'brazil-front', 'ann'].map((name) => rig.peer(name));
  const body = { want: rig.want({ model }), path: ['france'], waitUs: null, priority };
  return rig.deliver(envelopeOf(kinds.CROSS, from, to, body, { origin, n }));
}

const refusalsOf = (sent: readonly Envelope[]): string[] =>
  sent
    .filter(({ kind }) => kind === kinds.REFUSED)
    .map(({ body }) => ERROR_CODES[(body as kinds.Refused).code]);

function announce(
  rig: Rig,
  from: string,
  to: string,
  peering: Peering,
  revocation: Revocation | null,
): Envelope[] {
  return rig.deliver(envelopeOf(kinds.PEERING, rig.peer(from), rig.peer(to), { peering, revocation }));
}

function withdraw(cast: TestPeers, peering: Peering, spec: NodeSpec): Revocation {
  const hash = peeringHash(cast, peering);
  return {
    peering: hash,
    signatures: signByOperators(cast, genesisOf(cast, spec), revocationHash(cast, hash)),
  };
}

describe('the border of a cluster', () => {
  it('R5.2-4: stays closed without a peering, even to a known cluster', () => {
    const rig = new Rig(nothing(['france', 'brazil'])).start();
    expect(rig.node('front').bridge!.directory.entries.size).to.equal(2);
    expect([sessionsOf(rig, 'front'), sessionsOf(rig, 'brazil-front')]).to.deep.equal([[], []]);
    expect(refusalsOf(cross(rig))).to.deep.equal(['NO_ELIGIBLE_NODE']);
    expect(countRefusals(rig.node('brazil-front'), 'no peering')).to.equal(1);
  });

  it('rejects a peering that only one side has signed', () => {
    const half = (cast: TestPeers): AgreedPeering[] => {
      const peering = peeringFor(cast, FEDERATION, 'france', 'brazil');
      return [{ peering: { ...peering, left: { ...peering.left, signatures: [] } }, revocation: null }];
    };
    const rig = new Rig(peeredBy(half)).start();
    expect([sessionsOf(rig, 'front'), sessionsOf(rig, 'brazil-front')]).to.deep.equal([[], []]);
    for (const name of ['front', 'brazil-front']) {
      expect(rig.node(name).bridge!.agreements.held.size).to.equal(0);
      expect(countRefusals(rig.node(name), 'forged')).to.equal(1);
    }
  });

  it('learns a peering from the other side, if its own operators have signed it', () => {
    const rig = new Rig(
      onTerms({}, ['france']).map((spec, i) => (i < 3 ? spec : nothing(['brazil'])[i])),
    ).start();
    expect([sessionsOf(rig, 'front'), sessionsOf(rig, 'brazil-front')]).to.deep.equal([
      ['brazil-front'],
      ['front'],
    ]);
    expect(refusalsOf(cross(rig))).to.deep.equal([]);
  });

  it('applies the exports of a newer peering version immediately', () => {
    const rig = new Rig().start();
    const narrow = peeringFor(rig.cast, FEDERATION, 'france', 'brazil', {
      version: 2,
      exports: { brazil: ['a'] },
    });
    announce(rig, 'mallory', 'brazil-front', narrow, null);
    rig.pump();
    expect(rig.node('front').bridge!.sessions.sessions[0].models).to.deep.equal(['a']);
    expect(refusalsOf(cross(rig))).to.deep.equal(['NO_ELIGIBLE_NODE']);
    announce(rig, 'mallory', 'brazil-front', peeringFor(rig.cast, FEDERATION, 'france', 'brazil'), null);
    rig.advance(5 * SECOND_US);
    expect(refusalsOf(cross(rig, 2)), 'the older version is ignored').to.deep.equal(['NO_ELIGIBLE_NODE']);
    expect(rig.node('front').bridge!.agreements.held.values().next().value!.peering.version).to.equal(2);
  });

  it('R5.2-4: opens and closes at the peering’s wall-clock start and expiry', () => {
    const fromWallUs = WALL_START_US + 20 * SECOND_US;
    const rig = new Rig(onTerms({ fromWallUs, untilWallUs: fromWallUs + 20 * SECOND_US })).start();
    expect([sessionsOf(rig, 'front'), refusalsOf(cross(rig))]).to.deep.equal([[], ['NO_ELIGIBLE_NODE']]);
    rig.advance(15 * SECOND_US);
    expect([sessionsOf(rig, 'front'), refusalsOf(cross(rig, 2))]).to.deep.equal([['brazil-front'], []]);
    rig.advance(16 * SECOND_US + SECOND_US / 2);
    expect(rig.nowUs + rig.wallOffsetUs, 'just past the end').to.be.within(
      fromWallUs + 20 * SECOND_US,
      fromWallUs + 21 * SECOND_US,
    );
    expect(refusalsOf(cross(rig, 3)), 'expiry applies even before the session closes').to.deep.equal([
      'NO_ELIGIBLE_NODE',
    ]);
    rig.advance(2 * SECOND_US);
    expect([sessionsOf(rig, 'front'), sessionsOf(rig, 'brazil-front')]).to.deep.equal([[], []]);
    const notes = rig.notes.map(({ body }) => (body as kinds.Noted).note);
    expect(notes.filter((note) => note === kinds.NOTE_SESSION_UP)).to.have.length(2);
    expect(notes.filter((note) => note === kinds.NOTE_SESSION_DOWN)).to.have.length(2);
  });

  it('closes on both sides when one withdraws its peering, and stays closed', () => {
    const rig = new Rig().start();
    const peering = peeringFor(rig.cast, FEDERATION, 'france', 'brazil');
    announce(rig, 'mallory', 'brazil-front', peering, withdraw(rig.cast, peering, FEDERATION[3]));
    rig.pump();
    expect([sessionsOf(rig, 'front'), sessionsOf(rig, 'brazil-front')]).to.deep.equal([[], []]);
    expect(refusalsOf(cross(rig))).to.deep.equal(['NO_ELIGIBLE_NODE']);
    // A restarted bridge learns of the revocation again.
    rig.boot('front');
    rig.advance(5 * SECOND_US);
    expect([sessionsOf(rig, 'front'), sessionsOf(rig, 'brazil-front')]).to.deep.equal([[], []]);
    const again = peeringFor(rig.cast, FEDERATION, 'france', 'brazil', { version: 2 });
    announce(rig, 'mallory', 'brazil-front', again, null);
    rig.advance(5 * SECOND_US);
    expect(sessionsOf(rig, 'front'), 'a new peering reopens the border').to.deep.equal(['brazil-front']);
  });

  it('stays open after an unsigned revocation', () => {
    const rig = new Rig().start();
    const peering = peeringFor(rig.cast, FEDERATION, 'france', 'brazil');
    const forged = { peering: peeringHash(rig.cast, peering), signatures: [] };
    announce(rig, 'mallory', 'brazil-front', peering, forged);
    expect(sessionsOf(rig, 'brazil-front')).to.deep.equal(['front']);
    expect(countRefusals(rig.node('brazil-front'), 'forged')).to.equal(1);
  });

  it('limits concurrent requests to the peering’s maxInFlight', () => {
    const rig = new Rig(onTerms({ maxInFlight: 2 })).start();
    rig.isInferring = false;
    expect([1, 2, 3].map((n) => refusalsOf(cross(rig, n)))).to.deep.equal([[], [], ['OVERLOADED']]);
    rig.pump();
    rig.isInferring = true;
    rig.pump();
    expect(refusalsOf(cross(rig, 4)), 'a request has finished').to.deep.equal([]);
  });

  it('counts the requests of a bridge that its cluster has since dropped', () => {
    const rig = new Rig(onTerms({ maxInFlight: 1 })).start();
    rig.isInferring = false;
    cross(rig, 1);
    // This peer has no session, like a bridge that has left.
    rig.node('brazil-front').bridge!.inward.searches.entries()[0].asker = rig.peer('ann');
    expect(refusalsOf(cross(rig, 2))).to.deep.equal(['OVERLOADED']);
  });

  it('R2-5: reserves the last concurrent slot for lifeline requests', () => {
    const rig = new Rig(onTerms({ maxInFlight: 8 })).start();
    rig.isInferring = false;
    const ask = (n: number, priority: Priority): string[] => refusalsOf(cross(rig, n, 'b', priority));
    for (let n = 1; n <= 7; n++) expect(ask(n, PAID)).to.deep.equal([]);
    expect(ask(8, PAID)).to.deep.equal(['OVERLOADED']);
    expect(ask(9, LIFELINE)).to.deep.equal([]);
    expect(ask(10, LIFELINE), 'the limit also applies to lifeline requests').to.deep.equal(['OVERLOADED']);
  });

  it('R5.1-5: adds and removes bridge sessions when a newer cluster record arrives', () => {
    const specs = [...FEDERATION, { ...FEDERATION[3], name: 'brazil-new', peered: ['front'] }];
    const old = (cast: TestPeers): { record: ClusterRecord } => ({
      record: recordFor(cast, FEDERATION, 'brazil'),
    });
    const rig = new Rig(
      specs.map((spec) => (spec.cluster === 'brazil' ? { ...spec, agreements: old } : spec)),
    ).start();
    expect(sessionsOf(rig, 'front')).to.deep.equal(['brazil-front']);
    const version = { epoch: 1, version: 2 };
    const both = recordFor(rig.cast, specs, 'brazil', { version });
    const tell = (record: ClusterRecord): void => {
      const body = { records: [{ record, hops: 1, ageUs: 0 }], asks: false };
      rig.deliver(envelopeOf(kinds.CLUSTER_NEWS, rig.peer('brazil-new'), rig.peer('front'), body));
      rig.advance(3 * SECOND_US);
    };
    tell(both);
    expect(sessionsOf(rig, 'front')).to.deep.equal(['brazil-front', 'brazil-new']);
    const bridges = both.bridges.filter(({ peer }) => peer === rig.peer('brazil-new'));
    tell(recordFor(rig.cast, specs, 'brazil', { version: { epoch: 1, version: 3 }, bridges }));
    expect(sessionsOf(rig, 'front')).to.deep.equal(['brazil-new']);
  });

  it('refuses a session heartbeat that names another cluster’s genesis', () => {
    const rig = new Rig().start();
    const { sessions } = rig.node('front').bridge!.sessions;
    const receivedUs = sessions[0].lastHeardUs;
    const before = countRefusals(rig.node('front'), 'no peering');
    const body = {
      exportsVersion: 0,
      heardVersion: 0,
      sentUs: 1,
      echoUs: 0,
      heldUs: 0,
      genesis: 'another',
      peeringVersion: 1,
    };
    rig.advance(SECOND_US / 2);
    rig.deliver(envelopeOf(kinds.SESSION, rig.peer('brazil-front'), rig.peer('front'), body));
    expect(sessions[0].lastHeardUs).to.be.within(receivedUs, receivedUs + SECOND_US);
    expect(countRefusals(rig.node('front'), 'no peering')).to.equal(before + 1);
  });

  it('R5.1-5: lists known clusters with age, source and peering status, its own first', () => {
    const rig = new Rig().start();
    rig.advance(SECOND_US);
    const ask = (from: number): kinds.Clusters => {
      const asked = envelopeOf(kinds.FIND_CLUSTERS, rig.peer('ann'), rig.peer('front'), { from });
      return rig.deliver(asked)[0].body as kinds.Clusters;
    };
    const { clusters, total } = ask(0);
    expect(total).to.equal(2);
    expect(clusters.map(({ cluster, isOwn, isPeered }) => [cluster, isOwn, isPeered])).to.deep.equal([
      ['france', true, false],
      ['brazil', false, true],
    ]);
    const [france, brazil] = clusters;
    expect([france.ageUs, france.source]).to.deep.equal([0, rig.peer('front')]);
    expect(brazil.ageUs).to.be.greaterThan(8 * SECOND_US);
    expect(brazil).to.deep.include({
      genesis: genesisHash(rig.cast, genesisOf(rig.cast, FEDERATION[3])),
      region: 'americas/br',
      bridges: 1,
      exports: ['*'],
      version: { epoch: 1, version: 1 },
      source: rig.peer('brazil-front'),
    });
    expect(ask(1).clusters.map(({ cluster }) => cluster)).to.deep.equal(['brazil']);
    expect(ask(2)).to.deep.equal({ clusters: [], total: 2 });
  });

  it('R5.1-5: answers a cluster query relayed by a gateway that is not a bridge', () => {
    const gateway: NodeSpec = { name: 'door', cluster: 'france', region: 'eu/fr', types: ['gateway'] };
    const rig = new Rig([...FEDERATION, gateway]).start();
    rig.wire.push(envelopeOf(kinds.FIND_CLUSTERS, rig.peer('ann'), rig.peer('door'), { from: 0 }, { n: 7 }));
    rig.pump();
    const [answer, ...none] = rig.mail.filter(({ kind }) => kind === kinds.CLUSTERS);
    expect(none).to.deep.equal([]);
    expect([answer.from, answer.n]).to.deep.equal([rig.peer('door'), 7]);
    expect((answer.body as kinds.Clusters).total).to.equal(2);
    const stray = envelopeOf(kinds.CLUSTERS, rig.peer('mallory'), rig.peer('door'), answer.body, {
      origin: rig.peer('ann'),
    });
    expect(rig.deliver(stray), 'only replies from the cluster’s own bridges are relayed').to.deep.equal([]);
  });
});
