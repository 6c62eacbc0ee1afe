import { expect } from 'chai';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { fileOf, MIB, startHosts, Upload } from '../../../support/large-pods.ts';
import { holdersOf } from '../../../support/pods.ts';
import { SECOND_US } from '../../../support/rig.ts';

/** Returns the number of replicas after a minute in which one holder gets messages of a kind only every 3 s. */
function countReplicas(slowKind: number): number {
  const { rig, ann, home } = startHosts(Array(4).fill('eu/fr'), {}, { podWindowBytes: MIB });
  const delayed: Envelope[] = [];
  let slowHost: number | undefined;
  rig.drops = (envelope) => {
    if (envelope.kind === kinds.POD_CHUNK) slowHost ??= envelope.to;
    return envelope.kind === slowKind && envelope.to === slowHost && delayed.push(envelope) > 0;
  };
  new Upload(ann, home, fileOf('film', 60)).run();
  for (let i = 0; i < 20; i++) {
    rig.advance(3 * SECOND_US);
    for (const envelope of delayed.splice(0)) rig.deliver(envelope);
    rig.pump();
  }
  return holdersOf(rig, ann.podId()).length;
}

describe('a host that pulls a pod slowly', () => {
  it('R6.1-6: gets a substitute if its disk stalls on every write', () => {
    expect(countReplicas(kinds.STORED)).to.equal(3);
  });

  it('gets no substitute if it is only waiting for the chunks', () => {
    expect(countReplicas(kinds.POD_CHUNK)).to.equal(2);
  });
});
