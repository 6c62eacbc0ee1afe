import { expect } from 'chai';
import fc from 'fast-check';
import { DOCUMENTS } from '../../../core/documents/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { USES_PUSH } from '../../../core/economy/usage/replication.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { hasKind } from '../../../core/kernel/payload.ts';
import { HOUR_US } from '../../../core/kernel/time.ts';
import type { Left } from '../../../core/membership/affiliation-bodies.ts';
import { hostsSharingLimits } from '../../../core/pods/base/placement.ts';
import { placementRuleOf } from '../../../core/pods/base/state.ts';
import { hasLease } from '../../../core/pods/metadata/lease.ts';
import { DISK_FULL } from '../../../core/schema/disk-conditions.ts';
import { CHUNK, CLAIMS, CLAIMS_HELD, LEAVE, LEFT, VERIFIED } from '../../../core/schema/kinds.ts';
import type { CodedReason } from '../../../core/wording/reason.ts';
import { podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { createCluster, putOnDisk, release, versionAt } from '../../support/publisher.ts';
import { envelopeOf, Rig, SECOND_US } from '../../support/rig.ts';
import { ANN, subscriptionOf, useOf } from '../economy/fixtures.ts';
import { GATEWAYS, startMetered } from '../economy/metered-rig.ts';
import { Treasury } from '../economy/treasury.ts';
import { KeyCluster } from '../economy/api-keys/key-cluster.ts';
import { testSeed } from '../../support/seeds.ts';

function order(rig: Rig, name: string, kind: number, body: object = {}): void {
  const operator = rig.peer(`operator 1 of ${rig.node(name).config.manifest.cluster}`);
  rig.deliver(envelopeOf(kind, operator, rig.peer(name), body));
}

/** Returns the codes of the state that a node reported as remaining, or null if it has not left. */
function remainingAt(rig: Rig, name: string): string[] | null {
  const reply = rig.mail.find(({ kind, from }) => kind === LEFT && from === rig.peer(name));
  if (reply === undefined) return null;
  return ((reply.body as Left).remaining ?? []).map((reason) => (reason as CodedReason).code);
}

/** Gives one gateway usage records of the last two months. */
function storeUses(rig: Rig, name: string, count: number): void {
  const gateway = rig.peer(name);
  const subscriber = rig.peer('ann');
  const sender = rig.peer(GATEWAYS.find((other) => other !== name)!);
  for (let i = 0; i < count; i++) {
    const wallUs = Math.max(0, rig.wallOffsetUs - (i % 3) * 500 * HOUR_US);
    const use = { ...useOf(ANN, '2026-01-01', 5), id: `${name} ${i}`, wallUs, gateway, subscriber };
    const signature = rig.cast.sign(gateway, nameOf(rig.cast, 'use', use));
    rig.deliver(envelopeOf(USES_PUSH, sender, gateway, { uses: [{ ...use, signature }] }));
    rig.pump();
  }
}

function countOnDisks(rig: Rig, names: readonly string[], prefix: string): number {
  return new Set(
    names.flatMap((name) => [...rig.station(name).disk.keys()].filter((key) => key.startsWith(prefix))),
  ).size;
}

function startWithKey(): Rig {
  const rig = new KeyCluster();
  rig.create('a');
  return rig;
}

describe('the handover of a leaving node', function () {
  this.timeout(120_000);

  it('moves all usage records to gateways that stay, when departures overlap and messages are lost', () => {
    const leavers = fc.shuffledSubarray(GATEWAYS, { minLength: 1, maxLength: 3 });
    const gaps = fc.constantFrom(0, 100_000, 2 * SECOND_US);
    const property = fc.property(leavers, gaps, fc.array(fc.boolean()), (names, gapUs, losses) => {
      const rig = startMetered();
      for (const name of GATEWAYS) storeUses(rig, name, name === names[0] ? 140 : 3);
      let sent = 0;
      rig.drops = ({ kind }) =>
        hasKind({ kind }, [USES_PUSH, CLAIMS, CLAIMS_HELD]) && losses[sent++] === true;
      for (const name of names) {
        order(rig, name, LEAVE);
        if (gapUs > 0) rig.advance(gapUs);
      }
      for (let s = 0; s < 60 && names.some((name) => remainingAt(rig, name) === null); s++)
        rig.advance(SECOND_US);
      expect(names.map((name) => remainingAt(rig, name))).to.deep.equal(names.map(() => []));
      expect(
        countOnDisks(
          rig,
          GATEWAYS.filter((name) => !names.includes(name)),
          'usage/',
        ),
      ).to.equal(149);
    });
    fc.assert(property, { seed: testSeed(58), numRuns: 12 });
  });

  it('reports usage records if all gateways leave together', () => {
    const rig = startMetered();
    for (const name of GATEWAYS) storeUses(rig, name, 1);
    for (const name of GATEWAYS) order(rig, name, LEAVE);
    rig.advance(10 * SECOND_US);
    for (const name of GATEWAYS) expect(remainingAt(rig, name)).to.deep.equal(['unmoved-usage']);
  });

  it('waits until another member has a ledger entry on its disk', () => {
    const rig = startMetered();
    rig.failsToStore = ({ from }) => (from === rig.peer('gate-2') ? null : DISK_FULL);
    const treasury = new Treasury(rig, 'gate-2');
    treasury.bring([
      treasury.sign({ subscription: subscriptionOf(rig.peer('ben'), { fromWallUs: rig.wallOffsetUs }) }, 1),
    ]);
    order(rig, 'gate-2', LEAVE);
    rig.advance(20 * SECOND_US);
    expect(remainingAt(rig, 'gate-2')).to.equal(null);
    rig.failsToStore = () => null;
    rig.advance(15 * SECOND_US);
    expect(remainingAt(rig, 'gate-2')).to.deep.equal([]);
  });

  for (const [state, start, leaver, remaining] of [
    ['the ledger', startMetered, 'gate-2', 'unmoved-ledger'],
    ['API keys', startWithKey, 'a', 'unmoved-keys'],
  ] as const)
    it(`waits until another member has read ${state} back from its disk`, () => {
      const rig = start();
      for (const { disk } of rig.stations.values()) rig.damage.unsound.add(disk);
      order(rig, leaver, LEAVE);
      rig.advance(10 * SECOND_US);
      const open = rig.node(leaver).affiliation!.leaving!.remaining;
      expect(open.map(({ what }) => (what as CodedReason).code)).to.include(remaining);
      rig.damage.unsound.clear();
      rig.advance(10 * SECOND_US);
      expect(remainingAt(rig, leaver)).to.deep.equal([]);
    });

  it('holds a departure until a second order, and then names the unconfirmed state', () => {
    const rig = startMetered({ parameters: { drainUs: SECOND_US, podMoveUs: 2 * SECOND_US } });
    rig.drops = ({ kind }) => kind === CLAIMS;
    order(rig, 'gate-2', LEAVE, { isHeld: true });
    rig.advance(15 * SECOND_US);
    expect(remainingAt(rig, 'gate-2')).to.equal(null);
    order(rig, 'gate-2', LEAVE);
    rig.advance(11 * SECOND_US);
    expect(remainingAt(rig, 'gate-2')).to.deep.equal(['unmoved-ledger']);
  });

  it('gives the last pod host a lease and all uses of a consent, also after a restart', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
    const leavers = ['host-1', 'host-2'];
    for (const name of leavers) order(rig, name, LEAVE);
    rig.advance(20 * SECOND_US);
    const rights = (): [boolean, number] => {
      const node = rig.node('host-3');
      const now = rig.nowOf(rig.station('host-3'));
      const rule = placementRuleOf(node.pods!.entries.get(ann.podId())!.metadata)!;
      return [
        hasLease(node, node.pods!, now),
        hostsSharingLimits(node, node.pods!, now, ann.podId(), rule).length,
      ];
    };
    expect(rights()).to.deep.equal([true, 3]);
    const { attestations, record, seeds, models } = rig.node('host-3').given;
    const overrides = { attestations, record, seeds, models, peerings: [] };
    const departed = leavers.map((name) => rig.peer(name));
    order(rig, 'host-3', DOCUMENTS, { admitted: [], certificate: null, partners: [], overrides, departed });
    rig.advance(5 * SECOND_US);
    expect(rights()).to.deep.equal([true, 1]);
    rig.crash('host-3');
    rig.boot('host-3');
    rig.pump();
    expect(rights()).to.deep.equal([true, 1]);
  });
});

describe('the handover of a model', () => {
  const CHUNKS = 300;

  function start() {
    const rig = createCluster(2);
    const first = release(rig, 1, CHUNKS);
    for (const name of ['c1', 'c2']) putOnDisk(rig, name, first, true);
    rig.start();
    rig.advance(10 * SECOND_US);
    return { rig, hashes: first.hashes };
  }

  it('R6.1-9: waits until the other holder has read every chunk, however slow its disk is', () => {
    const { rig } = start();
    const verdicts: Envelope[] = [];
    rig.drops = (envelope) => envelope.kind === VERIFIED && verdicts.push(envelope) > 0;
    order(rig, 'c1', LEAVE);
    rig.advance(SECOND_US);
    for (let i = 0; i < CHUNKS; i++) {
      rig.advance(SECOND_US / 10);
      expect(remainingAt(rig, 'c1')).to.equal(null);
      rig.deliver(verdicts[i]);
      rig.pump();
    }
    rig.advance(10 * SECOND_US);
    expect(remainingAt(rig, 'c1')).to.deep.equal([]);
  });

  it('R6.1-9: does not count a damaged copy, which its holder discards', () => {
    const { rig, hashes } = start();
    rig.damage.of(rig.station('c2').disk).add(hashes[CHUNKS - 1]);
    rig.drops = ({ kind }) => kind === CHUNK;
    order(rig, 'c1', LEAVE);
    rig.advance(20 * SECOND_US);
    expect(remainingAt(rig, 'c1')).to.deep.equal(['unmoved-model']);
    expect(versionAt(rig, 'c2')).to.equal(0);
  });
});
