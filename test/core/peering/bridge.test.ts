import { expect } from 'chai';
import { OBSERVER } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US, countRefusals } from '../../support/rig.ts';
import { inEnglish } from '../../support/reasons.ts';

function cross(
  rig: Rig,
  from: string,
  to: string,
  path: string[],
  changes: object = {},
  attempt = 3,
): Envelope[] {
  const body = { want: rig.want({ model: 'b', ...changes }), path };
  const id = { origin: rig.peer('ann'), n: 1, attempt };
  const envelope = envelopeOf(kinds.CROSS, rig.peer(from), rig.peer(to), body, id);
  // The test impersonates a node, which would cancel a request that it does not know.
  const { drops } = rig;
  rig.drops = (sent) => sent.kind === kinds.CANCEL || drops(sent);
  return rig.deliver(envelope).filter(({ to }) => to !== OBSERVER);
}

const codeOf = ({ body }: Envelope): string => ERROR_CODES[(body as kinds.Refused).code];

describe('a bridge', () => {
  it('forwards a local request to a bridge that exports the model, and adds its cluster to the path', () => {
    const rig = new Rig().start();
    const [working, sent] = cross(rig, 'compute-1', 'front', []);
    expect([working.kind, working.to, working.attempt]).to.deep.equal([
      kinds.WORKING,
      rig.peer('compute-1'),
      3,
    ]);
    expect([sent.kind, sent.to, sent.origin, sent.n]).to.deep.equal([
      kinds.CROSS,
      rig.peer('brazil-front'),
      rig.peer('ann'),
      1,
    ]);
    expect((sent.body as kinds.Cross).path).to.deep.equal(['france']);
  });

  it('serves a request from another cluster by searching its own cluster', () => {
    const rig = new Rig().start();
    const [working, find] = cross(rig, 'front', 'brazil-front', ['france']);
    expect([working.kind, working.to]).to.deep.equal([kinds.WORKING, rig.peer('front')]);
    expect([find.kind, find.to, (find.body as kinds.Find).withBridges]).to.deep.equal([
      kinds.FIND,
      rig.peer('brazil-front'),
      false,
    ]);
    rig.pump();
    const answer = rig.sent.find(({ kind, to }) => kind === kinds.ANSWER && to === rig.peer('front'))!;
    expect([answer.attempt, (answer.body as kinds.Answer).servedBy]).to.deep.equal([
      3,
      rig.peer('brazil-compute'),
    ]);
  });

  const refusals: [string, string, string[], object, RegExp][] = [
    ['a request that has looped', 'front', ['brazil', 'france'], {}, /already forwarded/],
    ['a foreign request with an empty path', 'front', [], {}, /already forwarded/],
    [
      'a request whose path names a cluster other than the sender’s',
      'front',
      ['japan'],
      {},
      /already forwarded/,
    ],
    ['a forwarded request from a sender without a peering', 'mallory', ['france'], {}, /no active peering/],
    ['a request for a model that is not exported', 'front', ['france'], { model: 'c' }, /does not export/],
  ];
  for (const [what, from, path, changes, detail] of refusals) {
    it(`refuses ${what}`, () => {
      const rig = new Rig().start();
      const [refused, ...none] = cross(rig, from, 'brazil-front', path, changes);
      expect([refused.kind, codeOf(refused), none]).to.deep.equal([kinds.REFUSED, 'NO_ELIGIBLE_NODE', []]);
      expect(inEnglish((refused.body as kinds.Refused).detail)).to.match(detail);
      expect(rig.node('brazil-front').bridge!.inward.searches.size).to.equal(0);
    });
  }

  it('replies to a duplicate with a keep-alive, and ignores the same request from another caller', () => {
    const rig = new Rig().start();
    cross(rig, 'compute-1', 'front', []);
    const again = cross(rig, 'compute-1', 'front', []);
    expect(again.map(({ kind }) => kind)).to.deep.equal([kinds.WORKING]);
    const { node } = rig.station('front');
    const replayed = countRefusals(node, 'replayed');
    expect(cross(rig, 'compute-2', 'front', [])).to.deep.equal([]);
    expect([countRefusals(node, 'replayed'), node.bridge!.outward.searches.size]).to.deep.equal([
      replayed + 1,
      1,
    ]);
  });

  describe('that receives a request twice', () => {
    const [front, compute1, , brazilFront, brazilCompute] = FEDERATION;
    const front2 = { ...front, name: 'front-2' };
    const peered = ['front', 'front-2', 'chile-front'];
    const chile = { ...front, name: 'chile-front', cluster: 'chile', region: 'americas/cl', peered: [] };
    const start = () =>
      new Rig([front, front2, chile, compute1, { ...brazilFront, peered }, brazilCompute]).start();
    const runs = (rig: Rig): number => rig.sent.filter(({ kind }) => kind === kinds.INFER).length;

    it('replays the cached answer to any bridge of the requesting cluster', () => {
      const rig = start();
      cross(rig, 'front', 'brazil-front', ['france']);
      rig.pump();
      for (const [from, attempt] of [
        ['front', 3],
        ['front-2', 9],
      ] as const) {
        const again = cross(rig, from, 'brazil-front', ['france'], {}, attempt);
        expect(again.map(({ kind, to, attempt }) => [kind, to, attempt])).to.deep.equal([
          [kinds.ANSWER, rig.peer(from), attempt],
        ]);
      }
      expect(runs(rig)).to.equal(1);
    });

    it('does not reveal the answer to a bridge of another cluster', () => {
      const rig = start();
      cross(rig, 'front', 'brazil-front', ['france']);
      expect(cross(rig, 'chile-front', 'brazil-front', ['chile']), 'while it is open').to.deep.equal([]);
      rig.pump();
      const [refused] = cross(rig, 'chile-front', 'brazil-front', ['chile']);
      expect([refused.kind, codeOf(refused)]).to.deep.equal([kinds.REFUSED, 'NO_ELIGIBLE_NODE']);
      expect(runs(rig)).to.equal(1);
    });

    it('sends the answer to the second bridge after a failover within the requesting cluster', () => {
      const rig = start();
      rig.isInferring = false;
      cross(rig, 'front', 'brazil-front', ['france'], {}, 3);
      const [working, ...none] = cross(rig, 'front-2', 'brazil-front', ['france'], {}, 7);
      expect([working.kind, working.to, none]).to.deep.equal([kinds.WORKING, rig.peer('front-2'), []]);
      const prompt = { hash: 'another', sizeBytes: 400, keyId: 0 };
      expect(cross(rig, 'front', 'brazil-front', ['france'], { prompt }), 'for another prompt').to.deep.equal(
        [],
      );
      rig.isInferring = true;
      rig.pump();
      const reported = rig.sent.filter(
        ({ kind, from }) => kind === kinds.ANSWER && from === rig.peer('brazil-front'),
      );
      expect(reported.map(({ to, attempt }) => [to, attempt])).to.deep.equal([[rig.peer('front-2'), 7]]);
    });

    it('searches again if it refused the first attempt', () => {
      const rig = start();
      rig.node('brazil-front').bridge!.sessions.ownModels = ['b', 'c'];
      cross(rig, 'front', 'brazil-front', ['france'], { model: 'c' });
      rig.pump();
      const finds = () => rig.sent.filter(({ kind }) => kind === kinds.FIND).length;
      const before = finds();
      cross(rig, 'front', 'brazil-front', ['france'], { model: 'c' });
      expect(finds()).to.equal(before + 1);
    });

    it('discards the cached answer after two minutes', () => {
      const rig = start();
      cross(rig, 'front', 'brazil-front', ['france']);
      rig.pump();
      rig.advance(121 * SECOND_US);
      const again = cross(rig, 'front', 'brazil-front', ['france']);
      expect(again.map(({ kind }) => kind)).to.deep.equal([kinds.WORKING, kinds.FIND]);
    });
  });

  it('returns CLUSTER_UNREACHABLE and names the remote bridge when no session is live', () => {
    const rig = new Rig().start();
    rig.crash('brazil-front');
    rig.advance(4 * SECOND_US);
    const refused = cross(rig, 'compute-1', 'front', []).at(-1)!;
    expect([codeOf(refused), (refused.body as kinds.Refused).rejected]).to.deep.equal([
      'CLUSTER_UNREACHABLE',
      [{ peer: rig.peer('brazil-front'), cluster: 'brazil', reason: 9 }],
    ]);
  });

  it('gives up on a remote bridge when a forwarded request times out', () => {
    const rig = new Rig().start();
    rig.drops = ({ kind, to }) => kind === kinds.CROSS && to === rig.peer('brazil-front');
    cross(rig, 'compute-1', 'front', []);
    rig.pump();
    rig.sent.length = 0;
    rig.advance(3 * SECOND_US);
    const refused = rig.sent.find(({ kind, to }) => kind === kinds.REFUSED && to === rig.peer('compute-1'))!;
    expect(codeOf(refused)).to.equal('CLUSTER_UNREACHABLE');
    expect(rig.node('front').bridge!.outward.inFlight.size).to.equal(0);
  });

  it('polls its index nodes for exportable models every five seconds', () => {
    const rig = new Rig().start();
    rig.sent.length = 0;
    rig.advance(20 * SECOND_US);
    const asked = rig.sent.filter(
      ({ kind, from }) => kind === kinds.FIND_OFFERS && from === rig.peer('front'),
    );
    expect(asked).to.have.length(4);
  });
});
