import { expect } from 'chai';
import { ModelRefused, type NodeModels } from '../../live/node/model-sync.ts';
import type { describeLong } from '../support/long.ts';

export const MODEL = 'lifeos/sense-maker-v1';

/**
 * A cluster of three compute nodes. The first two run version 1 of a model of which the region must keep a replica,
 * and the third runs nothing. A gateway can send requests to the model throughout.
 */
export interface ModelStage {
  modelsOf(node: 'first' | 'second' | 'third'): NodeModels;
  /** The publisher releases another version: a good one, or one that fails. */
  release(version: number, isGood: boolean): Promise<void>;
  /** Returns whether a node stores every chunk of the version that it runs. */
  isWhole(node: 'first' | 'second' | 'third'): boolean;
  /** Runs the nodes until the promise settles. */
  settle<T>(promise: Promise<T>): Promise<T>;
  /** Runs the nodes until the condition holds. Returns false on timeout. */
  until(isSo: () => boolean | Promise<boolean>): Promise<boolean>;
  close(): Promise<void>;
}

/** Defines the contract tests of `ModelSync` (§7.2) for a simulated or live driver. */
export function testModelSync(
  driver: string,
  setUp: () => Promise<ModelStage>,
  define: typeof describeLong = describe,
): void {
  define(`R5.1-4, R7.2-1: ModelSync, ${driver}`, function () {
    this.timeout(120_000);
    let stage: ModelStage;
    before(async () => (stage = await setUp()));
    after(() => stage?.close());

    async function reasonOf(promise: Promise<unknown>): Promise<string> {
      try {
        await stage.settle(promise);
      } catch (error) {
        expect(error).to.be.instanceOf(ModelRefused);
        return (error as Error).message;
      }
      return 'done';
    }

    it('checkVersion returns the installed and latest versions, or null if there is none', async () => {
      const first = await stage.settle(stage.modelsOf('first').checkVersion(MODEL));
      expect([first.installedVersion, first.latestVersion]).to.deep.equal([1, 1]);
      expect(first.installed).to.equal(first.latest);
      expect(first.installed).to.match(/^lifeos\/sense-maker-v1@sha256:[0-9a-f]+$/);
      const third = await stage.settle(stage.modelsOf('third').checkVersion(MODEL));
      expect([third.installed, third.latest]).to.deep.equal([null, first.latest]);
      const unknown = await stage.settle(stage.modelsOf('third').checkVersion('nobody/nothing'));
      expect([unknown.installed, unknown.latest, unknown.latestVersion]).to.deep.equal([null, null, 0]);
    });

    it('pullModel resolves when every chunk is stored, is idempotent, and rejects an unknown model', async () => {
      expect(stage.isWhole('third')).to.equal(false);
      await stage.settle(stage.modelsOf('third').pullModel(MODEL));
      expect(stage.isWhole('third')).to.equal(true);
      await stage.settle(stage.modelsOf('third').pullModel(MODEL));
      expect(await reasonOf(stage.modelsOf('third').pullModel('nobody/nothing'))).to.match(/^UNKNOWN_MODEL/);
    });

    it('updateModel resolves after a successful canary trial, and rejects after a rollback', async () => {
      await stage.release(2, true);
      const third = stage.modelsOf('third');
      const isKnown = async (version: number): Promise<boolean> =>
        (await third.checkVersion(MODEL)).latestVersion === version;
      expect(await stage.until(() => isKnown(2))).to.equal(true);
      await stage.settle(third.updateModel(MODEL));
      expect((await stage.settle(third.checkVersion(MODEL))).installedVersion).to.equal(2);
      await stage.release(3, false);
      expect(await stage.until(() => isKnown(3))).to.equal(true);
      expect(await reasonOf(third.updateModel(MODEL))).to.match(/failed its canary trial/);
      const { installedVersion, latestVersion } = await stage.settle(third.checkVersion(MODEL));
      expect([installedVersion, latestVersion]).to.deep.equal([2, 3]);
    });

    it('removeModel ignores an absent model, and refuses to drop the last replica that a region must keep', async () => {
      const remove = (name: 'first' | 'second' | 'third'): Promise<string> =>
        reasonOf(stage.modelsOf(name).removeModel(MODEL));
      expect(await reasonOf(stage.modelsOf('third').removeModel('nobody/nothing'))).to.equal('done');
      // Wait until every node runs version 2.
      const isEverywhere = async (): Promise<boolean> => {
        for (const name of ['first', 'second', 'third'] as const)
          if ((await stage.modelsOf(name).checkVersion(MODEL)).installedVersion !== 2) return false;
        return true;
      };
      expect(await stage.until(isEverywhere)).to.equal(true);
      expect(await remove('third')).to.equal('done');
      expect(stage.isWhole('third')).to.equal(false);
      // A node that agreed to keep its replica for that removal stays bound for a while.
      expect(await stage.until(async () => (await remove('second')) === 'done')).to.equal(true);
      let refused = '';
      const isSettled = async (): Promise<boolean> =>
        !(refused = await remove('first')).startsWith('OVERLOADED');
      expect(await stage.until(isSettled)).to.equal(true);
      expect(refused).to.match(/^NO_ELIGIBLE_NODE: this node has the last copy of \S+ that eu\/fr must keep/);
      expect(stage.isWhole('first')).to.equal(true);
    });
  });
}
