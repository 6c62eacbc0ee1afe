import { mock } from 'node:test';
import { expect } from 'chai';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { AT_HOME } from '../../support/pods.ts';
import { ModelCluster } from '../support/model-cluster.ts';
import { pilotNode, until } from '../support/pilot.ts';

const PHOTO = Buffer.alloc(2_000_000, 'a photo');

describe('pod transfers that outlast a call', function () {
  this.timeout(120_000);
  let town: ModelCluster;
  before(async () => {
    town = await ModelCluster.open([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/home', 'eu/fr', ['pod-host']),
    ]);
  });
  after(() => town?.close());

  it('R5.2-5: an encrypted write and a read finish in a later call, and move each byte once', async () => {
    const annWith = (patienceMs: number): PodOwner =>
      new PodOwner(openIdentity(town.path('ann')), [town.node('front').url], { patienceMs });
    const write = (ann: PodOwner, number: number): Promise<unknown> =>
      ann.write(ann.signPolicy(number, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true }), PHOTO);
    await write(annWith(60_000), 1);
    const carriers = town.nodes.map(({ live }) => live.transport.carrier);
    const before = carriers.map(({ fetchedBytes }) => fetchedBytes);
    for (const { pacer } of carriers) pacer.bytesPerSecond = 40_000;
    const { mock: replies } = mock.method(town.node('front').live.visitors!, 'receive');

    // Both first calls end at their deadline, because the photo would take 50 s.
    const speedUp = async (): Promise<void> => {
      await until(() => replies.calls.filter(({ result }) => result).length >= 2, 60_000);
      for (const { pacer } of carriers) pacer.bytesPerSecond = 4e6;
    };
    const [{ versions }] = await Promise.all([annWith(5_000).read(1), write(annWith(5_000), 2), speedUp()]);
    expect(hashBytes(versions[0]!.bytes)).to.equal(hashBytes(PHOTO));
    for (const [i, { fetchedBytes }] of carriers.entries())
      expect(fetchedBytes - before[i]!).to.equal(PHOTO.length + 28);
  });
});
