import { expect } from 'chai';
import { DISK } from '../../core/kernel/peers.ts';
import type { Left } from '../../core/membership/affiliation-bodies.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { PodWritten } from '../../core/schema/pod-records.ts';
import { vectorOf } from '../../core/schema/pod-version.ts';
import { codeOf } from '../../core/wording/reason.ts';
import {
  chunksOn,
  download,
  fileOf,
  foundIn,
  leave,
  look,
  MIB,
  pulledBy,
  refusalIn,
  restart,
  startHosts,
  Upload,
} from '../support/large-pods.ts';
import { holdersOf, signPolicy } from '../support/pods.ts';
import { envelopeOf, SECOND_US, type Rig } from '../support/rig.ts';

const MINUTE_US = 60 * SECOND_US;
const NO_SCRUB = { podScrubBytes: 0 };

function stage(...how: Parameters<typeof startHosts>) {
  const { rig, ann, home, hosts } = startHosts(...how);
  const { vector } = new Upload(ann, home, fileOf('film', 3)).run()!.body as PodWritten;
  rig.advance(10 * SECOND_US);
  const damagedOn = (host: string) => rig.damage.of(rig.station(host).disk);
  return { rig, ann, home, hosts, vector, damagedOn, from: rig.sent.length };
}

const notesOf = (rig: Rig, note: number) =>
  rig.notes
    .filter(({ body }) => (body as kinds.Noted).note === note)
    .map(({ from }) => rig.cast.nameOf(from));

/** Returns the reason codes with which a host ended its departure. */
function remainingOn(rig: Rig, host: string) {
  const left = rig.mail.find(({ kind, from }) => kind === kinds.LEFT && from === rig.peer(host))
    ?.body as Left;
  return (left.remaining ?? []).map(codeOf);
}

describe('§6.1 Verification of replicas', () => {
  it('R6.1-9: a leaving host repairs a damaged replica before it erases its own', () => {
    const { rig, ann, damagedOn, from } = stage(['eu/fr', 'eu/fr'], {}, NO_SCRUB);
    damagedOn('host-1').add('film-1');
    leave(rig, 'host-2');
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
    expect([...damagedOn('host-1')]).to.deep.equal([]);
    expect(pulledBy(rig, 'host-1', from)).to.deep.equal(['film-1']);
  });

  it('R6.1-9: a leaving host replaces a lost key before it destroys its own', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr'], { encryptionRequired: true }, NO_SCRUB);
    rig.station('host-1').keyring.keys.clear();
    leave(rig, 'host-2');
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1']);
    expect(download(ann)).to.deep.equal([['film-0', 'film-1', 'film-2']]);
  });

  it('R6.1-9: a leaving host keeps a version that it cannot hand over, and says why', () => {
    const { rig, ann, damagedOn } = stage(['eu/fr', 'eu/fr'], {}, { podMoveUs: 2 * MINUTE_US });
    restart(rig, 'host-1', { isWiped: true });
    damagedOn('host-2').add('film-1');
    rig.drops = ({ kind, body }) => kind === kinds.POD_CHUNK && body.chunk?.hash === 'film-1';
    rig.advance(MINUTE_US);
    leave(rig, 'host-2');
    rig.advance(4 * MINUTE_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-2']);
    expect(remainingOn(rig, 'host-2')).to.deep.equal(['damaged-pods']);
  });

  it('R6.1-9: a holder does not verify again and again for a host that cannot repair its damage', () => {
    const { rig, ann, home, damagedOn } = stage(['eu/fr', 'eu/fr']);
    rig.crash('host-2');
    rig.advance(40 * SECOND_US);
    new Upload(ann, home, fileOf('sibling', 2)).run();
    damagedOn('host-1').add('sibling-0');
    rig.advance(2 * MINUTE_US);
    restart(rig, 'host-2');
    rig.advance(20 * SECOND_US);
    let reads = 0;
    rig.drops = ({ kind }) => kind === kinds.VERIFIED && ++reads > 100;
    leave(rig, 'host-2');
    rig.advance(20 * SECOND_US);
    expect(reads).to.be.below(10);
    expect(holdersOf(rig, ann.podId())).to.have.length(2);
  });

  it('R6.1-9: a verification that takes longer than a repair pass still ends the handover', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/fr', 'eu/fr'], {}, NO_SCRUB);
    const held: Parameters<Rig['deliver']>[0][] = [];
    rig.drops = (envelope) =>
      envelope.kind === kinds.VERIFIED && envelope.to === rig.peer('host-1') && held.push(envelope) > 0;
    leave(rig, 'host-3');
    for (let chunk = 0; chunk < 3; chunk++) {
      rig.advance(25 * SECOND_US);
      expect(holdersOf(rig, ann.podId())).to.include('host-3');
      rig.deliver(held.shift()!);
      rig.pump();
    }
    expect(holdersOf(rig, ann.podId())).not.to.include('host-3');
  });

  it('R6.1-9: a replica in a forbidden region serves no reads while it waits for its handover', () => {
    const { rig, ann } = stage(['eu/fr', 'eu/de'], { crossBorderAllowed: true, allowedRegions: ['eu'] });
    rig.drops = ({ kind }) => kind === kinds.VERIFIED;
    expect(ann.rule(signPolicy(rig.cast, ann.peer, 1, 2), 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    rig.crash('host-1');
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.have.length(2);
    expect(refusalIn(look(ann, { waitUs: 11 * SECOND_US }))).to.include('only to hand it over');
  });

  it('R6.1-9: the scrub finds damage, and two replicas repair each other chunk by chunk', () => {
    const { rig, hosts, damagedOn } = stage(['eu/fr', 'eu/fr']);
    damagedOn('host-1').add('film-0');
    damagedOn('host-2').add('film-2');
    rig.advance(80 * SECOND_US);
    expect(hosts.flatMap((host) => [...damagedOn(host)])).to.deep.equal([]);
    expect(notesOf(rig, kinds.NOTE_POD_DAMAGED)).to.have.members(hosts);
    expect(notesOf(rig, kinds.NOTE_POD_REPAIRED)).to.have.members(hosts);
    for (const host of hosts) expect(chunksOn(rig, host)).to.have.length(3);
  });

  it('R6.1-9: a read that meets a damaged chunk makes the host repair the whole replica', () => {
    const { rig, ann, damagedOn } = stage(['eu/fr', 'eu/fr'], {}, NO_SCRUB);
    for (const { hash } of fileOf('film', 3)) damagedOn('host-1').add(hash);
    const failedRead = { pod: ann.podId(), hash: 'film-0', isIntact: false };
    rig.deliver(envelopeOf(kinds.VERIFIED, DISK, rig.peer('host-1'), failedRead, { n: 0 }));
    rig.advance(10 * SECOND_US);
    // Each remaining chunk would cost a download another timeout.
    expect([...damagedOn('host-1')]).to.deep.equal([]);
  });

  it('R6.1-9: the scrub keeps to its rate', () => {
    const { rig, ann, home } = startHosts(['eu/fr'], {}, { podScrubBytes: MIB / 2 });
    new Upload(ann, home, fileOf('film', 40)).run();
    rig.advance(rig.station('host-1').bootedAtUs + 80 * SECOND_US - rig.nowUs);
    expect(rig.damage.verifiedBytes.length).to.be.within(10, 11);
    rig.advance(20 * MINUTE_US);
    expect(rig.damage.verifiedBytes).to.have.length(40);
  });

  it('R6.1-9: a sole host remembers damage across a restart, and the owner can still overwrite or delete the pod', () => {
    const { rig, ann, home, damagedOn } = stage(['eu/fr']);
    damagedOn('host-1').add('film-1');
    rig.advance(70 * SECOND_US);
    restart(rig, 'host-1');
    rig.advance(10 * SECOND_US);
    expect(() => download(ann, { waitUs: 11 * SECOND_US })).to.throw('damaged');
    const context = vectorOf(rig.cast, foundIn(look(ann)).listed!);
    expect(ann.write(home, 'new', context)?.kind).to.equal(kinds.POD_WRITTEN);
    expect(download(ann)).to.deep.equal([['new']]);
    expect(rig.station('host-1').disk.has(`pod-staged/${ann.podId()}`)).to.equal(false);
  });

  it('R6.1-9: a deletion waits for no verification', () => {
    const { rig, ann, damagedOn } = stage(['eu/fr', 'eu/fr', 'eu/fr']);
    for (const host of ['host-1', 'host-2', 'host-3']) damagedOn(host).add('film-1');
    rig.advance(70 * SECOND_US);
    rig.drops = ({ kind }) => kind === kinds.VERIFIED;
    leave(rig, 'host-3');
    expect(ann.delete()?.body).to.include({ isCertified: true });
    expect(
      [...rig.stations.values()].flatMap(({ disk }) =>
        [...disk.keys()].filter((key) => /^pod(-staged)?\//.test(key)),
      ),
    ).to.deep.equal([]);
  });
});
