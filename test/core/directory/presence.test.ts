import { expect } from 'chai';
import { BEAT, MANIFEST, MANIFEST_WANTED, type Announcement, type Beat } from '../../../core/schema/kinds.ts';
import { FEDERATION, Rig, SECOND_US } from '../../support/rig.ts';
import { setServiceTime } from '../../support/service-time.ts';

const second = { ...FEDERATION[0], name: 'front-2' };

describe('a node’s presence reporting', () => {
  it('sends its version and load to every index node once a second', () => {
    const rig = new Rig([FEDERATION[0], second, FEDERATION[1]]).start();
    const from = rig.peer('compute-1');
    rig.sent.length = 0;
    rig.advance(10 * SECOND_US);
    const beats = rig.sent.filter((envelope) => envelope.kind === BEAT && envelope.from === from);
    expect(beats.map(({ to }) => to)).to.deep.equal(
      Array.from({ length: 10 }, () => [rig.peer('front'), rig.peer('front-2')]).flat(),
    );
    expect(new Set(beats.map(({ n }) => n)).size, 'each heartbeat has its own number').to.equal(10);
    const { version, load } = beats[0].body as Beat;
    const { epoch, manifestVersion } = rig.node('compute-1');
    expect(version).to.deep.equal({ epoch, version: manifestVersion });
    expect(load).to.deep.equal({
      running: 0,
      queued: 0,
      slots: 2,
      room: 6,
      serviceUs: 0,
      freeMemoryBytes: 16e9,
      installedModels: ['a'],
      loadedModels: ['a'],
      draining: false,
    });
  });

  it('reuses the heartbeat body until the load or version changes', () => {
    const rig = new Rig(FEDERATION.slice(0, 2)).start();
    const node = rig.node('compute-1');
    const bodyAfter = (change: () => void): Beat => {
      change();
      rig.sent.length = 0;
      rig.advance(SECOND_US);
      return rig.sent.find(({ kind, from }) => kind === BEAT && from === node.self)!.body as Beat;
    };
    const first = bodyAfter(() => undefined);
    expect(bodyAfter(() => undefined)).to.equal(first);
    const slower = bodyAfter(() => setServiceTime(rig, 'compute-1', 7));
    expect([slower.load.serviceUs, first.load.serviceUs]).to.deep.equal([7, 0]);
    expect(bodyAfter(() => node.manifestVersion++).version.version).to.equal(node.manifestVersion);
  });

  it('resends the manifest when an index node that missed it asks', () => {
    const rig = new Rig(FEDERATION.slice(0, 2));
    rig.boot('front');
    rig.pump();
    rig.drops = ({ kind, from }) => kind === MANIFEST && from === rig.peer('compute-1');
    rig.boot('compute-1');
    rig.pump();
    rig.drops = () => false;
    expect(rig.node('front').index!.directory.has(rig.peer('compute-1'))).to.equal(false);
    rig.advance(2 * SECOND_US);
    expect(
      rig.sent.some(({ kind, to }) => kind === MANIFEST_WANTED && to === rig.peer('compute-1')),
    ).to.equal(true);
    expect(rig.node('front').index!.directory.has(rig.peer('compute-1'))).to.equal(true);
  });

  it('announces the configured manifest with its attestations', () => {
    const rig = new Rig(FEDERATION.slice(0, 2)).start();
    const sent = rig.sent.find(({ kind, from }) => kind === MANIFEST && from === rig.peer('compute-1'))!;
    const { manifest, attestations } = sent.body as Announcement;
    expect(manifest).to.equal(rig.node('compute-1').config.manifest);
    expect(attestations.map(({ level }) => level)).to.deep.equal([4]);
  });
});
