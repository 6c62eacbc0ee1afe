import { expect } from 'chai';
import { areHostsChanging, isNeededForKeys } from '../../../core/node/majorities.ts';
import type { NodeReport } from '../../../live/host/node-report.ts';
import { stopVerdictOf } from '../../../live/host/stop-verdict.ts';
import { podHealthOf } from '../../../live/node/pod-health.ts';
import { HostCluster } from '../../core/majority/host-cluster.ts';
import { SECOND_US } from '../../support/rig.ts';

const [first, second, third, fourth, fifth] = new HostCluster().ranked;

function isSafeToStop(cluster: HostCluster, name: string): boolean {
  const node = cluster.node(name);
  const now = cluster.nowOf(cluster.station(name));
  const report = {
    pods: podHealthOf(node, new Map(), now),
    areHostsChanging: areHostsChanging(node),
    isNeededForKeys: isNeededForKeys(node),
  };
  return stopVerdictOf(report as NodeReport)!.isSafe;
}

/** Lets a started host join, and waits for the first moment at which all these hosts say that they are safe to stop. */
function awaitSafety(cluster: HostCluster, names: string[]): void {
  const endUs = cluster.nowUs + 15 * SECOND_US;
  do {
    expect(cluster.nowUs, 'the time without a yes').to.be.below(endUs);
    cluster.wait(0.1);
  } while (!names.every((name) => isSafeToStop(cluster, name)));
}

describe('"Safe to stop" while the hosts change', () => {
  const GROWTH: Record<string, (cluster: HostCluster) => void> = {
    'two hosts join one': (cluster) => cluster.found(first).add(second, third),
    'a host joins two': (cluster) => cluster.found(first, second).add(third),
  };
  for (const [title, grow] of Object.entries(GROWTH)) {
    it(`R6.1-11: waits until the other two can share pods and accept keys, after ${title}`, () => {
      const cluster = new HostCluster();
      grow(cluster);
      awaitSafety(cluster, [first]);
      cluster.stop(first);
      cluster.wait(40);
      expect([cluster.reads(cluster.ben, second), cluster.acceptsKey(second)]).to.deep.equal([true, true]);
    });

    it(`R6.1-12: waits until the stopped cluster can lose a disk, after ${title}`, () => {
      const cluster = new HostCluster();
      grow(cluster);
      awaitSafety(cluster, cluster.running);
      cluster.stop(first, second, third);
      cluster.wipe(first);
      cluster.restart(second, third);
      cluster.wait(40);
      expect([cluster.reads(cluster.ben, first), cluster.acceptsKey(first)]).to.deep.equal([true, true]);
    });
  }

  it('R6.1-11: waits until the new disk of a pod host counts', () => {
    const cluster = new HostCluster().found(first, second, third);
    cluster.wipe(third);
    awaitSafety(cluster, cluster.running);
    cluster.stop(first);
    cluster.wait(40);
    expect(cluster.reads(cluster.ben, second)).to.equal(true);
  });

  it('does not wait for a host that is down, or for one that has left', () => {
    const cluster = new HostCluster().found(first, second, third, fourth);
    expect(cluster.leave(fourth)).to.equal(true);
    cluster.add(fifth);
    cluster.stop(fifth);
    cluster.wait(40);
    expect(cluster.running.filter((name) => areHostsChanging(cluster.node(name)))).to.deep.equal([]);
  });

  it('does not wait for a change that has no majority', () => {
    const cluster = new HostCluster().found(first, second, third);
    cluster.stop(second, third);
    for (const name of [second, third]) cluster.wipe(name);
    cluster.wait(40);
    expect(cluster.isLeased(first)).to.equal(false);
    expect(cluster.running.filter((name) => areHostsChanging(cluster.node(name)))).to.deep.equal([]);
  });
});

describe('"Safe to stop" while a host is down', () => {
  for (const [size, isSafe] of [
    [4, false],
    [5, true],
  ] as const)
    it(`says ${isSafe ? 'yes' : 'no'} for one of ${size}, as the others then ${isSafe ? 'accept' : 'refuse'} API keys`, () => {
      const cluster = new HostCluster().found(...[first, second, third, fourth, fifth].slice(0, size));
      cluster.stop(fourth);
      cluster.wait(60);
      const answer = isSafeToStop(cluster, third);
      cluster.stop(third);
      cluster.wait(40);
      expect([answer, cluster.acceptsKey(first)]).to.deep.equal([isSafe, isSafe]);
    });
});
