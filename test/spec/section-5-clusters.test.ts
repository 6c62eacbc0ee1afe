import { expect } from 'chai';
import fc from 'fast-check';
import { peeringHash, revocationHash } from '../../core/peering/peering.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { OK } from '../../core/schema/outcomes.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { peeringFor, recordFor, signByOperators } from '../support/agreements.ts';
import { itProperty } from '../support/property.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US, type NodeSpec, countRefusals } from '../support/rig.ts';
import { genesisOf, WALL_START_US } from '../support/genesis.ts';
import { clustersInARow } from '../sim/support/row-of-clusters.ts';
import { explain } from '../../core/wording/reason.ts';

const [front, , , brazilFront, brazilCompute] = FEDERATION;

/** Returns whether a user in France gets an answer from model `b`, which only Brazil has. */
function getsAnswer(rig: Rig, n: number): boolean {
  rig.ask('ann', 'front', n, { model: 'b' });
  rig.pump();
  rig.advance(10 * SECOND_US);
  const [reported, ...none] = rig.outcomes('ann', n);
  expect(none, 'one outcome').to.deep.equal([]);
  return reported.kind === kinds.ANSWER;
}

const receivedBy = (rig: Rig, name: string): string[] =>
  [...rig.node(name).bridge!.directory.entries.values()]
    .map(({ record }) => record.genesis.cluster)
    .sort((left, right) => (left < right ? -1 : 1));

/** Returns one bridge for each named cluster, with a peering for each edge. */
function bridgesOf(names: readonly string[], edges: readonly (readonly [number, number])[]): NodeSpec[] {
  return names.map((cluster, i) => ({
    ...front,
    name: `${cluster}-front`,
    cluster,
    region: `r/${cluster}`,
    peered: edges.flatMap(([left, right]) =>
      left === i ? [`${names[right]}-front`] : right === i ? [`${names[left]}-front`] : [],
    ),
  }));
}

describe('§5.1 Clusters', () => {
  it('R5.1-5: cluster records travel three hops, immediately when new and then every thirty seconds', () => {
    const names = ['a0', 'b1', 'c2', 'd3', 'e4'];
    const rig = new Rig(
      bridgesOf(
        names,
        names.slice(1).map((_, i) => [i, i + 1]),
      ),
    ).start();
    expect(receivedBy(rig, 'a0-front'), 'at startup').to.deep.equal(names.slice(0, 4));
    expect(receivedBy(rig, 'c2-front')).to.deep.equal(names);
    rig.sent.length = 0;
    rig.advance(60 * SECOND_US);
    expect(receivedBy(rig, 'a0-front'), 'after a minute').to.deep.equal(names.slice(0, 4));
    const reported = rig.sent.filter(
      ({ kind, from }) => kind === kinds.CLUSTER_NEWS && from === rig.peer('a0-front'),
    );
    expect(reported.length).to.equal(2);
  });

  it('R5.1-5: bridge rejects a cluster record that lacks its operators’ signatures', () => {
    const rig = new Rig().start();
    const mallory = rig.peer('mallory');
    const self = rig.peer('front');
    const bridges = [{ peer: mallory, region: 'americas/br', address: 'there' }];
    const changes = { bridges, version: { epoch: 9, version: 9 }, signatures: [] };
    const forged = recordFor(rig.cast, FEDERATION, 'brazil', changes);
    const body = { records: [{ record: forged, hops: 1, ageUs: 0 }], asks: false };
    rig.deliver(envelopeOf(kinds.CLUSTER_NEWS, mallory, self, body));
    rig.advance(3 * SECOND_US);
    expect(rig.sent.some(({ to, kind }) => to === mallory && kind === kinds.SESSION)).to.equal(false);
    expect(countRefusals(rig.node('front'), 'forged')).to.equal(1);
  });

  it('R5.1-5: bridge lists known clusters with age and source, whether or not they are peered', () => {
    const japan: NodeSpec = {
      ...brazilFront,
      name: 'japan-front',
      cluster: 'japan',
      region: 'asia/jp',
      peered: ['brazil-front'],
    };
    const rig = new Rig([front, { ...brazilFront, peered: ['front', 'japan-front'] }, japan]).start();
    const asked = envelopeOf(kinds.FIND_CLUSTERS, rig.peer('ann'), rig.peer('front'), { from: 0 });
    const { clusters } = rig.deliver(asked)[0].body as kinds.Clusters;
    const reported = clusters.map(({ cluster, ageUs, source, isPeered }) => [
      cluster,
      ageUs > 0,
      rig.cast.nameOf(source),
      isPeered,
    ]);
    expect(reported).to.deep.equal([
      ['france', false, 'front', false],
      ['brazil', true, 'brazil-front', true],
      ['japan', true, 'brazil-front', false],
    ]);
  });

  it('R5.1-5: bridge sends no request to a known cluster unless both sides have signed a peering', () => {
    const half = FEDERATION.map((spec) => ({
      ...spec,
      agreements: (cast: Rig['cast']) => {
        const peering = peeringFor(cast, FEDERATION, 'france', 'brazil');
        // Brazil, on the left, has not signed.
        return {
          peerings: [
            { peering: { ...peering, left: { ...peering.left, signatures: [] } }, revocation: null },
          ],
        };
      },
    }));
    const rig = new Rig(half).start();
    expect(receivedBy(rig, 'front')).to.deep.equal(['brazil', 'france']);
    expect(getsAnswer(rig, 1)).to.equal(false);
    expect(rig.sent.some(({ kind, to }) => kind === kinds.CROSS && to === rig.peer('brazil-front'))).to.equal(
      false,
    );
    expect(
      rig.sent.some(({ kind }) => kind === kinds.SESSION),
      'no session is opened',
    ).to.equal(false);
    expect(getsAnswer(new Rig().start(), 1), 'with a fully signed peering').to.equal(true);
  });
});

describe('§3 Cluster startup', () => {
  it('R3-1: nodes warn at startup about roles with a single node and peerings with a single bridge', () => {
    const second: NodeSpec = { ...brazilFront, name: 'brazil-second' };
    const rig = new Rig([...FEDERATION, second]).start();
    rig.advance(20 * SECOND_US);
    const reported = (name: string): string[] =>
      rig.notes
        .filter(
          ({ from, body }) => from === rig.peer(name) && (body as kinds.Noted).note === kinds.NOTE_ALONE,
        )
        .map(
          ({ body }) =>
            `${rig.cast.nameOf((body as kinds.Noted).chosen)}: ${explain((body as kinds.Noted).why)}`,
        )
        .sort();
    expect(reported('front')).to.deep.equal([
      'front: bridge node',
      'front: bridge of france',
      'front: gateway node',
      'front: index node',
    ]);
    expect(reported('brazil-front')).to.deep.equal([
      'brazil-compute: compute node',
      'front: bridge of france',
    ]);
  });
});

describe('§5.2 Sessions between clusters', () => {
  it('R5.2-4: bridge keeps a session with each of a peered cluster’s two bridges', () => {
    const second: NodeSpec = { ...brazilFront, name: 'brazil-second' };
    const rig = new Rig([...FEDERATION, second]).start();
    const { sessions } = rig.node('front').bridge!.sessions;
    expect(sessions.map(({ peer, isUp }) => [rig.cast.nameOf(peer), isUp])).to.deep.equal([
      ['brazil-front', true],
      ['brazil-second', true],
    ]);
  });

  it('R5.2-4: requests fail over to the second bridge when the first crashes', () => {
    const atUs = 25 * SECOND_US;
    const crash = { kind: 'crash', atUs, untilUs: null, nodes: ['brazil/bridge-1'] } as const;
    const { world } = simulate(clustersInARow(['france', 'brazil'], { faults: [crash] }));
    const later = world.users.requests.filter(({ askedUs }) => askedUs > atUs + 6 * SECOND_US);
    const ok = later.filter(({ code }) => code === OK);
    expect(later.length).to.be.greaterThan(50);
    expect(ok.length / later.length).to.be.at.least(0.99);
  });

  it('R5.2-4: a peering is valid only between its start and end dates, and until one side revokes it', () => {
    const fromWallUs = WALL_START_US + 30 * SECOND_US;
    const terms = { fromWallUs, untilWallUs: fromWallUs + 60 * SECOND_US };
    const dated = FEDERATION.map((spec) => ({
      ...spec,
      agreements: (cast: Rig['cast']) => ({
        peerings: [{ peering: peeringFor(cast, FEDERATION, 'france', 'brazil', terms), revocation: null }],
      }),
    }));
    const rig = new Rig(dated).start();
    expect(getsAnswer(rig, 1), 'before the start date').to.equal(false);
    rig.advance(25 * SECOND_US);
    expect(getsAnswer(rig, 2), 'after the start date').to.equal(true);
    rig.advance(60 * SECOND_US);
    expect(getsAnswer(rig, 3), 'after the end date').to.equal(false);

    const other = new Rig().start();
    const { cast } = other;
    const peering = peeringFor(cast, FEDERATION, 'france', 'brazil');
    const hash = peeringHash(cast, peering);
    const signatures = signByOperators(cast, genesisOf(cast, brazilCompute), revocationHash(cast, hash));
    const body = { peering, revocation: { peering: hash, signatures } };
    expect(getsAnswer(other, 1)).to.equal(true);
    other.deliver(envelopeOf(kinds.PEERING, other.peer('mallory'), other.peer('front'), body));
    other.pump();
    expect(getsAnswer(other, 2), 'withdrawn').to.equal(false);
  });

  const graphs = fc.integer({ min: 2, max: 10 }).chain((count) =>
    fc.record({
      count: fc.constant(count),
      edges: fc.uniqueArray(
        fc.tuple(fc.nat(count - 1), fc.nat(count - 1)).filter(([left, right]) => left < right),
        { maxLength: 14, selector: ([left, right]) => left * 10 + right },
      ),
      holder: fc.nat(count - 1),
      asker: fc.nat(count - 1),
    }),
  );
  itProperty(
    'R5.2-4: in any peering graph, a request crosses at most one border, never loops and has one outcome',
    graphs,
    ({ count, edges, holder, asker }) => {
      const names = Array.from({ length: count }, (_, i) => `c${i}`);
      const compute: NodeSpec = { ...brazilCompute, cluster: names[holder], region: `r/${names[holder]}` };
      const rig = new Rig([...bridgesOf(names, edges), compute]).start();
      // Make every bridge believe that every cluster offers the model.
      for (const name of names) {
        const { sessions } = rig.node(`${name}-front`).bridge!;
        sessions.ownModels = ['b'];
        for (const session of sessions.sessions) session.models = ['b'];
      }
      rig.sent.length = 0;
      rig.ask('ann', `${names[asker]}-front`, 1, { model: 'b', allowedRegions: ['r'] });
      rig.pump();
      rig.advance(40 * SECOND_US);
      const crossings = rig.sent.filter(({ kind, from, to }) => kind === kinds.CROSS && from !== to);
      for (const { from, body } of crossings) {
        expect(rig.cast.nameOf(from)).to.equal(`${names[asker]}-front`);
        expect((body as kinds.Cross).path).to.deep.equal([names[asker]]);
      }
      expect(crossings.length, 'one attempt and two retries').to.be.at.most(3);
      const [reported, ...none] = rig.outcomes('ann', 1);
      expect([reported === undefined, none]).to.deep.equal([false, []]);
      const isNear = holder === asker || edges.some((edge) => edge.includes(holder) && edge.includes(asker));
      if (!isNear) expect(reported.kind).to.equal(kinds.REFUSED);
      return edges.length > 0;
    },
    { seed: 20_261, runs: 24 },
  );
});
