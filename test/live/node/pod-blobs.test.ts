import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import type { Ref } from '../../../core/kernel/shape.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { chunkPathOf } from '../../../live/devices/chunk-files.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { PodBlobs } from '../../../live/node/pod-blobs.ts';
import { AT_HOME } from '../../support/pods.ts';
import { ModelCluster } from '../support/model-cluster.ts';
import { pilotNode, until } from '../support/pilot.ts';

describe('pod contents on a compute node', () => {
  function stage() {
    const jobs: { isStarted: boolean; readonly fetches: { readonly contents: Ref[] }[] }[] = [];
    const contents = new Contents();
    void new PodBlobs({ compute: { jobs } } as unknown as Node, contents);
    const diary = contents.putPrivate(Buffer.from('a diary'))!;
    jobs.push(...[1, 2].map(() => ({ isStarted: false, fetches: [{ contents: [diary] }] })));
    const isKept = async (): Promise<boolean> => {
      contents.pods.collectSoon();
      await nextTurn();
      return contents.get(diary) !== undefined;
    };
    return { jobs, isKept };
  }

  it('R6.1-2: are dropped once the last job that needs them has started', async () => {
    const { jobs, isKept } = stage();
    jobs[0]!.isStarted = true;
    expect(await isKept(), 'another job still needs the contents').to.equal(true);
    jobs[1]!.isStarted = true;
    expect(await isKept()).to.equal(false);
  });

  it('R6.1-2: are dropped soon after the job that needed them is abandoned', async () => {
    const { jobs, isKept } = stage();
    expect(await isKept()).to.equal(true);
    jobs.length = 0;
    expect(await isKept()).to.equal(false);
  });
});

describe('pod data in a live cluster', function () {
  this.timeout(90_000);
  const PHOTO = Buffer.alloc(1_500_000, 'a photo');
  let town: ModelCluster;
  let onDownload: ((host: string) => void) | undefined;

  before(async () => {
    const hostNamed = (name: string) => pilotNode(`france/${name}`, 'eu/fr', ['gateway', 'pod-host']);
    const podStorage = { availableBytes: 1e6, maxPodBytes: 1e6, encryption: true };
    const specs = [
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      ...['paris', 'lyon'].map(hostNamed),
      { ...hostNamed('small'), attestedTrust: 3, podStorage },
    ];
    town = await ModelCluster.open(specs, [], (name, listener) => (request, response) => {
      if (request.url === `/v1/contents/${hashBytes(PHOTO)}`) onDownload?.(name.split('/')[1]!);
      listener(request, response);
    });
  });

  after(() => town?.close());

  const annAt = (name: string): PodOwner =>
    new PodOwner(openIdentity(town.path('ann')), [town.node(name).url]);
  const write = (number: number, encryptionRequired: boolean): Promise<unknown> =>
    annAt('front').write(
      annAt('front').signPolicy(number, 1, 'eu/fr', { ...AT_HOME, encryptionRequired }),
      PHOTO,
    );
  const readAt = async (name: string, number: number): Promise<string> =>
    hashBytes((await annAt(name).read(number)).versions[0]!.bytes);

  it('stays in no buffer after encrypted writes and reads, and never reaches a host without room', async () => {
    for (const number of [1, 2]) await write(number, true);
    for (const name of ['front', 'paris']) expect(await readAt(name, 1)).to.equal(hashBytes(PHOTO));
    const heldBytes = (): number[] =>
      town.nodes.map(
        ({ live: { contents } }) =>
          contents.totalBytes + contents.pods.usedBytes.relayed + contents.pods.usedBytes.stored,
      );
    await until(() => heldBytes().every((bytes) => bytes === 0), 10_000);
    expect(heldBytes()).to.deep.equal([0, 0, 0, 0]);
    expect(town.node('small').live.transport.carrier.fetchedBytes).to.equal(0);
  });

  it('R6.1-9: is repaired after a read finds damage, and the reader gets the right bytes', async () => {
    await write(3, false);
    const chunk = chunkPathOf(annAt('front').podId(3), hashBytes(PHOTO));
    const pathAt = (name: string): string => join(town.node(name).live.folder, chunk);
    const areIntact = (): boolean =>
      ['paris', 'lyon'].map(pathAt).every((path) => existsSync(path) && readFileSync(path).equals(PHOTO));
    await until(areIntact, 30_000);
    // The gateway chooses a host by round trips that it keeps measuring, so an earlier read does not predict its choice.
    let server = '';
    onDownload = (host) => {
      onDownload = undefined;
      server = host;
      writeFileSync(pathAt(host), 'X', { flag: 'r+' });
    };
    expect(await readAt('front', 3), 'through another gateway').to.equal(hashBytes(PHOTO));
    expect(server).to.be.oneOf(['paris', 'lyon']);
    await until(areIntact, 20_000);
    rmSync(pathAt(server));
    expect(await readAt(server, 3), 'at the host itself').to.equal(hashBytes(PHOTO));
    await until(areIntact, 20_000);
  });
});
