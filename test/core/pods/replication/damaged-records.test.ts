import { expect } from 'chai';
import fc from 'fast-check';
import { POD_KEY_COPY } from '../../../../core/schema/kinds.ts';
import { stagedKey } from '../../../../core/schema/pod-chunks.ts';
import { podKey, type PodDeleted } from '../../../../core/schema/pod-records.ts';
import {
  chunksOn,
  download,
  fileOf,
  leave,
  restart,
  setStorage,
  startHosts,
  Upload,
} from '../../../support/large-pods.ts';
import { holdersOf, signPolicy } from '../../../support/pods.ts';
import { itProperty } from '../../../support/property.ts';
import { SECOND_US, type Rig } from '../../../support/rig.ts';

const IN_EUROPE = { allowedRegions: ['eu'], crossBorderAllowed: true, encryptionRequired: true };

/** Restarts a host whose records with these prefixes are corrupt. */
function corrupt(rig: Rig, host: string, prefixes: readonly string[]): void {
  for (const [key, record] of rig.station(host).disk)
    if (prefixes.some((prefix) => key.startsWith(prefix))) rig.damage.corrupt.add(record);
  restart(rig, host);
}

/** Counts the chunks and keys on a host's disk. */
function countParts(rig: Rig, host: string): number {
  return chunksOn(rig, host).length + rig.station(host).keyring.keys.size;
}

describe('a pod host', function () {
  this.timeout(120_000);

  for (const cause of ['leaves', 'is in a forbidden region'])
    for (const record of ['intact', 'corrupt'])
      it(`that ${cause} keeps its ${record} replica until the other holder has read its records back`, () => {
        const { rig, ann, home } = startHosts(['eu/fr', 'eu/de'], IN_EUROPE);
        ann.write(home, 'photo');
        rig.damage.unsound.add(rig.station('host-1').disk);
        if (cause !== 'leaves') ann.rule(signPolicy(rig.cast, ann.peer, 1, 2, { encryptionRequired: true }));
        if (record === 'corrupt') corrupt(rig, 'host-2', ['pod/']);
        if (cause === 'leaves') leave(rig, 'host-2');
        rig.advance(15 * SECOND_US);
        expect(countParts(rig, 'host-2')).to.equal(2);
        rig.damage.unsound.clear();
        rig.advance(20 * SECOND_US);
        expect(countParts(rig, 'host-2')).to.equal(0);
        expect(download(ann)).to.deep.equal([['photo']]);
      });

  it('R6.1-12: keeps a key whose replica record is missing until another holder has the key', () => {
    const { rig, ann, home } = startHosts(['eu/fr', 'eu/fr'], IN_EUROPE);
    ann.write(home, 'photo');
    rig.drops = ({ kind }) => kind === POD_KEY_COPY;
    rig.station('host-1').keyring.keys.clear();
    rig.station('host-2').disk.delete(podKey(ann.podId()));
    for (const host of ['host-1', 'host-2']) restart(rig, host);
    leave(rig, 'host-2');
    rig.advance(15 * SECOND_US);
    rig.drops = () => false;
    rig.advance(20 * SECOND_US);
    expect(download(ann)).to.deep.equal([['photo']]);
    expect(countParts(rig, 'host-2')).to.equal(0);
  });

  it('R6.1-9: repairs a damaged chunk although it has no room for a newer version', () => {
    const { rig, ann, home } = startHosts(['eu/fr', 'eu/fr']);
    ann.write(home, 'old');
    setStorage(rig, 'host-2', 1_500, 1_500);
    rig.advance(2 * SECOND_US);
    ann.write(home, 'sibling', [], 5 * SECOND_US);
    const damaged = rig.damage.of(rig.station('host-2').disk).add('old');
    rig.advance(90 * SECOND_US);
    expect(chunksOn(rig, 'host-2')).to.deep.equal(['old']);
    expect([...damaged]).to.deep.equal([]);
  });

  itProperty(
    'R6.1-12: erases no chunk or key because of corrupt records, but all of them at a deletion',
    fc.array(fc.subarray(['pod/', 'pod-law/']), { minLength: 1, maxLength: 3 }),
    (damage) => {
      const { rig, ann, home, hosts } = startHosts(
        damage.map(() => 'eu/fr'),
        IN_EUROPE,
      );
      new Upload(ann, home, fileOf('film', 2)).run();
      hosts.forEach((host, i) => corrupt(rig, host, damage[i]));
      rig.advance(20 * SECOND_US);
      for (const host of hosts) expect(countParts(rig, host)).to.equal(3);
      expect((ann.delete(1, 10 * SECOND_US)!.body as PodDeleted).isCertified).to.equal(true);
      for (const host of hosts) expect(countParts(rig, host)).to.equal(0);
      expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
      return damage.flat().length > 0;
    },
    { seed: 6113, runs: 40 },
  );

  itProperty(
    'clears the damage marks of exactly the chunks that are readable again, with or without a restart',
    fc.record({ lost: fc.subarray(['film-0', 'film-1', 'film-2']), isRestarted: fc.boolean() }),
    ({ lost, isRestarted }) => {
      const { rig, ann, home } = startHosts(['eu/fr']);
      const { disk } = rig.station('host-1');
      const marks = (): string[] => disk.get(stagedKey(ann.podId()))?.podStaged?.damaged ?? [];
      new Upload(ann, home, fileOf('film', 3)).run();
      const hashes = chunksOn(rig, 'host-1');
      for (const hash of hashes) rig.damage.of(disk).add(hash);
      rig.advance(60 * SECOND_US);
      expect(marks()).to.deep.equal(hashes);
      for (const hash of hashes) if (!lost.includes(hash)) rig.damage.of(disk).delete(hash);
      if (isRestarted) restart(rig, 'host-1');
      else rig.advance(20 * SECOND_US);
      expect(marks()).to.deep.equal(lost);
      rig.advance(8 * SECOND_US);
      if (lost.length === 0) expect(download(ann)).to.deep.equal([hashes]);
      return true;
    },
    { seed: 6114, runs: 20 },
  );
});
