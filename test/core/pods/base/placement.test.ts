import { expect } from 'chai';
import { hasKind } from '../../../../core/kernel/payload.ts';
import { LEFT, SUSPECT } from '../../../../core/membership/member.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodWritten } from '../../../../core/schema/pod-records.ts';
import { permit } from '../../../../sim/people/consent/signed-consent.ts';
import { WALL_START_US } from '../../../support/genesis.ts';
import { contentOf, holdersOf, podCluster, PodOwner, propose, signPolicy } from '../../../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../../../support/rig.ts';
import { inEnglish } from '../../../support/reasons.ts';

const PEER = 2;
const COMMUNITY = 3;
const VERIFIED = 4;
/** Each pod ranks the hosts differently. Eight pods cover the relevant orders. */
const NUMBERS = [1, 2, 3, 4, 5, 6, 7, 8];

function startHosts(levels: readonly number[], regions = levels.map(() => 'eu/fr')): Rig {
  const [front, ...hosts] = podCluster(regions);
  return new Rig([front, ...hosts.map((host, i) => ({ ...host, attestedTrust: levels[i] }))]).start();
}

function whoHas(rig: Rig, pod: string, content: string): string[] {
  return [...rig.stations.values()]
    .filter(({ node }) =>
      node.pods?.entries.get(pod)?.copy?.versions.some((version) => version.content.hash === content),
    )
    .map(({ name }) => name);
}

describe('replica placement', () => {
  it('skips hosts that the primary cannot reach, even if other nodes can', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr', 'eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    const policy = signPolicy(rig.cast, ann.peer, 1, 1);
    const { vector, primary } = ann.write(policy, 'first')!.body as PodWritten;
    rig.advance(5 * SECOND_US);
    const holders = whoHas(rig, ann.podId(), 'first').map((name) => rig.peer(name));
    expect(holders).to.have.length(3);
    rig.drops = ({ from, to }) =>
      holders.includes(from) && holders.includes(to) && from !== to && [from, to].includes(primary);
    rig.advance(60 * SECOND_US);
    const written = ann.write(policy, 'second', vector)!;
    expect(written.kind).to.equal(kinds.POD_WRITTEN);
    expect(written.body).to.include({ primary, isFragile: false });
    expect(whoHas(rig, ann.podId(), 'second')).to.have.length.greaterThan(2);
  });

  it('does not count an earlier acknowledgement from a host that has left', () => {
    const rig = startHosts([VERIFIED, COMMUNITY]);
    const ann = new PodOwner(rig);
    const write = {
      policy: signPolicy(rig.cast, ann.peer, 1, 1),
      content: contentOf('first'),
      context: [],
      opening: null,
    };
    const n = ann.send(kinds.POD_WRITE, write);
    const [asked] = rig.wire.slice(-1).map(({ body }) => body as object);
    rig.pump();
    rig.advance(SECOND_US);
    expect(ann.answerTo(n)?.body).to.include({ isFragile: false });
    const { table } = rig.node('host-1').membership!;
    const row = table.find(rig.peer('host-2'));
    table.setState(row, rig.cast.rank(rig.peer('host-2')), table.incarnationAt(row), LEFT);
    rig.wire.push(envelopeOf(kinds.POD_WRITE, ann.peer, rig.peer('front'), asked, { origin: ann.peer, n }));
    rig.pump();
    rig.advance(1_000);
    expect(rig.mail.at(-1)!.body).to.include({ isFragile: true });
  });

  it('includes suspected hosts, so that false suspicions cannot prevent replication', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    const written = ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'first')!.body as PodWritten;
    const { node, name } = rig.stations.get(written.primary)!;
    const { table } = node.membership!;
    node.pods!.entries.get(ann.podId())!.others.clear();
    node.pods!.nextRepairUs = 0;
    for (let row = 1; row < table.count; row++)
      table.setState(row, rig.cast.rank(table.peerAt(row)), table.incarnationAt(row), SUSPECT);
    const offers = rig.wake(name).filter(({ kind }) => kind === kinds.POD_OFFER);
    expect(offers.map(({ to }) => rig.cast.nameOf(to))).to.have.length(2);
  });
});

describe('pod hosts with different trust levels or regions', () => {
  it('an encrypted pod prefers hosts that may hold its key, so that writes are durable', () => {
    const rig = startHosts([VERIFIED, COMMUNITY, PEER, PEER, PEER]);
    const ann = new PodOwner(rig);
    for (const number of NUMBERS) {
      const written = ann.write(
        signPolicy(rig.cast, ann.peer, number, 1, { encryptionRequired: true }),
        'first',
      );
      expect(written?.body, `pod ${number}`).to.include({ isFragile: false });
      expect(holdersOf(rig, ann.podId(number)))
        .to.include.members(['host-1', 'host-2'])
        .and.have.length(3);
    }
  });

  it('the only host that can make a write durable is tried immediately, despite earlier timeouts', () => {
    const rig = startHosts([VERIFIED, COMMUNITY, PEER, PEER]);
    const ann = new PodOwner(rig);
    const policy = signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true });
    const { vector } = ann.write(policy, 'first')!.body as PodWritten;
    rig.drops = ({ kind, to }) =>
      to === rig.peer('host-2') && (kind === kinds.POD_COPY || kind === kinds.POD_OFFER);
    ann.write(policy, 'second', vector, 42 * SECOND_US);
    rig.drops = () => false;
    expect(ann.write(policy, 'third', vector, 0)?.body).to.include({ isFragile: false });
  });

  it('a write is refused outright if only one host in the required region may hold the key', () => {
    const rig = startHosts([VERIFIED, PEER]);
    const ann = new PodOwner(rig);
    const terms = {
      encryptionRequired: true,
      crossBorderAllowed: true,
      allowedRegions: ['eu'],
      requiredRegion: 'eu/fr',
    };
    const refused = ann.write(signPolicy(rig.cast, ann.peer, 1, 1, terms), 'first', [], 11 * SECOND_US)!;
    expect(inEnglish((refused.body as kinds.Refused).detail)).to.equal(
      'the policy requires two replicas in eu/fr, but only one host there may hold the key',
    );
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('a leaving host keeps its replica until a host that may hold the key replaces it', () => {
    const rig = startHosts([VERIFIED, COMMUNITY, COMMUNITY, PEER, PEER]);
    const ann = new PodOwner(rig);
    rig.drops = ({ kind, to }) =>
      to === rig.peer('host-3') && hasKind({ kind }, [kinds.POD_COPY, kinds.POD_OFFER, kinds.POD_KEY_COPY]);
    ann.write(
      signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true }),
      'first',
      [],
      60 * SECOND_US,
    );
    rig.deliver(envelopeOf(kinds.LEAVE, rig.peer('operator 1 of europe'), rig.peer('host-2'), {}, { n: 77 }));
    rig.pump();
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.include('host-2');
    rig.drops = () => false;
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.include('host-3').and.not.include('host-2');
  });

  it('an owner can replace an unsatisfiable policy with one that requires encryption', () => {
    const rig = startHosts([VERIFIED, VERIFIED], ['eu/fr', 'eu/de']);
    const ann = new PodOwner(rig);
    const terms = { crossBorderAllowed: true, allowedRegions: ['eu'], requiredRegion: 'eu/fr' };
    const written = ann.write(signPolicy(rig.cast, ann.peer, 1, 1, terms), 'first', [], 11 * SECOND_US);
    expect(written?.kind).to.equal(kinds.REFUSED);
    const ruled = ann.rule(
      signPolicy(rig.cast, ann.peer, 1, 2, { encryptionRequired: true }),
      11 * SECOND_US,
    );
    expect(ruled?.kind).to.equal(kinds.POD_RULED);
  });

  const required = { crossBorderAllowed: true, allowedRegions: ['eu'], requiredRegion: 'eu/fr' };
  for (const [others, start, terms] of [
    ['may not store plaintext', () => startHosts([VERIFIED, VERIFIED, PEER, PEER]), {}],
    [
      'are outside the required region',
      () => startHosts(Array(5).fill(VERIFIED), ['eu/fr', 'eu/fr', 'eu/fr', 'eu/de', 'eu/de']),
      required,
    ],
  ] as const)
    it(`a single-use consent allows exactly one read when some hosts ${others}`, () => {
      const rig = start();
      const ann = new PodOwner(rig);
      const bob = new PodOwner(rig, 'bob');
      for (const number of NUMBERS) {
        const pod = ann.podId(number);
        ann.write(signPolicy(rig.cast, ann.peer, number, 1, terms), 'first');
        const proposal = propose(rig.cast, bob.peer, [pod], { number, uses: 1 });
        const once = permit(rig.cast, ann.peer, pod, proposal, WALL_START_US);
        expect(bob.read(ann.peer, once, number)?.kind, `pod ${number}`).to.equal(kinds.POD_FOUND);
        expect(bob.read(ann.peer, once, number)?.kind, `pod ${number}`).to.equal(kinds.REFUSED);
      }
    });
});
