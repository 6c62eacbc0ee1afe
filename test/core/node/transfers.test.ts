import { expect } from 'chai';
import fc from 'fast-check';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { NETWORK } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { chunksOn, fileOf, look, refusalIn, startHosts, Upload } from '../../support/large-pods.ts';
import { checkProperty } from '../../support/property.ts';
import { createCluster, putOnDisk, release, versionAt } from '../../support/publisher.ts';
import { envelopeOf, OpenRig, SECOND_US, type Rig } from '../../support/rig.ts';

const FRANCE = ['eu/fr', 'eu/fr', 'eu/fr'];

/** Holds back the envelopes of one kind between nodes, and reports on them as the drivers do. */
function slowDown(rig: Rig, kind: number, pod = '') {
  const held: Envelope[] = [];
  rig.drops = (one) =>
    one.kind === kind && ![one.from, one.to].includes(rig.peer('ann')) && held.push(one) > 0;
  const move = (seconds: number): void => {
    for (let i = 0; i < seconds; i++) {
      for (const { from, to, origin, originBoot, n, attempt } of held)
        for (const isIncoming of [true, false]) {
          const body = { kind, pod, isIncoming, peer: isIncoming ? from : to };
          const id = { origin, originBoot, n, attempt };
          rig.wire.push(envelopeOf(kinds.TRANSFERRING, NETWORK, isIncoming ? to : from, body, id));
        }
      rig.pump();
      rig.advance(SECOND_US);
    }
  };
  const finish = (): void => {
    rig.drops = () => false;
    rig.wire.push(...held);
    rig.pump();
  };
  return { held, move, finish };
}

describe('timeouts during a slow transfer', () => {
  it('R5.2-5: a read stays at its host while bytes move, and tries the next host after they stop', () => {
    const { rig, ann, home } = startHosts(FRANCE);
    ann.write(home, 'photo');
    const { held, move } = slowDown(rig, kinds.POD_FOUND);
    look(ann, { waitUs: 0 });
    move(5);
    expect(held).to.have.length(1);
    rig.advance(3 * SECOND_US);
    expect(held).to.have.length(2);
    rig.advance(3 * SECOND_US);
    expect(refusalIn(rig.mail.at(-1)!)).to.equal('no answer in time');
  });

  for (const [name, kind] of Object.entries({ primary: kinds.POD_WRITE, 'second host': kinds.POD_CHUNK }))
    it(`R5.2-5: a write that is on its way to the ${name} is sent once, and ends at its deadline as in progress`, () => {
      const { rig, ann, home } = startHosts(FRANCE);
      ann.write(home, 'old');
      const { move } = slowDown(rig, kind, ann.podId());
      const before = rig.sent.length;
      new Upload(ann, home, fileOf('photo', 1)).complete(null, 0);
      move(11);
      const writes = rig.sent
        .slice(before)
        .filter((one) => one.kind === kinds.POD_WRITE && one.from !== ann.peer);
      expect(writes).to.have.length(1);
      expect(refusalIn(rig.mail.at(-1)!)).to.include('still moving');
    });

  it('R5.2-5: a replica’s chunk is requested once, however long it moves', () => {
    checkProperty(
      fc.integer({ min: 5, max: 120 }),
      (seconds) => {
        const { rig, ann, home, hosts } = startHosts(FRANCE.slice(1));
        const { held, move, finish } = slowDown(rig, kinds.POD_CHUNK, ann.podId());
        new Upload(ann, home, fileOf('photo', 1)).complete();
        move(seconds);
        expect(held).to.have.length(1);
        finish();
        for (const host of hosts) expect(chunksOn(rig, host)).to.deep.equal(['photo-0']);
        return seconds > 30;
      },
      { seed: 525, runs: 12 },
    );
  });

  it('R5.2-5: an answer that moves for twice the timeout reaches the user, and is computed once', () => {
    const rig = new OpenRig().start();
    const { held, move, finish } = slowDown(rig, kinds.ANSWER);
    rig.ask('ann', 'front', 1);
    rig.pump();
    move(6);
    finish();
    expect([held.length, ...rig.outcomes('ann', 1).map(({ kind }) => kind)]).to.deep.equal([1, kinds.ANSWER]);
  });

  it('R5.2-5: a model’s chunk is accepted after it has moved for a minute', () => {
    const rig = createCluster(2);
    putOnDisk(rig, 'c1', release(rig, 1, 1), true);
    const { held, move, finish } = slowDown(rig, kinds.CHUNK);
    rig.start();
    move(60);
    expect(held).to.have.length(1);
    finish();
    rig.advance(5 * SECOND_US);
    expect(versionAt(rig, 'c2')).to.equal(1);
  });
});
