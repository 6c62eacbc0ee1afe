import { expect } from 'chai';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Left } from '../../../../core/membership/affiliation-bodies.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { podKey } from '../../../../core/schema/pod-records.ts';
import { CHUNK_BYTES } from '../../../../core/schema/pod-version.ts';
import { holdersOf, podCluster, PodOwner, signPolicy } from '../../../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../../../support/rig.ts';

const CHUNKS = 40;

/** Has host-1 leave while it has the only replica of a large pod. A stalled handover ends after a minute. */
function leaveWithLargePod(prepare: (rig: Rig) => void) {
  const rig = new Rig(podCluster(['eu/fr', 'eu/fr'], { parameters: { podMoveUs: 60 * SECOND_US } })).start();
  const ann = new PodOwner(rig);
  const pod = ann.podId();
  ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'last');
  const { copy } = rig.station('host-1').disk.get(podKey(pod))!.pod!;
  const chunks = Array.from({ length: CHUNKS }, (_, i) => ({
    hash: `${i}`,
    sizeBytes: CHUNK_BYTES,
    keyId: 0,
  }));
  const versions = [{ ...copy.versions[0], chunks }];
  rig.station('host-1').disk.set(podKey(pod), recordOf({ pod: { pod, copy: { ...copy, versions } } }));
  rig.station('host-2').disk.delete(podKey(pod));
  prepare(rig);
  for (const name of ['host-1', 'host-2']) rig.boot(name);
  rig.pump();
  rig.advance(5 * SECOND_US);
  rig.deliver(envelopeOf(kinds.LEAVE, rig.peer('operator 1 of europe'), rig.peer('host-1'), {}));
  const left = () => rig.mail.find(({ kind }) => kind === kinds.LEFT)?.body as Left | undefined;
  return { rig, pod, left };
}

describe('the handover of one large pod', () => {
  it('outlasts the limit for a stalled handover while its chunks move', () => {
    const delayed: Envelope[] = [];
    const { rig, pod, left } = leaveWithLargePod((rig) => {
      rig.drops = (envelope) => envelope.kind === kinds.POD_CHUNK && delayed.push(envelope) > 0;
    });
    for (let i = 0; i < 2 * CHUNKS && left() === undefined; i++) {
      rig.advance(3 * SECOND_US);
      if (delayed.length > 0) rig.deliver(delayed.shift()!);
      rig.pump();
    }
    expect(left()?.stayingCount).to.equal(0);
    expect(holdersOf(rig, pod)).to.deep.equal(['host-2']);
  });

  it('ends if the receiver starts again and again, because its disk fills', () => {
    const { rig, pod, left } = leaveWithLargePod((rig) => {
      rig.failsToStore = ({ body }) =>
        (body as kinds.Store).writes.some(
          ({ record }) => (record?.podStaged?.chunks.length ?? 0) > CHUNKS / 2,
        )
          ? DISK_FULL
          : null;
    });
    rig.advance(600 * SECOND_US);
    expect(left()?.staying).to.deep.equal([pod]);
  });
});
