import { expect } from 'chai';
import fc from 'fast-check';
import { configure } from '../../../core/governance/rules/effects.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { itProperty } from '../../support/property.ts';
import { SECOND_US } from '../../support/rig.ts';
import { HostCluster } from './host-cluster.ts';

const { ranked } = new HostCluster();
const [first, second] = ranked;

/** Hosts under one log of removals and readmissions. Each host knows a prefix of it. */
class VotingHosts extends HostCluster {
  private readonly log: { host: string; isRemoval: boolean; fromWallUs: number }[] = [];

  decide(host: string, isRemoval: boolean): void {
    this.log.push({ host, isRemoval, fromWallUs: this.nowUs + this.wallOffsetUs });
  }

  learn(...names: string[]): void {
    const removals = this.log.filter(({ isRemoval }) => isRemoval);
    const inForce = removals.filter((one) => this.log.findLast(({ host }) => host === one.host) === one);
    for (const name of names) {
      const node = this.node(name);
      const { operators, threshold } = node.given.genesis;
      const effects = {
        settled: [],
        // The second term makes the configuration forget earlier removals.
        terms: [0, 1].map((fromWallUs) => ({ fromWallUs, operators: [...operators], threshold })),
        removedNodes: inForce.map(({ host }) => this.peer(host)),
        untilWallUs: NEVER_US,
        roles: null,
        removals: removals.map(({ host, fromWallUs }) => ({ node: this.peer(host), fromWallUs })),
      };
      const decided = configure(effects, node.given, 0);
      Object.assign(node, { given: { ...node.given, ...decided }, config: { ...node.config, ...decided } });
    }
  }
}

describe('the removal of half of the hosts', () => {
  for (const [removed, staying] of [
    [first, second],
    [second, first],
  ])
    it(`R8.2-13: stops no API key if the ${removed === first ? 'lower' : 'higher'} id goes, and the removed host refuses it`, () => {
      const cluster = new VotingHosts().found(first, second);
      cluster.decide(removed, true);
      cluster.learn(staying);
      for (let second = 0; second < 40; second++) {
        expect(cluster.acceptsKey(staying)).to.equal(true);
        cluster.wait(1);
      }
      expect(cluster.acceptsKey(removed)).to.equal(false);
      // The host with the lower id may have confirmed policies alone (R6.1-11).
      const podHosts = removed === first ? 1 : null;
      expect(cluster.reset(staying, true).body).to.deep.equal({ podHosts, keyHosts: null });
      expect(cluster.revokeKey(staying)).to.equal(true);
    });

  it('R6.1-11: does not let a readmitted host accept a key that was revoked while it was out', () => {
    const cluster = new VotingHosts().found(first, second);
    cluster.cutOff = [second];
    cluster.decide(second, true);
    cluster.learn(first);
    expect(cluster.revokeKey(first)).to.equal(true);
    cluster.wait(35);
    cluster.decide(second, false);
    cluster.decide(first, true);
    cluster.learn(second);
    cluster.wait(20);
    expect(cluster.acceptsKey(second)).to.equal(false);
  });

  itProperty(
    'R6.1-11: undoes no confirmed revocation, whichever hosts hear of removals and readmissions',
    fc.record({
      count: fc.constantFrom(2, 2, 3, 4),
      steps: fc.array(
        fc.record({
          act: fc.constantFrom('remove', 'remove', 'readmit', 'revoke', 'revoke', 'partition'),
          pick: fc.nat(11),
          informed: fc.nat(15),
          seconds: fc.constantFrom(1, 6, 32),
        }),
        { minLength: 5, maxLength: 10 },
      ),
    }),
    ({ count, steps }) => {
      const names = ranked.slice(0, count);
      const cluster = new VotingHosts().found(...names);
      let revokedUs = Infinity;
      for (const { act, pick, informed, seconds } of steps) {
        const some = names.filter((_, i) => (informed >> i) & 1);
        const host = names[pick % count];
        if (act === 'partition') cluster.cutOff = some;
        else if (act !== 'revoke') {
          cluster.decide(host, act === 'remove');
          cluster.learn(...some);
        } else if (cluster.revokeKey(host)) revokedUs = Math.min(revokedUs, cluster.nowUs);
        cluster.wait(seconds);
        if (cluster.nowUs > revokedUs + 30 * SECOND_US)
          expect(names.filter((name) => cluster.acceptsKey(name))).to.deep.equal([]);
      }
      return revokedUs < Infinity;
    },
    { seed: 8213, runs: 100 },
  );
});
