import { expect } from 'chai';
import type { Pending } from '../../core/membership/affiliation-bodies.ts';
import {
  DiscoveryRefused,
  NodeDiscovery,
  type JoinOptions,
  type NodeManifest,
} from '../../live/node/cluster-discovery.ts';

/** A cluster with one member, `front` (gateway, index, bridge), and a gateway, `newcomer`, that is not admitted. */
export interface DiscoveryStage {
  discoveryOf(node: 'front' | 'newcomer', options?: JoinOptions): NodeDiscovery;
  manifestOf(node: 'front' | 'newcomer'): NodeManifest;
  /** Signs a pending application as the cluster's operators. */
  approve(pending: Pending): void;
  /** Names of the live members as the front sees them, sorted. */
  members(): string[];
  /** Runs the nodes until the promise settles. */
  settle<T>(promise: Promise<T>): Promise<T>;
  /** Runs the nodes until the condition holds. Returns false on timeout. */
  until(isSo: () => boolean): Promise<boolean>;
  close(): Promise<void>;
}

/** Defines the contract tests of `ClusterDiscovery` (§5.1) for a simulated or live driver. */
export function testClusterDiscovery(driver: string, setUp: () => Promise<DiscoveryStage>): void {
  describe(`R5.1-4: ClusterDiscovery, ${driver}`, function () {
    this.timeout(30_000);
    let stage: DiscoveryStage;
    before(async () => (stage = await setUp()));
    after(() => stage?.close());

    async function reasonOf(promise: Promise<unknown>): Promise<string> {
      try {
        await stage.settle(promise);
      } catch (error) {
        expect(error).to.be.instanceOf(DiscoveryRefused);
        return (error as Error).message;
      }
      return 'done';
    }

    it('discoverClusters lists the clusters that a bridge knows, including its own', async () => {
      const clusters = await stage.settle(stage.discoveryOf('front').discoverClusters());
      expect(clusters.map(({ name, region, isOwn }) => [name, region, isOwn])).to.deep.equal([
        ['france', 'eu/fr', true],
      ]);
      expect(clusters[0]!.id).to.match(/^[0-9a-f]{16,64}$/);
    });

    it('joinCluster rejects a wrong cluster or manifest with a reason', async () => {
      const newcomer = stage.discoveryOf('newcomer');
      const manifest = stage.manifestOf('newcomer');
      expect(await reasonOf(newcomer.joinCluster('atlantis', manifest))).to.match(/configured for france/);
      const other = { ...manifest, type: ['bridge' as const] };
      expect(await reasonOf(newcomer.joinCluster('france', other))).to.match(/the manifest differs/);
      expect(await reasonOf(newcomer.announceCapabilities(['gateway']))).to.match(/has not joined a cluster/);
    });

    it('joinCluster is pending with a ticket, and resolves when operators have signed it', async () => {
      let pending: Pending | null = null;
      const newcomer = stage.discoveryOf('newcomer', { onPending: (reported) => (pending = reported) });
      const joined = newcomer.joinCluster('france', stage.manifestOf('newcomer'));
      expect(await stage.until(() => pending !== null)).to.equal(true);
      expect(stage.members()).to.deep.equal(['front']);
      stage.approve(pending!);
      await stage.settle(joined);
      expect(await stage.until(() => stage.members().length === 2)).to.equal(true);
    });

    it('joining twice is a no-op, and only capabilities in the manifest can be announced', async () => {
      const newcomer = stage.discoveryOf('newcomer');
      await stage.settle(newcomer.joinCluster('france', stage.manifestOf('newcomer')));
      expect(stage.members()).to.deep.equal(['front', 'newcomer']);
      await stage.settle(newcomer.announceCapabilities(['gateway']));
      expect(await reasonOf(newcomer.announceCapabilities(['teleport']))).to.match(
        /teleport is not in the node's signed manifest/,
      );
    });

    it('leaveCluster removes the member, and leaving twice is a no-op', async () => {
      const newcomer = stage.discoveryOf('newcomer');
      await stage.settle(newcomer.leaveCluster('france'));
      expect(await stage.until(() => stage.members().length === 1)).to.equal(true);
      await stage.settle(newcomer.leaveCluster('france'));
    });
  });
}
