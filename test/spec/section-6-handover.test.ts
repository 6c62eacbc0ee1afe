import { expect } from 'chai';
import fc from 'fast-check';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { codeOf } from '../../core/wording/reason.ts';
import { leave, restart, setStorage, startHosts } from '../support/large-pods.ts';
import { holdersOf } from '../support/pods.ts';
import { SECOND_US, type Rig } from '../support/rig.ts';
import { testSeed } from '../support/seeds.ts';

const THREE = ['eu/fr', 'eu/fr', 'eu/fr'];

function stage(...how: Parameters<typeof startHosts>) {
  const { rig, ann, home, hosts } = startHosts(...how);
  expect(ann.write(home, 'diary', [], 10 * SECOND_US)?.kind).to.equal(kinds.POD_WRITTEN);
  const holders = (): string[] => holdersOf(rig, ann.podId());
  return { rig, hosts, holders, spare: hosts.find((host) => !holders().includes(host))! };
}

const remainingOn = (rig: Rig, host: string) =>
  rig.node(host).affiliation!.leaving!.remaining.map(({ what }) => codeOf(what));

const erasuresIn = ({ notes }: Rig) =>
  notes
    .map(({ body }) => body as kinds.Noted)
    .filter(({ note }) => note === kinds.NOTE_POD_GONE)
    .map(({ why }) => codeOf(why));

describe('§6.1 Handovers', () => {
  it('R6.1-9: a leaving host keeps its replica while the second host is down, and says why', () => {
    const { rig, holders, spare } = stage(THREE, { encryptionRequired: true }, { podCopies: 2 });
    const [leaving, staying] = holders();
    rig.crash(spare);
    leave(rig, leaving);
    rig.advance(60 * SECOND_US);
    expect(holders()).to.have.members([leaving, staying]);
    expect(remainingOn(rig, leaving)).to.include('pods-await-host');
    restart(rig, spare);
    rig.advance(30 * SECOND_US);
    expect(holders()).to.have.members([staying, spare]);
    expect(erasuresIn(rig)).to.deep.equal(['handed-over']);
  });

  it('R6.1-9: a restarted host waits for a host that it has not heard from since', () => {
    const { rig, holders } = stage(THREE);
    rig.crash('host-3');
    rig.advance(40 * SECOND_US);
    restart(rig, 'host-1');
    rig.advance(10 * SECOND_US);
    leave(rig, 'host-1');
    rig.advance(60 * SECOND_US);
    expect(holders()).to.include('host-1');
  });

  it('R6.1-9: a leaving host waits for a host whose key store is still starting', () => {
    const { rig, holders, spare } = stage(THREE, { encryptionRequired: true }, { podCopies: 2 });
    const [leaving] = holders();
    rig.drops = ({ kind }) => kind === kinds.AGREED;
    restart(rig, spare);
    leave(rig, leaving);
    rig.advance(20 * SECOND_US);
    expect(holders()).to.include(leaving);
  });

  it('R6.1-9: a leaving host keeps its replica while the second host is full, and says why', () => {
    const { rig, holders, spare } = stage(THREE, {}, { podCopies: 2 });
    const [leaving, staying] = holders();
    setStorage(rig, spare, 10);
    leave(rig, leaving);
    rig.advance(60 * SECOND_US);
    expect(holders()).to.have.members([leaving, staying]);
    expect(remainingOn(rig, leaving)).to.include('pods-await-room');
    setStorage(rig, spare, 1e9);
    rig.advance(60 * SECOND_US);
    expect(holders()).to.have.members([staying, spare]);
  });

  it('R6.1-9: one replica is enough if no second host is eligible or podCopies is 1, and the host reports it', () => {
    for (const { rig, holders, spare } of [
      stage(['eu/fr', 'eu/fr', 'eu/de']),
      stage(THREE, {}, { podCopies: 1 }),
    ]) {
      rig.crash(spare);
      leave(rig, holders()[0]);
      rig.advance(60 * SECOND_US);
      expect(holders()).to.have.length(1);
      expect(erasuresIn(rig)).to.deep.equal(['one-replica-left']);
    }
  });

  it('R6.1-9: a restarted host does not wait for a host that has left', () => {
    const { rig, holders } = stage(THREE);
    leave(rig, 'host-3');
    rig.advance(40 * SECOND_US);
    restart(rig, 'host-1');
    rig.advance(10 * SECOND_US);
    leave(rig, 'host-1');
    rig.advance(20 * SECOND_US);
    expect(holders()).to.deep.equal(['host-2']);
  });

  it('R6.1-9: a surplus host and a leaving host do not both rely on the other', () => {
    const { rig, holders, spare } = stage(THREE, {}, { podCopies: 2 });
    const [leaving, staying] = holders();
    rig.crash(staying);
    rig.advance(45 * SECOND_US);
    // The substitute's last verification is delayed, and it misses the news of the departure.
    const delayed: Envelope[] = [];
    const delay = (envelope: Envelope): boolean => {
      const { kind, from, to, body } = envelope;
      const isLast = kind === kinds.POD_KEPT && body.isVerified === true && from === rig.peer(staying);
      return isLast && to === rig.peer(spare) && delayed.push(envelope) > 0;
    };
    rig.drops = delay;
    restart(rig, staying);
    rig.advance(15 * SECOND_US);
    rig.drops = (envelope) =>
      delay(envelope) || (envelope.kind === kinds.LEASED && envelope.from === rig.peer(leaving));
    leave(rig, leaving);
    for (let i = 0; i < 100 && holders().includes(leaving); i++) rig.advance(SECOND_US / 100);
    rig.deliver(delayed.at(-1)!);
    rig.pump();
    expect(holders()).to.have.members([staying, spare]);
  });

  it('R6.1-9: a write stays on two disks through any outages during a departure', () => {
    const outage = fc.record({ host: fc.nat(3), seconds: fc.integer({ min: 1, max: 50 }) });
    const outages = fc.array(outage, { minLength: 1, maxLength: 4 });
    const property = fc.property(
      outages,
      fc.boolean(),
      fc.boolean(),
      (changes, encryptionRequired, hasFour) => {
        const { rig, hosts, holders } = stage(
          hasFour ? [...THREE, 'eu/fr'] : THREE,
          { encryptionRequired },
          { podCopies: 2 },
        );
        const [leaving] = holders();
        const others = hosts.filter((host) => host !== leaving);
        const down = new Set<string>();
        for (const [i, { host, seconds }] of changes.entries()) {
          const name = others[host % others.length];
          if (down.delete(name)) restart(rig, name);
          else {
            down.add(name);
            rig.crash(name);
          }
          if (i === 0) leave(rig, leaving);
          for (let second = 0; second < seconds; second++) {
            rig.advance(SECOND_US);
            expect(holders().length).to.be.at.least(2);
          }
        }
        for (const name of down) restart(rig, name);
        rig.advance(60 * SECOND_US);
        expect(holders()).to.have.length(2).and.not.include(leaving);
      },
    );
    fc.assert(property, { seed: testSeed(619), numRuns: 15 });
  });
});
