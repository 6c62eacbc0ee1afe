import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import type { PodWritten } from '../../core/schema/pod-records.ts';
import { foundIn, look, startHosts } from '../support/large-pods.ts';
import { holdersOf, PodOwner, signConsent, signPolicy } from '../support/pods.ts';
import { SECOND_US } from '../support/rig.ts';

/** Writes twice. The first host that a read reaches misses the second write, and is then reachable again. */
function stage(count: number) {
  const { rig, ann, home, hosts } = startHosts(Array(count).fill('eu/fr'));
  const { vector, primary } = ann.write(home, 'old')!.body as PodWritten;
  rig.advance(10 * SECOND_US);
  rig.drops = ({ from, to }) => from >= 0 && from !== to && [from, to].includes(primary);
  rig.advance(10 * SECOND_US);
  expect(ann.write(home, 'new', vector)?.kind).to.equal(kinds.POD_WRITTEN);
  rig.drops = ({ kind, to }) => to === primary && (kind === kinds.POD_COPY || kind === kinds.POD_OFFER);
  rig.advance(20 * SECOND_US);
  return { rig, ann, primary, others: hosts.filter((host) => rig.peer(host) !== primary) };
}

function seenIn(answer: ReturnType<typeof look>) {
  const { copy, mayBeStale } = foundIn(answer);
  return [...copy.versions.map(({ content }) => content.hash), ...(mayBeStale ? ['marked'] : [])];
}

describe('§6.1 Reads from a replica that is behind', () => {
  it('R6.1-8: the owner, a released client and another reader all get the acknowledged write', () => {
    const { rig, ann } = stage(3);
    const ben = new PodOwner(rig, 'ben');
    expect(seenIn(look(ann))).to.deep.equal(['new']);
    expect(seenIn(ann.read())).to.deep.equal(['new']);
    const permission = signConsent(rig.cast, ann.peer, 1, ben.peer);
    expect(seenIn(look(ben, { owner: ann, permission }))).to.deep.equal(['new']);
    expect(foundIn(look(ann)).copy.receipts).to.have.length(1);
  });

  // The hosts reply in a fixed order, and only the last one can be overlooked.
  for (const former of [1, 2, 3])
    it(`a read waits for host-${former}, which took a fragile write under an earlier policy`, () => {
      const { rig, ann } = startHosts([1, 2, 3].map((host) => (host === former ? 'eu/de' : 'eu/fr')));
      ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { allowedRegions: ['eu/de'] }, 'eu/de'), 'fragile');
      rig.drops = ({ kind, from }) =>
        from === rig.peer(`host-${former}`) && (kind === kinds.POD_COPY || kind === kinds.POD_OFFER);
      const moved = signPolicy(rig.cast, ann.peer, 1, 2);
      expect(ann.rule(moved, 10 * SECOND_US)?.kind).to.equal(kinds.POD_RULED);
      ann.write(moved, 'concurrent');
      const { drops } = rig;
      rig.drops = (one) =>
        drops(one) || (one.kind === kinds.POD_READ && one.to === rig.peer(`host-${former}`));
      expect(seenIn(look(ann, { waitUs: 10 * SECOND_US }))).to.deep.equal(['concurrent', 'marked']);
    });

  it('R6.1-8: the reply is marked if the hosts with the write are down', () => {
    const { rig, ann, others } = stage(3);
    for (const host of others) rig.crash(host);
    expect(seenIn(look(ann, { waitUs: 2 * SECOND_US }))).to.deep.equal(['old', 'marked']);
  });

  it('R6.1-8: the reply is marked if the one host with a fragile write is down', () => {
    const { rig, ann, others } = stage(2);
    rig.crash(others[0]);
    rig.advance(60 * SECOND_US);
    expect(seenIn(look(ann))).to.deep.equal(['old', 'marked']);
  });

  it('R6.1-8: the reply is marked if the gateway reaches only a host that cannot catch up', () => {
    const { rig, ann, primary } = stage(2);
    const { drops } = rig;
    rig.drops = (envelope) =>
      drops(envelope) ||
      (envelope.kind === kinds.POD_READ && ![primary, rig.peer('front')].includes(envelope.to));
    expect(seenIn(look(ann, { waitUs: 10 * SECOND_US }))).to.deep.equal(['old', 'marked']);
  });

  it('R6.1-8: the owner gets a plaintext write that cannot be replicated because the policy now requires encryption', () => {
    const { rig, ann, others } = stage(3);
    for (const host of others) rig.crash(host);
    rig.advance(60 * SECOND_US);
    const strict = signPolicy(rig.cast, ann.peer, 1, 2, { encryptionRequired: true });
    const seen = foundIn(look(ann)).copy.versions.map(({ dot }) => dot);
    ann.write(strict, 'encrypted', seen, 10 * SECOND_US);
    for (const host of others) rig.boot(host);
    rig.advance(30 * SECOND_US);
    rig.drops = () => false;
    rig.advance(30 * SECOND_US);
    expect(seenIn(look(ann))).to.have.members(['encrypted', 'new']);
  });

  it('R6.1-8: the reply is not marked while one host without a replica is down', () => {
    const { rig, ann, home, hosts } = startHosts(Array(4).fill('eu/fr'));
    ann.write(home, 'only', [], 10 * SECOND_US);
    rig.crash(hosts.find((host) => !holdersOf(rig, ann.podId()).includes(host))!);
    expect(seenIn(look(ann, { waitUs: 2 * SECOND_US }))).to.deep.equal(['only']);
  });
});
