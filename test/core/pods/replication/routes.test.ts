import { expect } from 'chai';
import fc from 'fast-check';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { rankHosts } from '../../../../core/pods/base/placement.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import { vectorOf, type Vector } from '../../../../core/schema/pod-version.ts';
import { chunksOn, download, fileOf, foundIn, look, Upload } from '../../../support/large-pods.ts';
import { PodOwner, signPolicy } from '../../../support/pods.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';
import { testSeed } from '../../../support/seeds.ts';

const HOSTS = ['server', 'home-1', 'home-2'];
const TICK_US = 10_000;
const ACCESS_LINK_US = 20_000;
/** One MiB takes this long at 5 Mbit/s. */
const CHUNK_US = 1_700_000;

/** A server and a gateway in one data centre, and two hosts at home whose uplinks carry one chunk at a time. */
class HomePilot extends Rig {
  readonly ann = new PodOwner(this);
  loses: (envelope: Envelope) => boolean = () => false;
  private flying: { atUs: number; envelope: Envelope }[] = [];
  private readonly uplinkFreeUs = new Map<number, number>();

  constructor() {
    const place = { cluster: 'europe', region: 'eu/fr' };
    super([
      { ...place, name: 'front', types: ['gateway', 'index'] },
      ...HOSTS.map((name) => ({ ...place, name, types: ['pod-host', 'gateway'] })),
    ]);
    this.drops = (envelope) => this.loses(envelope) || this.delays(envelope);
    this.start().advance(10 * SECOND_US);
  }

  override advance(us: number): void {
    for (let left = us; left > 0; left -= TICK_US) {
      super.advance(TICK_US);
      const due = this.flying.filter(({ atUs }) => atUs <= this.nowUs);
      this.flying = this.flying.filter((one) => !due.includes(one));
      for (const { envelope } of due) this.deliver(envelope);
      this.pump();
    }
  }

  policyAt(primary: string, encryptionRequired = false) {
    const hosts = HOSTS.map((name) => ({ name, peer: this.peer(name) }));
    let number = 1;
    while (rankHosts(this.node('front'), this.ann.podId(number), hosts)[0].name !== primary) number++;
    return signPolicy(this.cast, this.ann.peer, number, 1, { encryptionRequired });
  }

  write(policy: PodPolicy, name: string, count: number, context: Vector = []) {
    const upload = new Upload(this.ann, policy, fileOf(name, count), context);
    for (let i = 0; i < count - 1; i++) upload.sendChunk(i, SECOND_US);
    expect(upload.complete(null, 10 * SECOND_US)?.kind).to.equal(kinds.POD_WRITTEN);
  }

  countFromHomes(kind: number): number {
    return this.sent.filter(
      (one) =>
        one.kind === kind &&
        this.isHome(one.from) &&
        (one.kind !== kinds.POD_CHUNK || one.body.chunk !== null),
    ).length;
  }

  isHome(peer: number): boolean {
    return this.stations.get(peer)?.name.startsWith('home') === true;
  }

  private delays(envelope: Envelope): boolean {
    const { from, to, kind } = envelope;
    const links = [from, to].filter((peer) => this.isHome(peer)).length;
    if (links === 0 || from < 0 || from === to) return false;
    let sentUs = this.nowUs;
    if (kind === kinds.POD_CHUNK && this.isHome(from) && envelope.body.chunk !== null) {
      sentUs = Math.max(sentUs, this.uplinkFreeUs.get(from) ?? 0) + CHUNK_US;
      this.uplinkFreeUs.set(from, sentUs);
    }
    this.flying.push({ atUs: sentUs + links * ACCESS_LINK_US, envelope });
    return true;
  }
}

describe('replication between a server and two homes', () => {
  it('sends each chunk over a home uplink once if the primary is at home, and otherwise never', () => {
    const property = fc.property(
      fc.constantFrom(...HOSTS),
      fc.integer({ min: 1, max: 4 }),
      fc.boolean(),
      fc.nat(50),
      (primary, count, isEncrypted, tenths) => {
        const pilot = new HomePilot();
        pilot.advance((tenths * SECOND_US) / 10);
        pilot.write(pilot.policyAt(primary, isEncrypted), 'photo', count);
        pilot.advance(10 * SECOND_US);
        for (const host of HOSTS) expect(chunksOn(pilot, host), host).to.have.length(count);
        expect(pilot.countFromHomes(kinds.POD_CHUNK)).to.equal(primary === 'server' ? 0 : count);
      },
    );
    fc.assert(property, { seed: testSeed(84), numRuns: 20 });
  });

  const failures: Record<string, (pilot: HomePilot) => unknown> = {
    'has crashed': (pilot) => pilot.crash('server'),
    'has a full disk': (pilot) =>
      (pilot.failsToStore = ({ from }) => (from === pilot.peer('server') ? 1 : null)),
    'has a stalled disk': (pilot) =>
      (pilot.loses = ({ kind, to }) => kind === kinds.STORED && to === pilot.peer('server')),
  };
  for (const [failure, inject] of Object.entries(failures))
    it(`completes a write at the other home if the server ${failure}`, () => {
      const pilot = new HomePilot();
      inject(pilot);
      pilot.write(pilot.policyAt('home-1'), 'photo', 1);
      expect(chunksOn(pilot, 'home-2')).to.deep.equal(['photo-0']);
    });

  it('pulls from the primary if the nearest holder sends nothing', () => {
    const pilot = new HomePilot();
    pilot.loses = ({ kind, from }) => kind === kinds.POD_CHUNK && from === pilot.peer('server');
    pilot.write(pilot.policyAt('home-1'), 'photo', 2);
    pilot.advance(30 * SECOND_US);
    expect(chunksOn(pilot, 'home-2')).to.deep.equal(['photo-0', 'photo-1']);
  });
});

describe('a read of a pod whose primary is at home', () => {
  for (const gateway of ['front', 'server'])
    for (const count of [1, 3])
      it(`takes a file of ${count} MiB from the server, through the gateway "${gateway}"`, () => {
        const pilot = new HomePilot();
        const policy = pilot.policyAt('home-1', true);
        pilot.ann.gateway = gateway;
        pilot.write(policy, 'photo', count);
        expect(download(pilot.ann, { number: policy.terms.number })).to.deep.equal([
          fileOf('photo', count).map(({ hash }) => hash),
        ]);
        expect(pilot.countFromHomes(kinds.POD_FOUND)).to.equal(0);
      });

  for (const lostReads of [0, 2])
    it(`returns the last write although the nearest replica is behind, and ${lostReads} hosts time out once`, () => {
      const pilot = new HomePilot();
      const policy = pilot.policyAt('home-1');
      const how = { number: policy.terms.number };
      pilot.write(policy, 'old', 1);
      const context = vectorOf(pilot.cast, foundIn(look(pilot.ann, how)).copy.versions);
      pilot.loses = ({ kind, to }) => kind === kinds.POD_COPY && to === pilot.peer('server');
      pilot.write(policy, 'new', 1, context);
      const losesCopies = pilot.loses;
      let lost = 0;
      pilot.loses = (envelope) =>
        losesCopies(envelope) ||
        (envelope.kind === kinds.POD_READ && pilot.isHome(envelope.to) && lost++ < lostReads);
      expect(download(pilot.ann, { ...how, waitUs: 10 * SECOND_US })).to.deep.equal([['new-0']]);
      expect(chunksOn(pilot, 'server')).to.deep.equal(['old-0']);
    });
});
