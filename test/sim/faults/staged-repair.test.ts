import { expect } from 'chai';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { STORED } from '../../../core/schema/kinds.ts';
import { stagedKey } from '../../../core/schema/pod-chunks.ts';
import { completeWrite } from '../../../sim/devices/disk.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { envelopeOf } from '../../support/rig.ts';
import { podScenario } from '../support/pod-scenario.ts';

describe('a simulated disk', () => {
  it('repairs a damaged chunk that an unfinished upload also names, as a live disk does', () => {
    const { world } = simulate(podScenario({ people: 1, readsPpm: 0 }));
    const [, host] = world.machines;
    const { disk } = host;
    const [{ id: pod, requests }] = world.podOwners.pods;
    const chunk = requests.at(-1)!.content!;
    const stage = (damaged: string[]): void => {
      const record = recordOf({ podStaged: { pod, chunks: [chunk], damaged } });
      const done = envelopeOf(STORED, 0, 0, {});
      disk.writes = [{ n: done.n, writes: [{ key: stagedKey(pod), record }] }];
      completeWrite(world, host, done);
    };
    disk.clearMemory();
    stage([]);
    disk.damaged.add(chunk.hash);
    stage([chunk.hash]);
    expect(disk.isDamaged(chunk.hash), 'the bytes have not arrived').to.equal(true);
    disk.podBuffer.has = (hash) => hash === chunk.hash;
    stage([chunk.hash]);
    expect(disk.isDamaged(chunk.hash)).to.equal(false);
  });
});
