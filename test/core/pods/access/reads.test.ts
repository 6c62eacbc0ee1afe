import { expect } from 'chai';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodWritten } from '../../../../core/schema/pod-records.ts';
import { foundIn, look, startHosts } from '../../../support/large-pods.ts';
import { holdersOf, PodOwner, signConsent } from '../../../support/pods.ts';
import { SECOND_US } from '../../../support/rig.ts';

describe('a read by another person', () => {
  it('is marked if one of its versions is overwritten while its receipt is being replicated', () => {
    const { rig, ann, home } = startHosts(['eu/fr', 'eu/fr']);
    const ben = new PodOwner(rig, 'ben');
    const { vector } = ann.write(home, 'first')!.body as PodWritten;
    ann.write(home, 'concurrent');
    rig.drops = ({ kind }) => kind === kinds.POD_KEPT;
    const permission = signConsent(rig.cast, ann.peer, 1, ben.peer);
    expect(look(ben, { owner: ann, permission, waitUs: 0 })).to.equal(null);
    ann.write(home, 'second', vector, 0);
    rig.drops = () => false;
    rig.advance(2 * SECOND_US);
    const { copy, mayBeStale } = foundIn(rig.mail.find(({ to }) => to === ben.peer) ?? null);
    expect([copy.versions.map(({ content }) => content.hash), mayBeStale]).to.deep.equal([
      ['concurrent'],
      true,
    ]);
  });
});

describe('a read while every host is reachable', () => {
  it('waits for the versions of a host that is not an intended holder, which may have a fragile write', () => {
    const { rig, ann, home, hosts } = startHosts(Array(4).fill('eu/fr'));
    ann.write(home, 'old', [], 10 * SECOND_US);
    const other = rig.peer(hosts.find((host) => !holdersOf(rig, ann.podId()).includes(host))!);
    const held: Envelope[] = [];
    rig.drops = (envelope) =>
      envelope.kind === kinds.POD_VERSIONS && envelope.from === other && held.push(envelope) > 0;
    expect(look(ann, { waitUs: SECOND_US / 10 })).to.equal(null);
    rig.drops = () => false;
    rig.deliver(held[0]);
    rig.pump();
    expect(foundIn(rig.mail.at(-1)!).mayBeStale).to.equal(null);
  });
});

describe('a primary whose key is damaged', () => {
  it('gets the key back after its first use, without waiting for a scrub', () => {
    const { rig, ann, home, hosts } = startHosts(
      ['eu/fr', 'eu/fr'],
      { encryptionRequired: true },
      { podScrubBytes: 0 },
    );
    const { vector, primary } = ann.write(home, 'first')!.body as PodWritten;
    rig.advance(10 * SECOND_US);
    const { keys } = rig.station(hosts.find((host) => rig.peer(host) === primary)!).keyring;
    const [keyId] = keys.keys();
    keys.clear();
    expect(ann.write(home, 'second', vector, 10 * SECOND_US)?.kind).to.equal(kinds.POD_WRITTEN);
    rig.advance(10 * SECOND_US);
    expect([...keys.keys()]).to.include(keyId);
  });
});
