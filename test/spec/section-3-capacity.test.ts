import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { FEDERATION, Rig, SECOND_US, type NodeSpec } from '../support/rig.ts';
import { setServiceTime } from '../support/service-time.ts';

const [front, compute1, compute2, brazilFront, brazilCompute] = FEDERATION;

/** Starts nodes that have one slot each and have reported the given seconds per job. Jobs end only on `rig.infer`. */
function start(specs: readonly NodeSpec[], seconds: Readonly<Record<string, number>> = {}): Rig {
  const rig = new Rig(specs.map((spec) => ({ ...spec, slots: 1 }))).start();
  rig.isInferring = false;
  report(rig, seconds);
  return rig;
}

function report(rig: Rig, seconds: Readonly<Record<string, number>>): void {
  for (const [name, perJob] of Object.entries(seconds)) setServiceTime(rig, name, perJob * SECOND_US);
  rig.advance(4 * SECOND_US);
}

/** Sends a request, and returns its error code or the node that holds it. */
function route(rig: Rig, n: number, changes: Partial<RequestSpec> = {}, gateway = 'front'): string {
  rig.ask('ann', gateway, n, changes);
  rig.pump();
  const [outcome] = rig.outcomes('ann', n);
  if (outcome !== undefined) return ERROR_CODES[(outcome.body as kinds.Refused).code];
  return rig.cast.nameOf(rig.sent.findLast((one) => one.kind === kinds.RUN && one.n === n)!.to);
}

function countAccepted(rig: Rig, length: number, changes: Partial<RequestSpec> = {}): number {
  return Array.from({ length }, (_, i) => route(rig, 1 + i, changes)).filter((to) => to === 'compute-1')
    .length;
}

describe('§3 Use of capacity', () => {
  it('R3-6: a request passes every full node once and reaches an idle cluster, without any retry', () => {
    const parameters = { retries: 0 };
    const full = [1, 2, 3, 4].map((i) => ({ ...compute1, name: `compute-${i}`, queueLimit: 0 }));
    const door = { ...front, name: 'door', types: ['gateway'], peered: [] };
    const rig = start([{ ...front, parameters }, door, ...full, brazilFront, brazilCompute]);
    // Another gateway fills the nodes, and no heartbeat has reported that yet.
    for (let n = 1; n <= 4; n++) route(rig, n, { allowedRegions: ['eu'] }, 'door');
    expect(route(rig, 5)).to.equal('brazil-compute');
    const asked = rig.sent
      .filter(({ kind, n }) => kind === kinds.RUN && n === 5)
      .map(({ to }) => rig.cast.nameOf(to));
    expect(asked).to.have.members([...full.map(({ name }) => name), 'brazil-compute']);
  });

  it('R3-6: a gateway uses its own accelerator unless another node is clearly sooner', () => {
    const specs = [{ ...front, types: [...front.types, 'compute'], models: ['a'] }, compute1];
    expect(route(start(specs, { front: 2.1, 'compute-1': 2 }), 1)).to.equal('front');
    expect(route(start(specs, { front: 4, 'compute-1': 2 }), 1)).to.equal('compute-1');
  });

  it('R3-6: a node refuses at once a job that would miss its deadline, whatever its maxTokens', () => {
    for (const maxTokens of [0, 10, 1_000_000]) {
      const rig = start([front, { ...compute1, queueLimit: 100 }], { 'compute-1': 4 });
      expect(countAccepted(rig, 20, { maxTokens }), 'one job runs, and 28 s of work wait').to.equal(8);
      expect(route(rig, 21, { maxTokens })).to.equal('OVERLOADED');
      expect(route(rig, 22, { maxTokens, timeLeftUs: 60 * SECOND_US })).to.equal('compute-1');
    }
  });

  describe('the queue', () => {
    const specs = (isQueueElastic: boolean): NodeSpec[] => [
      front,
      { ...compute1, queueLimit: 16, isQueueElastic },
    ];

    it('holds 100 small jobs by default, even before the node has timed one', () => {
      expect(countAccepted(start(specs(true)), 100, { maxTokens: 0 })).to.equal(100);
      expect(countAccepted(start(specs(true), { 'compute-1': 0.05 }), 100)).to.equal(100);
    });

    it('stops growing at 20 s of work', () => {
      expect(countAccepted(start(specs(true), { 'compute-1': 0.7 }), 100)).to.equal(1 + 29);
    });

    it('keeps an explicit limit', () => {
      expect(countAccepted(start(specs(false), { 'compute-1': 0.05 }), 100)).to.equal(1 + 16);
    });
  });

  describe('a conversation', () => {
    const turn = { conversation: 7, contextTokens: 1_000 };

    /** The first turn runs on compute-1, which then becomes slightly slower than compute-2. */
    function afterFirstTurn(gateway = 'front'): Rig {
      const rig = start([front, compute1, compute2, brazilFront], { 'compute-1': 1, 'compute-2': 2 });
      expect(route(rig, 1, turn, gateway)).to.equal('compute-1');
      rig.infer('compute-1');
      rig.pump();
      report(rig, { 'compute-1': 2.2 });
      return rig;
    }

    for (const gateway of ['front', 'brazil-front'])
      it(`returns from ${gateway} to the node that has its prefix, and attracts no other conversation`, () => {
        expect(route(afterFirstTurn(gateway), 2, turn, gateway)).to.equal('compute-1');
        expect(route(afterFirstTurn(gateway), 2, { conversation: 8 }, gateway)).to.equal('compute-2');
      });

    it('moves if its node is busy and another is idle', () => {
      const rig = afterFirstTurn();
      expect([route(rig, 2, turn), route(rig, 3, turn)]).to.deep.equal(['compute-1', 'compute-2']);
    });

    it('has no preference once its prefix has expired', () => {
      const rig = afterFirstTurn();
      rig.advance(300 * SECOND_US);
      report(rig, { 'compute-1': 2.2, 'compute-2': 2 });
      expect(route(rig, 2, turn)).to.equal('compute-2');
    });
  });
});
