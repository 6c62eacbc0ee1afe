import { expect } from 'chai';
import fc from 'fast-check';
import { createRandom, drawBelow } from '../../../core/kernel/rng.ts';
import { areHostsChanging } from '../../../core/node/majorities.ts';
import { itProperty } from '../../support/property.ts';
import { SECOND_US } from '../../support/rig.ts';
import { HostCluster, NAMES } from './host-cluster.ts';

const ACTS = [
  'add',
  'stop',
  'start',
  'swap',
  'wipe',
  'back up',
  'restore',
  'leave',
  'remove',
  'partition',
  'heal',
  'restrict',
] as const;

const histories = fc.record({
  founders: fc.shuffledSubarray(NAMES, { minLength: 1 }),
  /** Lost messages stretch reconfigurations, so that the next step interrupts them. */
  lossPercent: fc.constantFrom(0, 0, 10, 30),
  steps: fc.array(
    fc.record({
      act: fc.constantFrom(...ACTS, 'add', 'stop', 'swap', 'restrict', 'restrict'),
      pick: fc.nat(59),
      seconds: fc.constantFrom(0, 1, 3, 12, 35),
    }),
    { minLength: 8, maxLength: 20 },
  ),
});

/** Applies steps to a cluster, and remembers what the owners were told. */
class History {
  readonly cluster: HostCluster;
  confirmedVersion = 0;
  isUnshared = false;
  revokedUs = Infinity;
  private version = 1;
  /** One founder keeps its disk and its admission. A cluster that loses every disk starts again by design. */
  private readonly survivor: string;

  constructor(founders: string[]) {
    this.cluster = new HostCluster().found(...founders);
    this.survivor = founders[0];
  }

  apply(act: (typeof ACTS)[number], pick: number): void {
    const { cluster } = this;
    const { admitted, departed, running } = cluster;
    const stopped = admitted.filter((name) => !running.includes(name));
    const expendable = admitted.filter((name) => name !== this.survivor);
    const withOne = (names: string[], run: (name: string) => unknown) =>
      names.length > 0 && run(names[pick % names.length]);
    const acts = {
      add: () =>
        withOne(
          NAMES.filter((name) => ![...admitted, ...departed].includes(name)),
          (name) => cluster.add(name),
        ),
      stop: () => withOne(running, (name) => cluster.stop(name)),
      start: () => withOne(stopped, (name) => cluster.restart(name)),
      swap: () => {
        if (stopped.length === 0) return;
        cluster.stop(...running);
        cluster.restart(...stopped);
      },
      wipe: () => withOne(expendable, (name) => cluster.wipe(name)),
      'back up': () => withOne(admitted, (name) => cluster.backUp(name)),
      restore: () => withOne(expendable, (name) => cluster.restore(name)),
      leave: () =>
        withOne(
          expendable.filter((name) => running.includes(name)),
          (name) => cluster.leave(name) || cluster.remove(name),
        ),
      remove: () => withOne(expendable, (name) => cluster.remove(name)),
      partition: () => (cluster.cutOff = NAMES.filter((_, i) => (pick >> i) & 1)),
      heal: () => (cluster.cutOff = []),
      restrict: () => withOne(running, (name) => this.restrict(name)),
    };
    acts[act]();
  }

  /** A host with a lease may serve readers and copy pods, so it must know every confirmed change. */
  check(): void {
    const { cluster } = this;
    for (const name of cluster.running) {
      if (cluster.nowUs > this.revokedUs + 30 * SECOND_US)
        expect(cluster.acceptsKey(name), `${name} accepts the key`).to.equal(false);
      if (!cluster.isLeased(name)) continue;
      const metadata = cluster.node(name).pods!.entries.get(cluster.ann.podId())?.metadata;
      expect(metadata?.policy?.terms.version ?? 0, `the policy at ${name}`).to.be.at.least(
        this.confirmedVersion,
      );
      if (this.isUnshared)
        expect(metadata?.consentLog.all ?? null, `the withdrawal at ${name}`).not.to.equal(null);
    }
  }

  private restrict(at: string): void {
    const { cluster } = this;
    if (cluster.revokeKey(at)) this.revokedUs = Math.min(this.revokedUs, cluster.nowUs);
    if (cluster.setPolicy(at, ++this.version)) this.confirmedVersion = this.version;
    this.isUnshared ||= cluster.unshare(at);
  }
}

describe('random changes of one to five hosts', () => {
  itProperty(
    'R6.1-11: undo no confirmed policy, withdrawal or key revocation, and need at most one order afterwards',
    histories,
    ({ founders, lossPercent, steps }) => {
      const history = new History(founders);
      const { cluster } = history;
      const isPartitioned = cluster.drops;
      const random = createRandom([1, 2, 3, 4]);
      cluster.drops = (envelope) =>
        isPartitioned(envelope) ||
        (cluster.stations.has(envelope.from) &&
          cluster.stations.has(envelope.to) &&
          drawBelow(random, 100) < lossPercent);
      const watch = (seconds: number) => {
        for (let i = 0; i < seconds; i++) {
          cluster.wait(1);
          history.check();
        }
      };
      for (const { act, pick, seconds } of steps) {
        history.apply(act, pick);
        history.check();
        watch(seconds);
      }

      cluster.drops = () => false;
      cluster.restart(...cluster.admitted);
      watch(40);
      const changing = cluster.running.filter((name) => areHostsChanging(cluster.node(name)));
      expect(changing, 'the hosts that still ask their owners to wait').to.deep.equal([]);
      if (history.isUnshared) expect(cluster.reads(cluster.ben, founders[0])).to.equal(false);
      const { body } = cluster.reset(founders[0]);
      if (!steps.some(({ act }) => /wipe|restore|remove|leave/.test(act)))
        expect(body, 'the order, although no disk was lost').to.deep.equal({
          podHosts: null,
          keyHosts: null,
        });
      cluster.wait(15);
      expect(cluster.running.filter((name) => !cluster.isLeased(name))).to.deep.equal([]);
      return history.confirmedVersion > 0 || history.revokedUs < Infinity;
    },
    { seed: 611, runs: 200 },
  );
});
