import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US } from '../support/rig.ts';

describe('§3 Federation and cluster', () => {
  it('R3-1: requests succeed after any single node other than their gateway crashes', () => {
    const second = { ...FEDERATION[0], name: 'front-2' };
    const brazil2 = { ...FEDERATION[3], name: 'brazil-front-2', peered: ['front', 'front-2'] };
    const brazil = { ...FEDERATION[3], peered: ['front', 'front-2'] };
    const peered = ['brazil-front', 'brazil-front-2'];
    const specs = [
      { ...FEDERATION[0], peered },
      { ...second, peered },
      ...FEDERATION.slice(1, 3),
      brazil,
      brazil2,
      FEDERATION[4],
      { ...FEDERATION[4], name: 'brazil-compute-2' },
    ];
    for (const victim of specs.map(({ name }) => name).filter((name) => name !== 'front')) {
      const rig = new Rig(specs).start();
      rig.crash(victim);
      rig.ask('ann', 'front', 1, { model: 'a' });
      rig.ask('ann', 'front', 2, { model: 'b' });
      rig.pump();
      rig.advance(25 * SECOND_US);
      for (const n of [1, 2]) {
        const [outcome] = rig.outcomes('ann', n);
        expect(nameOfKind(outcome.kind), `${victim} is dead, request ${n}`).to.equal('RESPONSE/answer');
      }
    }
  });

  describe('R3-3: service discovery', () => {
    const rig = new Rig().start();
    const find = (model: string): { sent: number; found: kinds.Found } => {
      const body = { model, withBridges: true, minTrust: 1, allowedRegions: ['eu'] };
      const sent = rig.deliver(envelopeOf(kinds.FIND, rig.peer('compute-1'), rig.peer('front'), body));
      return { sent: sent.length, found: sent[0].body as kinds.Found };
    };

    it('R3-3: lists the nodes that offer a model, with trust level, region, load and loaded models', () => {
      const { found } = find('a');
      expect(found.candidates.map(({ peer }) => rig.cast.nameOf(peer)).sort()).to.deep.equal([
        'compute-1',
        'compute-2',
      ]);
      for (const { trust, region, load, isOffered } of found.candidates) {
        expect([trust, region, isOffered]).to.deep.equal([4, 'eu/fr', true]);
        expect([load.loadedModels, load.room, load.slots]).to.deep.equal([['a'], 6, 2]);
      }
      expect(found.bridges).to.deep.equal([rig.peer('front')]);
    });

    it('R3-3: returns an empty result within one round trip for an unknown model', () => {
      const { sent, found } = find('nobody has this');
      expect(sent).to.equal(1);
      expect([found.candidates, found.isModelKnown]).to.deep.equal([[], false]);
    });

    it('R3-3: the user gets NO_CAPABLE_NODE immediately if no node offers the model', () => {
      const startUs = rig.nowUs;
      rig.ask('ann', 'front', 1, { model: 'c' });
      rig.pump();
      const [{ kind, body }] = rig.outcomes('ann', 1);
      expect([kind, ERROR_CODES[(body as kinds.Refused).code]]).to.deep.equal([
        kinds.REFUSED,
        'NO_CAPABLE_NODE',
      ]);
      expect(rig.nowUs).to.equal(startUs);
    });
  });

  describe('R3-4: load balancing', () => {
    it('R3-4: gateway spreads requests over compute nodes and skips full ones', () => {
      // A full node with queued jobs is still asked, because it may shed a heavier member's job (R2-13).
      const rig = new Rig(FEDERATION.map((one) => ({ ...one, slots: 6, queueLimit: 0 }))).start();
      rig.isInferring = false;
      for (let n = 1; n <= 12; n++) {
        rig.ask('ann', 'front', n, { allowedRegions: ['eu'] });
        rig.pump();
      }
      const jobs = ['compute-1', 'compute-2'].map((name) => rig.node(name).compute!.jobs.length);
      expect(jobs[0] + jobs[1], 'both nodes have filled their slots').to.equal(12);
      expect(Math.min(...jobs)).to.be.at.least(5);
      rig.ask('ann', 'front', 13, { allowedRegions: ['eu'] });
      rig.pump();
      const { code } = rig.outcomes('ann', 13)[0].body as kinds.Refused;
      expect(ERROR_CODES[code]).to.equal('OVERLOADED');

      rig.advance(2 * SECOND_US);
      const asked = rig.sent.filter(({ kind }) => kind === kinds.RUN).length;
      rig.ask('ann', 'front', 14, { allowedRegions: ['eu'] });
      rig.pump();
      const reported = rig.outcomes('ann', 14)[0].body as kinds.Refused;
      expect(ERROR_CODES[reported.code]).to.equal('OVERLOADED');
      const stillAsked = rig.sent.filter(({ kind }) => kind === kinds.RUN).length - asked;
      expect(stillAsked, 'requests sent to nodes that reported being full').to.equal(0);
    });

    /** Sends the index node a heartbeat with a compute node's current load. */
    function report(rig: Rig, name: string, running: number, slots = 64): void {
      const { version, load } = rig.node('front').index!.directory.get(rig.peer(name))!;
      const body = { version, load: { ...load!, running, slots, room: 64 } };
      rig.deliver(envelopeOf(kinds.BEAT, rig.peer(name), rig.peer('front'), body));
    }

    /** Sends `requests` requests and returns how many were routed to the named compute node. */
    function share(rig: Rig, name: string, requests: number, changes: Partial<RequestSpec> = {}): number {
      const before = rig.sent.length;
      for (let n = 1; n <= requests; n++) {
        rig.ask('ann', 'front', before + n, { allowedRegions: ['eu'], ...changes });
        rig.pump();
      }
      const runs = rig.sent.slice(before).filter(({ kind }) => kind === kinds.RUN);
      expect(runs).to.have.length(requests);
      return runs.filter(({ to }) => to === rig.peer(name)).length;
    }

    const wide = FEDERATION.map((spec) => ({ ...spec, slots: 64 }));

    it('R3-4: gateway applies hard filters before it compares expected waits', () => {
      const parameters = { publicBurst: 100 };
      const rig = new Rig([wide[0], { ...wide[1], attestedTrust: 2, parameters }, ...wide.slice(2)]).start();
      report(rig, 'compute-1', 0);
      report(rig, 'compute-2', 50);
      expect(share(rig, 'compute-2', 20, { minTrust: 3 })).to.equal(20);
      expect(share(rig, 'compute-2', 20, { minTrust: 2 })).to.be.below(15);
    });

    it('R3-4: gateway picks the node with less work in flight', () => {
      const rig = new Rig(wide).start();
      report(rig, 'compute-1', 5);
      report(rig, 'compute-2', 0);
      expect(share(rig, 'compute-2', 200)).to.equal(200);
    });

    it('R3-4: gateway counts its own in-flight requests and discounts old load reports', () => {
      const held = new Rig(wide).start();
      held.isInferring = false;
      report(held, 'compute-1', 3);
      report(held, 'compute-2', 0);
      expect(share(held, 'compute-2', 40), 'in-flight requests offset the reported load').to.be.within(
        17,
        25,
      );

      const aged = new Rig(wide).start();
      report(aged, 'compute-1', 6, 1);
      aged.drops = ({ kind }) => kind === kinds.BEAT;
      aged.advance(4 * SECOND_US);
      report(aged, 'compute-2', 5, 1);
      expect(
        share(aged, 'compute-1', 200),
        'six jobs reported four seconds ago count as fewer than five',
      ).to.equal(200);
    });
  });
});
