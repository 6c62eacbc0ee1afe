import { expect } from 'chai';
import { TRIAL_PROMPT } from '../../../core/schema/device-bodies.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { deriveAgreement } from '../../../live/devices/encryption.ts';
import { InferenceJobs } from '../../../live/devices/inference-jobs.ts';
import { TINY_CHAT, TINY_EMBED } from '../inference/tiny-models.ts';
import {
  MODEL,
  ModelCluster,
  modelClusterNode,
  versionDescription,
  writeModel,
  writeWrongModel,
} from '../support/model-cluster.ts';
import { makeFolder, pilotNode, removeFolder, until } from '../support/pilot.ts';

describe('a live canary without requests', () => {
  let cluster: ModelCluster;

  before(async () => {
    cluster = await ModelCluster.open([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      { ...modelClusterNode('france/compute'), wantedModels: [MODEL] },
    ]);
  });
  after(() => cluster.close());

  it('R7.2-4: passes a working ONNX model, and rolls back one that loads but computes NaN', async () => {
    const { registry, currents } = cluster.node('compute').live.driver.node.models!;
    const publish = async (version: number, before: string | null, write: (path: string) => void) => {
      const path = cluster.path(`${version}.onnx`);
      write(path);
      const pointer = before === null ? null : { sequence: version - 1, id: before };
      const { id } = await cluster.publish('compute', path, versionDescription(version), pointer);
      const isOver = () => (before === null ? currents.get(MODEL)?.id === id : registry.verdicts.has(id));
      expect(await until(isOver, 25_000), `the rollout of version ${version} ends`).to.equal(true);
      return id;
    };
    const first = await publish(1, null, (path) => writeModel(path, 1, 1));
    const good = await publish(2, first, (path) => writeModel(path, 1, 2));
    const bad = await publish(3, good, writeWrongModel);
    expect([good, bad].map((id) => registry.verdicts.get(id)!.isGood)).to.deep.equal([true, false]);
    expect(await cluster.versionAt('compute')).to.equal(2);
  });
});

describe('a trial job on a live accelerator', () => {
  for (const [model, path, generatedTokens] of [
    ['language', TINY_CHAT, 2],
    ['embedding', TINY_EMBED, 0],
  ] as const)
    it(`R7.2-4: is answered by the tiny ${model} model`, async () => {
      const backend = await Accelerator.create({ models: [{ name: model, path }], provider: 'cpu' });
      const folder = makeFolder();
      try {
        const jobs = new InferenceJobs(new Contents(), deriveAgreement(openIdentity(folder)));
        const infer = {
          model,
          version: '',
          prompt: TRIAL_PROMPT,
          contexts: [],
          contextTokens: 4,
          maxTokens: 2,
        };
        const replies: unknown[] = [];
        await jobs.run(1, infer, { backend, model, provider: 'cpu' }, (_, body) => void replies.push(body));
        expect(replies[0]).to.include({ error: '', generatedTokens });
      } finally {
        await backend.close();
        removeFolder(folder);
      }
    });
});
