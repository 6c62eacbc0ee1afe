import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Caller } from '../../../live/client/caller.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { NodeChild } from '../../../live/pilot/node-child.ts';
import {
  CHUNK_BYTES,
  versionDescription,
  MODEL,
  ModelCluster,
  modelClusterNode,
  writeModel,
} from './model-cluster.ts';
import { askUntil, expectReplays, pilotNode, readMetric, sleep, until } from './pilot.ts';
import { describeLong } from '../../support/long.ts';

/** Seeded, to make failures reproducible. The machine's timing adds enough randomness. */
function createDraw(seed: number): (below: number) => number {
  let word = seed;
  return (below) => {
    word = (Math.imul(word, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((word / 2 ** 32) * below);
  };
}

/** A node pulls a model from two others, and is killed repeatedly during the download. */
export function describeKilledPull(kills: number, sizeBytes: number): void {
  describeLong('R7.2-1: a model download interrupted by crashes', function () {
    this.timeout(300_000);
    let town: ModelCluster;
    let child: NodeChild | null = null;

    before(async () => {
      const puller = { ...modelClusterNode('france/puller'), wantedModels: [MODEL] };
      const nodes = [
        pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
        modelClusterNode('france/one'),
        modelClusterNode('france/two'),
        puller,
      ];
      town = await ModelCluster.open(nodes, [], undefined, ['france/puller']);
    });

    after(async () => {
      await child?.stop();
      await town?.close();
    });

    const served = (): number =>
      ['one', 'two'].reduce((sum, name) => sum + town.node(name).live.transport.carrier.servedBytes, 0);

    async function boot(): Promise<{ child: NodeChild; url: string }> {
      const member = town.apart[0]!;
      const started = new NodeChild(member, () => undefined);
      await started.waitFor('listening');
      started.send({ type: 'start', startedWallUs: Date.now() * 1_000 });
      return { child: started, url: member.url };
    }

    it(`loses at most one chunk in each of ${kills} crashes, and ends with an identical model that runs`, async () => {
      const path = town.path('model.onnx');
      writeModel(path, sizeBytes);
      const bytes = readFileSync(path);
      const release = await town.publish('one', path, versionDescription(1), null);
      expect(release.chunks.length).to.be.greaterThan(kills);
      expect(
        await until(() => town.node('two').live.driver.node.models!.registry.entries.size === 1, 10_000),
      ).to.equal(true);
      await town.node('two').models.pullModel(MODEL);
      const before = served();
      const draw = createDraw(7);
      for (let killed = 0; killed < kills; killed++) {
        const from = served();
        ({ child } = await boot());
        const chunks = 1 + (draw(3) === 0 ? 1 : 0);
        const isUnderWay = (): boolean => served() - from > (chunks - 1) * CHUNK_BYTES;
        // Poll often, because a chunk takes only a few milliseconds.
        for (const endMs = performance.now() + 60_000; !isUnderWay() && performance.now() < endMs;)
          await sleep(1);
        expect(isUnderWay(), `after ${killed} kills`).to.equal(true);
        await sleep(draw(25));
        await child.kill();
      }
      const last = await boot();
      child = last.child;
      const [member] = town.apart as [(typeof town.apart)[0]];
      const caller = await Caller.open(last.url, openIdentity(town.path('nobody')));
      const held = async (): Promise<number> => {
        const response = await fetch(`${last.url}/v1/models`);
        const { models } = (await response.json()) as { models?: { versions: { held: number }[] }[] };
        return models?.[0]?.versions[0]?.held ?? 0;
      };
      for (let i = 0; i < 600 && (await held()) < release.chunks.length; i++) await sleep(100);
      caller.close();
      expect(await held()).to.equal(release.chunks.length);
      const fetched = served() - before;
      expect(fetched).to.be.at.least(bytes.length - CHUNK_BYTES);
      expect(fetched).to.be.at.most(bytes.length + kills * CHUNK_BYTES);
      const pulled = release.chunks.map(({ hash }) => readFileSync(join(member.folder, 'contents', hash)));
      expect(Buffer.concat(pulled).equals(bytes)).to.equal(true);
      // The last boot fetched less than the whole model, so it resumed the download.
      const { '': fetchedLast } = await readMetric(last.url, 'content_fetched_bytes_total');
      expect(fetchedLast).to.be.lessThan(bytes.length);

      // Routing picks one of the three holders at random, so repeat the request until this node serves it.
      const question = { model: MODEL, text: 'Where does the water go?' };
      const reply = await askUntil(
        town.node('front').url,
        question,
        ({ body }) => body['servedBy'] === 'france/puller',
        30_000,
      );
      expect(reply.body['servedBy']).to.equal('france/puller');
      await child.stop();
      expectReplays({ nodes: [{ ...member, url: last.url } as never] });
    });
  });
}
