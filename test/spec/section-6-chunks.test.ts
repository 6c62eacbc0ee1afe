import { expect } from 'chai';
import type { Ref } from '../../core/kernel/shape.ts';
import { DISK_FULL } from '../../core/schema/disk-conditions.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { PodDeleted, PodWritten } from '../../core/schema/pod-records.ts';
import { permit } from '../../sim/people/consent/signed-consent.ts';
import { WALL_START_US } from '../support/genesis.ts';
import {
  chunksOn,
  download,
  fileOf,
  foundIn,
  look,
  MIB,
  placeOf,
  pulledBy,
  refusalIn,
  restart,
  setStorage,
  startHosts,
  Upload,
} from '../support/large-pods.ts';
import { holdersOf, PodOwner, propose, signPolicy } from '../support/pods.ts';
import { envelopeOf, SECOND_US } from '../support/rig.ts';

const MINUTE_US = 60 * SECOND_US;
const FRANCE = ['eu/fr', 'eu/fr', 'eu/fr'];
const hashesOf = (file: readonly Ref[]) => file.map(({ hash }) => hash);

describe('§6.1 Versions of several chunks', () => {
  for (const encryptionRequired of [false, true])
    it(`R6.1-6: ${encryptionRequired ? 'an encrypted' : 'a plain'} upload appears only when complete, on two hosts`, () => {
      const { rig, ann, home, hosts } = startHosts(FRANCE, { encryptionRequired });
      const { vector } = ann.write(home, 'old')!.body as PodWritten;
      const file = fileOf('film', 4);
      const upload = new Upload(ann, home, file, vector);
      for (const i of [0, 1, 2]) expect(upload.sendChunk(i)?.body).to.deep.equal({ chunks: i + 1 });
      expect(download(ann)).to.deep.equal([['old']]);
      expect(upload.complete('name')?.body).to.include({ isFragile: false, hasDetails: true });
      expect(download(ann)).to.deep.equal([hashesOf(file)]);
      expect(foundIn(look(ann)).listed![0].details).to.equal('name');
      rig.advance(10 * SECOND_US);
      for (const host of hosts) {
        expect(chunksOn(rig, host)).to.have.length(4);
        expect(chunksOn(rig, host).includes('film-0')).to.equal(!encryptionRequired);
      }
    });

  it('R6.1-4: an encrypted chunk cannot be read in another place of its file', () => {
    const { ann, home } = startHosts(FRANCE, { encryptionRequired: true });
    new Upload(ann, home, fileOf('film', 3)).run();
    const [version] = foundIn(look(ann)).listed!;
    const truncated = { ...placeOf(version, 1), isLast: true };
    expect(refusalIn(look(ann, { waitUs: 11 * SECOND_US }, truncated))).to.include('does not decrypt');
  });

  it('tells a released client that the version is too large', () => {
    const { ann, home } = startHosts(FRANCE);
    new Upload(ann, home, fileOf('film', 5)).run();
    expect(refusalIn(ann.read())).to.include(`${5 * MIB} bytes, which is too large`);
  });

  it('R6.2-1: another reader’s download is one use, and ends when the consent is withdrawn', () => {
    const { rig, ann, home } = startHosts(FRANCE);
    const ben = new PodOwner(rig, 'ben');
    const file = fileOf('film', 4);
    new Upload(ann, home, file).run('name');
    const proposal = propose(rig.cast, ben.peer, [ann.podId()], { uses: 1 });
    const how = { owner: ann, permission: permit(rig.cast, ann.peer, ann.podId(), proposal, WALL_START_US) };
    expect(download(ben, how)).to.deep.equal([hashesOf(file)]);
    const { copy, listed } = foundIn(look(ann));
    expect(copy.receipts).to.have.length(1);
    const sent = rig.mail.filter(({ to }) => to === ben.peer);
    expect(JSON.stringify(sent.map(({ body }) => body))).not.to.include('"name"');
    expect(refusalIn(look(ben, { owner: ann }, placeOf(listed![0], 0)))).to.include('consent');
  });

  it('tells the uploader where to continue after the primary has restarted', () => {
    const { rig, ann, home } = startHosts(['eu/fr']);
    const upload = new Upload(ann, home, fileOf('film', 4));
    upload.sendChunk(0, SECOND_US);
    restart(rig, 'host-1');
    rig.advance(10 * SECOND_US);
    expect(chunksOn(rig, 'host-1')).to.deep.equal([]);
    expect(upload.sendChunk(1, SECOND_US)?.body).to.deep.equal({ chunks: 0 });
    expect(upload.complete()).to.deep.include({ kind: kinds.POD_UPLOADED, body: { chunks: 0 } });
    expect(upload.run()?.kind).to.equal(kinds.POD_WRITTEN);
  });

  it('counts an unfinished upload against the owner’s share until it is reclaimed', () => {
    const { rig, ann, home } = startHosts(['eu/fr']);
    setStorage(rig, 'host-1', 10 * MIB, 6 * MIB);
    expect(refusalIn(new Upload(ann, home, fileOf('huge', 7)).sendChunk(0, SECOND_US))).to.include(
      'may have',
    );
    new Upload(ann, home, fileOf('film', 6)).sendChunk(0, SECOND_US);
    const second = new Upload(ann, signPolicy(rig.cast, ann.peer, 2, 1), fileOf('song', 3));
    expect(refusalIn(second.sendChunk(0, SECOND_US))).to.include('share');
    rig.advance(11 * MINUTE_US);
    expect(chunksOn(rig, 'host-1')).to.deep.equal([]);
    expect(second.run()?.kind).to.equal(kinds.POD_WRITTEN);
  });

  it('R6.2-2: certifies a deletion only when the chunks of an unfinished upload are gone', () => {
    const { rig, ann, home, hosts } = startHosts(FRANCE);
    new Upload(ann, home, fileOf('film', 3)).sendChunk(0, SECOND_US);
    const primary = hosts.find((host) => chunksOn(rig, host).length > 0)!;
    rig.crash(primary);
    rig.advance(20 * SECOND_US);
    expect((ann.delete(1, 11 * SECOND_US)!.body as PodDeleted).isCertified).to.equal(false);
    rig.boot(primary);
    rig.drops = ({ kind, body }) => {
      const isConfirmed = kind === kinds.POD_METADATA_STORED && body.isDeleted;
      return isConfirmed && !expect(chunksOn(rig, primary)).to.deep.equal([]);
    };
    rig.pump();
    rig.advance(SECOND_US);
    expect((ann.delete(1, 11 * SECOND_US)!.body as PodDeleted).isCertified).to.equal(true);
  });

  it('R6.1-3: erases an unfinished upload when the policy forbids its region', () => {
    const { rig, ann, home, hosts } = startHosts(['eu/fr', 'eu/de'], {
      crossBorderAllowed: true,
      allowedRegions: ['eu'],
    });
    new Upload(ann, home, fileOf('film', 3)).sendChunk(0, SECOND_US);
    const primary = hosts.find((host) => chunksOn(rig, host).length > 0)!;
    const elsewhere = signPolicy(rig.cast, ann.peer, 1, 2, {}, primary === 'host-1' ? 'eu/de' : 'eu/fr');
    expect(ann.rule(elsewhere, 8 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
    expect(chunksOn(rig, primary)).to.deep.equal([]);
  });

  it('R6.1-6: merges concurrent versions that together exceed the largest pod', () => {
    const { rig, ann, home, hosts } = startHosts(['eu/fr', 'eu/fr']);
    for (const host of hosts) setStorage(rig, host, 100 * MIB, 3 * MIB);
    for (const host of hosts) {
      rig.drops = ({ from, to }) => from >= 0 && from !== to && [from, to].includes(rig.peer(host));
      rig.advance(20 * SECOND_US);
      expect(new Upload(ann, home, fileOf(host, 2)).run()?.body).to.include({ isFragile: true });
    }
    rig.drops = () => false;
    rig.advance(MINUTE_US);
    expect(download(ann)).to.have.deep.members(hosts.map((host) => hashesOf(fileOf(host, 2))));
  });
});

describe('§6.1 Transfers between pod hosts', () => {
  /** Stores six pods of 10 MiB on two hosts, and empties the second. */
  function stage() {
    const { rig, ann } = startHosts(['eu/fr', 'eu/fr']);
    for (let n = 1; n <= 6; n++)
      new Upload(ann, signPolicy(rig.cast, ann.peer, n, 1), fileOf(`pod-${n}`, 10)).run();
    restart(rig, 'host-2', { isWiped: true });
    return { rig, ann, from: rig.sent.length };
  }

  it('R6.1-6: a host has at most 8 MiB requested and not yet stored', () => {
    const { rig, from } = stage();
    const host = rig.peer('host-2');
    let most = 0;
    rig.drops = ({ kind, to }) => {
      if (kind !== kinds.POD_CHUNK || to !== host) return false;
      const asked = rig.sent.slice(from).filter((one) => one.kind === kinds.POD_CHUNK_WANTED).length;
      most = Math.max(most, asked - chunksOn(rig, 'host-2').length);
      return false;
    };
    rig.advance(15 * SECOND_US);
    expect(pulledBy(rig, 'host-2', from)).to.have.length(60);
    expect(chunksOn(rig, 'host-2')).to.have.length(60);
    expect(most).to.equal(8);
  });

  it('R6.1-6: a host is sent nothing that it has no room for', () => {
    const { rig, from } = stage();
    setStorage(rig, 'host-2', 26 * MIB, 10 * MIB);
    rig.advance(3 * MINUTE_US);
    expect(pulledBy(rig, 'host-2', from)).to.have.length(20);
  });

  it('pulls little while its disk is full, and everything afterwards', () => {
    const { rig, from } = stage();
    rig.failsToStore = ({ body }) =>
      (body as kinds.Store).writes.some(({ record }) => record?.podStaged) ? DISK_FULL : null;
    rig.advance(MINUTE_US);
    expect(pulledBy(rig, 'host-2', from).length).to.be.within(1, 24);
    rig.failsToStore = () => null;
    rig.advance(2 * MINUTE_US);
    expect(chunksOn(rig, 'host-2')).to.have.length(60);
  });

  it('resumes an interrupted transfer without pulling a stored chunk again', () => {
    const { rig, from } = stage();
    const arrived: string[] = [];
    let isCut = true;
    rig.drops = ({ kind, body }) =>
      kind === kinds.POD_CHUNK && ((isCut && arrived.length >= 15) || !arrived.push(body.hash));
    rig.advance(4 * MINUTE_US);
    isCut = false;
    rig.advance(3 * MINUTE_US);
    expect(pulledBy(rig, 'host-2', from).length).to.be.above(60);
    expect(arrived).to.have.length(60);
    expect(chunksOn(rig, 'host-2')).to.have.members(arrived);
  });

  it('offers a slow host only about as many pods as it pulls', () => {
    const { rig, ann } = startHosts(['eu/fr', 'eu/fr'], {}, { podScrubBytes: 0 });
    for (let n = 1; n <= 600; n++) ann.write(signPolicy(rig.cast, ann.peer, n, 1), `pod-${n}`, [], 0);
    restart(rig, 'host-2', { isWiped: true });
    const from = rig.sent.length;
    rig.drops = ({ kind }) => kind === kinds.POD_CHUNK;
    rig.advance(6 * SECOND_US);
    expect(rig.sent.slice(from).filter(({ kind }) => kind === kinds.POD_COPY).length).to.be.within(100, 300);
    rig.drops = () => false;
    rig.advance(MINUTE_US);
    expect(chunksOn(rig, 'host-2')).to.have.length(600);
  });

  it('does not take the pages of a restarted host’s metadata as room for more offers', () => {
    const { rig, ann } = startHosts(['eu/fr', 'eu/fr'], {}, { podScrubBytes: 0 });
    for (let n = 1; n <= 600; n++) ann.write(signPolicy(rig.cast, ann.peer, n, 1), `pod-${n}`, [], 0);
    rig.advance(5 * SECOND_US);
    const other = rig.node('host-1').pods!.peerHosts.get(rig.peer('host-2'))!;
    other.openOffers = 128;
    restart(rig, 'host-2');
    while (other.boot !== rig.node('host-2').bootCount) rig.advance(SECOND_US / 10);
    expect(other.openOffers).to.equal(96);
  });

  it('asks a holder to verify no more pods than the slowest holder is asked', () => {
    const { rig, ann } = startHosts(FRANCE, {}, { podScrubBytes: 0, podRepairUs: SECOND_US / 2 });
    for (let n = 1; n <= 600; n++) ann.write(signPolicy(rig.cast, ann.peer, n, 1), `pod-${n}`, [], 0);
    rig.advance(10 * SECOND_US);
    rig.drops = ({ kind, to }) => kind === kinds.POD_OFFER && to === rig.peer('host-2');
    const operator = rig.peer(`operator 1 of ${rig.node('host-1').config.manifest.cluster}`);
    rig.deliver(envelopeOf(kinds.LEAVE, operator, rig.peer('host-1'), {}));
    rig.advance(6 * SECOND_US);
    expect(rig.damage.verifiedBytes.length).to.be.within(100, 300);
    rig.drops = () => false;
    rig.advance(MINUTE_US);
    expect(chunksOn(rig, 'host-1')).to.deep.equal([]);
  });

  it('does not use one pod’s chunks for another', () => {
    const { rig, ann, home } = startHosts(['eu/fr', 'eu/fr']);
    new Upload(ann, home, fileOf('film', 2)).run();
    const from = rig.sent.length;
    new Upload(ann, signPolicy(rig.cast, ann.peer, 2, 1), fileOf('film', 2)).run();
    expect([...pulledBy(rig, 'host-1', from), ...pulledBy(rig, 'host-2', from)]).to.have.length(2);
  });

  it('sends no more messages for 100 idle pods than for one, and offers only changed pods after a restart', () => {
    const [few, many] = [1, 100].map((count) => {
      const { rig, ann, home } = startHosts(FRANCE, {}, { podScrubBytes: 0 });
      const { vector } = ann.write(home, 'first')!.body as PodWritten;
      for (let n = 2; n <= count; n++) ann.write(signPolicy(rig.cast, ann.peer, n, 1), `pod-${n}`, [], 0);
      rig.advance(20 * SECOND_US);
      const from = rig.sent.length;
      rig.advance(90 * SECOND_US);
      const idle = rig.sent.length - from;
      rig.crash('host-3');
      rig.advance(10 * SECOND_US);
      ann.write(home, 'second', vector);
      const down = rig.sent.length;
      restart(rig, 'host-3');
      rig.advance(2 * SECOND_US);
      expect(chunksOn(rig, 'host-3')).to.include('second');
      expect(holdersOf(rig, ann.podId(count))).to.have.length(3);
      const offers = rig.sent.slice(down).filter(({ kind }) => kind === kinds.POD_OFFER);
      expect(new Set(offers.map(({ body }) => (body as { pod: string }).pod))).to.have.keys([ann.podId()]);
      return idle;
    });
    expect(many).to.be.closeTo(few, few / 50);
  });
});
