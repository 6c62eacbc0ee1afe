import { expect } from 'chai';
import { OBSERVER } from '../../../core/kernel/peers.ts';
import { NOTE_DEAD, NOTED } from '../../../core/schema/kinds.ts';
import { DetectorAccuracy } from '../../../sim/checks/detector-accuracy.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { summarize } from '../../../sim/record/summary.ts';
import { World } from '../../../sim/world/world.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { at, withFaults } from '../support/faulty-world.ts';

const FRONT = 0;
const COMPUTE = 1;

function summaryOf(...faults: ResolvedFault[]) {
  const { world, checker } = simulate(withFaults(...faults));
  return summarize(world, 'pass', [], 1, checker);
}

/** Declares the compute node dead and returns how that is classified. */
function giveUp(world: World, accuracy: DetectorAccuracy) {
  const body = { note: NOTE_DEAD, model: '', chosen: COMPUTE, stage: 0, code: 0, rejected: [] };
  const sent = { kind: NOTED, from: FRONT, to: OBSERVER, body };
  accuracy.onNoted(world, testEnvelope(sent));
  return Object.entries(accuracy.dead).flatMap(([truth, count]) => (count > 0 ? [truth] : []));
}

/** Runs a world for `seconds` and returns it with its accuracy watcher. */
function watched(seconds: number, ...faults: ResolvedFault[]): [World, DetectorAccuracy] {
  const accuracy = new DetectorAccuracy();
  const world = new World(withFaults(...faults), accuracy);
  world.start();
  world.run(seconds * 1_000_000);
  return [world, accuracy];
}

describe('failure detector accuracy', () => {
  it('measures the time from a crash until the node is first suspected and declared dead', () => {
    const { membership, discovery } = summaryOf({ kind: 'crash', ...at(10, 25) });
    expect(membership.crashes).to.equal(1);
    expect(membership.suspected).to.be.greaterThan(0);
    expect(membership.dead).to.deep.equal({ rightly: 1, 'cut-off': 0, falsely: 0 });
    const { suspicionMs, deathMs } = membership;
    expect([suspicionMs.count, deathMs.count]).to.deep.equal([1, 1]);
    expect(suspicionMs.p50).to.be.within(500, 3_000);
    // In a cluster of two, a suspicion lasts four seconds.
    expect(deathMs.p50! - suspicionMs.p50!).to.equal(4_000);
    expect(discovery.removed).to.equal(1);
  });

  it('reports no suspicions or deaths in a run without faults', () => {
    const { membership, discovery } = summaryOf();
    const none = { count: 0, p50: null, p99: null };
    expect(membership).to.deep.equal({
      suspected: 0,
      refuted: 0,
      dead: { rightly: 0, 'cut-off': 0, falsely: 0 },
      left: 0,
      crashes: 0,
      suspicionMs: none,
      deathMs: none,
    });
    const { joined, removed, sessionsUp, sessionsDown, clusters, quarantined } = discovery;
    expect([joined, removed, sessionsUp, sessionsDown, quarantined]).to.deep.equal([4, 0, 2, 0, 0]);
    expect(clusters, 'each bridge has discovered the other cluster').to.equal(2);
  });

  it('classifies a declared death by whether the node was down, partitioned, just restarted or healthy', () => {
    const cut = { kind: 'cut', from: ['france/compute'], to: ['france'], bothWays: true } as const;
    expect(giveUp(...watched(12))).to.deep.equal(['falsely']);
    expect(giveUp(...watched(12, { kind: 'crash', ...at(10, 20) }))).to.deep.equal(['rightly']);
    expect(giveUp(...watched(12, { kind: 'pause', ...at(10, 20) }))).to.deep.equal(['rightly']);
    expect(giveUp(...watched(12, { ...cut, atUs: 10e6, untilUs: 20e6 }))).to.deep.equal(['cut-off']);
    expect(giveUp(...watched(12, { kind: 'crash', ...at(10, 11.5) }))).to.deep.equal(['rightly']);
    expect(giveUp(...watched(14, { kind: 'crash', ...at(10, 11.5) }))).to.deep.equal(['falsely']);
  });
});
