import { expect } from 'chai';
import { POD_COPY, POD_READ } from '../../../../core/schema/kinds.ts';
import type { PodWritten } from '../../../../core/schema/pod-records.ts';
import { contextAfterRead, type Version } from '../../../../core/schema/pod-version.ts';
import {
  download,
  fileOf,
  foundIn,
  look,
  placeOf,
  refusalIn,
  restart,
  startHosts,
  Upload,
} from '../../../support/large-pods.ts';
import { holdersOf, PodOwner, signConsent, signPolicy } from '../../../support/pods.ts';
import { SECOND_US } from '../../../support/rig.ts';

const hashesOf = (versions: readonly Version[]): string[] => versions.map(({ content }) => content.hash);

describe('a repeated write', () => {
  for (const [source, expected] of [
    ['a read', ['B']],
    ['its reply', ['A-0', 'B']],
  ] as const)
    it(`that two hosts applied leaves ${expected.length} versions when it is overwritten with the vector of ${source}`, () => {
      const { rig, ann, home } = startHosts(['eu/fr', 'eu/fr', 'eu/fr']);
      const first = new Upload(ann, home, fileOf('A', 1));
      rig.drops = ({ kind }) => kind === POD_COPY;
      first.run();
      const [primary] = holdersOf(rig, ann.podId());
      rig.crash(primary);
      rig.drops = () => false;
      const { vector } = first.run(null, 10 * SECOND_US)!.body as PodWritten;
      restart(rig, primary);
      rig.advance(30 * SECOND_US);
      const read = contextAfterRead(rig.cast, foundIn(look(ann)).copy.versions, false);
      ann.write(home, 'B', source === 'a read' ? read : vector);
      expect(download(ann).flat()).to.have.members(expected);
    });

  for (const legalHold of [false, true])
    it(`is reported as superseded only after a later write replaces it${legalHold ? ', under a legal hold' : ''}`, () => {
      const { ann, home } = startHosts(['eu/fr', 'eu/fr'], { retention: { maxDays: null, legalHold } });
      const first = new Upload(ann, home, fileOf('A', 2));
      const { vector } = first.run()!.body as PodWritten;
      expect(first.run()!.body).not.to.include({ isSuperseded: true });
      ann.write(home, 'B', vector);
      const again = first.run()!.body as PodWritten;
      expect(again.isSuperseded).to.equal(true);
      expect(download(ann)).to.deep.equal([['B']]);
      ann.write(home, 'C', again.vector);
      expect(download(ann)).to.deep.equal([['B'], ['C']]);
    });
});

describe('a write after a stale read', () => {
  it('keeps an unseen version whose host has also accepted a later one', () => {
    const { rig, ann, home } = startHosts(['eu/fr', 'eu/de']);
    ann.write(home, 'unseen');
    const moveTo = (region: string, version: number) => {
      const policy = signPolicy(rig.cast, ann.peer, 1, version, {
        crossBorderAllowed: true,
        allowedRegions: [region],
      });
      ann.rule(policy, 30 * SECOND_US);
      return policy;
    };
    moveTo('eu/de', 2);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-2']);
    rig.crash('host-2');
    const anywhere = moveTo('eu', 3);
    ann.write(anywhere, 'seen');
    const { copy, mayBeStale } = foundIn(look(ann));
    expect([hashesOf(copy.versions), mayBeStale]).to.deep.equal([['seen'], true]);
    ann.write(anywhere, 'next', contextAfterRead(rig.cast, copy.versions, true));
    rig.boot('host-2');
    rig.advance(60 * SECOND_US);
    const { versions } = foundIn(look(ann)).copy;
    expect(hashesOf(versions)).to.include.members(['unseen', 'next']);
    ann.write(anywhere, 'merged', contextAfterRead(rig.cast, versions, true));
    expect(download(ann)).to.deep.equal([['merged']]);
  });
});

describe('a pod with a version whose key is lost', () => {
  const waitUs = 4 * SECOND_US;

  function loseKey() {
    const started = startHosts(['eu/fr', 'eu/fr'], { encryptionRequired: true });
    const { rig, ann, home, hosts } = started;
    const lost = new Upload(ann, home, fileOf('lost', 1));
    lost.run();
    for (const host of hosts) rig.station(host).keyring.keys.clear();
    for (const host of hosts) restart(rig, host);
    rig.advance(40 * SECOND_US);
    ann.write(home, 'intact');
    return { ...started, lost };
  }

  it('returns the other version, lists the lost one, and lets the owner replace both', () => {
    const { rig, ann, home } = loseKey();
    const { copy, listed } = foundIn(look(ann, { waitUs }));
    expect(hashesOf(copy.versions)).to.deep.equal(['intact']);
    expect(refusalIn(look(ann, { waitUs }, placeOf(listed![0], 0)))).to.include('no reachable pod host has');
    ann.write(home, 'new', contextAfterRead(rig.cast, [...copy.versions, ...listed!], false));
    expect(download(ann)).to.deep.equal([['new']]);
  });

  it('serves a reader that cannot take a list, unless its next write would replace the lost version unseen', () => {
    const { rig, ann } = loseKey();
    const ben = new PodOwner(rig, 'ben');
    const permission = signConsent(rig.cast, ann.peer, 1, ben.peer);
    const { copy } = foundIn(ben.say(POD_READ, ben.reading(ann.peer, permission), waitUs));
    expect(hashesOf(copy.versions)).to.deep.equal(['intact']);
    expect(refusalIn(ann.say(POD_READ, ann.reading(ann.peer, null), 12 * SECOND_US))).to.include('key');
  });

  it('refuses a retry of that write with the cause, instead of timing out', () => {
    expect(refusalIn(loseKey().lost.run())).to.include('use a new idempotency key');
  });
});
