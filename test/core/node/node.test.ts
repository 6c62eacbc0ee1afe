import { INCARNATIONS } from '../../../core/membership/incarnation.ts';
import { expect } from 'chai';
import { DISK, KEYS, OBSERVER } from '../../../core/kernel/peers.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { DISK_FAILED, DISK_FINE, DISK_FULL } from '../../../core/schema/disk-conditions.ts';
import { MEMBERSHIP_KEY, NODE_KEY, recordOf } from '../../../core/schema/disk-records.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { DOWN, LOADING, READY, SIGNING, STORING } from '../../../core/node/node-state.ts';
import { hashManifest } from '../../../core/schema/manifest-hash.ts';
import { loadOf } from '../../../core/inference/load.ts';
import { NOT_READY } from '../../../core/schema/outcomes.ts';
import { envelopeOf, FEDERATION, loadPageOf, Rig, countRefusals } from '../../support/rig.ts';
import { WALL_START_US } from '../../support/genesis.ts';
import { because } from '../../../core/wording/reason.ts';

const names = (sent: readonly Envelope[]): string[] => sent.map(({ kind }) => nameOfKind(kind));

/** The membership record that a node stores before it knows any other member. */
const first = {
  key: MEMBERSHIP_KEY,
  record: recordOf({ membership: { incarnation: INCARNATIONS, known: [] } }),
};

describe('a booted node', () => {
  it('loads its disk, stores its version and signs its manifest before it announces itself', () => {
    const rig = new Rig();
    const node = rig.node('front');
    expect(node.phase).to.equal(DOWN);

    const [load, ...none] = rig.boot('front');
    expect(none).to.deep.equal([]);
    expect([load.kind, load.to, load.originBoot, node.phase]).to.deep.equal([kinds.LOAD, DISK, 1, LOADING]);
    expect(node.wakeAtUs).to.equal(NEVER_US);

    const [store] = rig.deliver(rig.wire.shift()!);
    expect([store.kind, store.to, node.phase]).to.deep.equal([kinds.STORE, DISK, STORING]);
    const epoch = Math.floor((rig.nowUs + WALL_START_US) / 1_000_000);
    const record = recordOf({ node: { epoch, manifestVersion: 1 } });
    expect(store.body, 'stored before it is used').to.deep.equal({
      writes: [{ key: NODE_KEY, record }, first],
    });

    const [sign] = rig.deliver(rig.wire.shift()!);
    expect([sign.kind, sign.to, node.phase]).to.deep.equal([kinds.SIGN, KEYS, SIGNING]);
    const hash = hashManifest(node, node.config.manifest, { epoch, version: 1 });
    expect(sign.body).to.deep.equal({ hash });

    const sent = rig.deliver(rig.wire.shift()!);
    expect(node.phase).to.equal(READY);
    expect(names(sent)).to.deep.equal([
      'DEVICE/route',
      'ANNOUNCE/manifest',
      'DEVICE/route',
      'ANNOUNCE/cluster',
      'DEVICE/noted',
      'DEVICE/noted',
    ]);
    expect(rig.cast.verify(node.self, hash, (sent[1].body as kinds.Announcement).signature)).to.equal(true);
    const notes = sent.slice(4).map(({ to, body }) => [to, (body as kinds.Noted).note]);
    expect(notes).to.deep.equal([
      [OBSERVER, kinds.NOTE_ALONE],
      [OBSERVER, kinds.NOTE_READY],
    ]);
    expect(node.wakeAtUs).to.be.lessThan(NEVER_US);
  });

  it('sends only refusals with a retry delay until it is ready', () => {
    const rig = new Rig();
    const front = rig.peer('front');
    const ann = rig.peer('ann');
    for (let step = 0; step < 3; step++) {
      if (step === 0) rig.boot('front');
      else rig.pumpOne();
      const refused = rig.deliver(envelopeOf(kinds.ASK, ann, front, rig.want(), { n: step }));
      expect(refused.map(({ kind, to, n, body }) => [kind, to, n, body])).to.deep.equal([
        [
          kinds.REFUSED,
          ann,
          step,
          { code: NOT_READY, retryAfterUs: 1_000_000, detail: because('starting'), rejected: [] },
        ],
      ]);
      const wanted = { model: 'a', withBridges: false, minTrust: 1, allowedRegions: [] };
      const find = envelopeOf(kinds.FIND, rig.peer('compute-1'), front, wanted);
      expect(names(rig.deliver(find))).to.deep.equal(['RESPONSE/refused']);
      const beat = {
        version: { epoch: 1, version: 1 },
        load: loadOf(rig.node('compute-1'), rig.nowOf(rig.station('compute-1'))),
      };
      expect(rig.deliver(envelopeOf(kinds.BEAT, rig.peer('compute-1'), front, beat))).to.deep.equal([]);
      expect(rig.wake('front'), 'an early wake sends nothing').to.deep.equal([]);
      rig.wire.splice(0, rig.wire.length, ...rig.wire.filter(({ from }) => from < 0));
    }
    expect(rig.node('front').phase).to.equal(SIGNING);
    expect(countRefusals(rig.node('front'), 'starting')).to.equal(9);
  });

  it('increments its stored manifest version on each boot', () => {
    const rig = new Rig();
    for (const version of [1, 2, 3]) {
      rig.boot('front');
      rig.pump();
      expect(rig.station('front').disk.get(NODE_KEY)).to.deep.equal(
        recordOf({ node: { epoch: rig.node('front').epoch, manifestVersion: version } }),
      );
      rig.advance(10_000_000);
      rig.crash('front');
    }
    const { epoch } = rig.node('front');
    rig.station('front').disk.clear();
    rig.boot('front');
    rig.pump();
    expect(rig.node('front').epoch, 'after a wipe, the wall clock gives a higher epoch').to.be.greaterThan(
      epoch,
    );
    expect(rig.node('front').manifestVersion).to.equal(1);
  });

  it('retries a failed or full disk every second, and announces nothing meanwhile (R4-3)', () => {
    const rig = new Rig();
    const { node } = rig.station('front');
    rig.boot('front');
    const answer = (kind: number, body: object): Envelope[] => {
      const { n } = rig.sent.filter(({ to }) => to === DISK).at(-1)!;
      rig.wire.length = 0;
      return rig.deliver(envelopeOf(kind, DISK, node.self, body, { origin: node.self, originBoot: 1, n }));
    };
    const expectRetry = (sent: Envelope[], kind: number): void => {
      expect(sent.map(({ body }) => (body as kinds.Noted).note)).to.deep.equal([kinds.NOTE_UNSTORED]);
      const retryAtUs = rig.nowOf(rig.station('front')).monoUs + 1_000_000;
      expect([node.phase === READY, node.wakeAtUs]).to.deep.equal([false, retryAtUs]);
      rig.nowUs += 999_999;
      expect(rig.wake('front')).to.deep.equal([]);
      rig.nowUs += 1;
      expect(names(rig.wake('front'))).to.deep.equal([nameOfKind(kind)]);
      expect(node.wakeAtUs).to.equal(NEVER_US);
    };
    expectRetry(answer(kinds.LOADED, { ...loadPageOf(new Map()), condition: DISK_FAILED }), kinds.LOAD);
    answer(
      kinds.LOADED,
      loadPageOf(new Map([[NODE_KEY, recordOf({ node: { epoch: 7, manifestVersion: 4 } })]])),
    );
    for (const condition of [DISK_FULL, DISK_FAILED])
      expectRetry(answer(kinds.STORED, { condition }), kinds.STORE);
    const [sign] = answer(kinds.STORED, { condition: DISK_FINE });
    expect([sign.kind, node.phase, node.epoch, node.manifestVersion]).to.deep.equal([
      kinds.SIGN,
      SIGNING,
      7,
      5,
    ]);
  });

  it('reports a corrupt node record and starts with a new epoch', () => {
    const rig = new Rig();
    const { node } = rig.station('front');
    rig.boot('front');
    const body = { ...loadPageOf(new Map()), corrupt: [NODE_KEY] };
    const id = { origin: node.self, originBoot: 1 };
    const [noted, store] = rig.deliver(envelopeOf(kinds.LOADED, DISK, node.self, body, id));
    expect((noted.body as kinds.Noted).note).to.equal(kinds.NOTE_CORRUPT);
    const epoch = Math.floor((rig.nowUs + WALL_START_US) / 1_000_000);
    const record = recordOf({ node: { epoch, manifestVersion: 1 } });
    expect(store.body).to.deep.equal({
      writes: [{ key: NODE_KEY, record }, first],
    });
  });

  it('ignores device replies that are for an earlier boot or out of sequence', () => {
    const rig = new Rig();
    rig.boot('front');
    const node = rig.node('front');
    const loaded = rig.wire.shift()!;
    rig.boot('front');
    expect(rig.deliver(loaded)).to.deep.equal([]);
    const early = envelopeOf(
      kinds.SIGNED,
      KEYS,
      node.self,
      { signature: 'x' },
      { origin: node.self, originBoot: 2 },
    );
    expect(rig.deliver(early)).to.deep.equal([]);
    expect([node.phase, countRefusals(node, 'too late')]).to.deep.equal([LOADING, 2]);
    rig.pump();
    expect(node.phase).to.equal(READY);
  });

  it('loses all in-memory state from its previous boot', () => {
    const rig = new Rig().start();
    rig.isInferring = false;
    rig.ask('ann', 'front', 1);
    rig.pump();
    expect(rig.node('front').gateway!.searcher.searches.size).to.equal(1);
    rig.boot('front');
    expect(rig.node('front').gateway!.searcher.searches.size).to.equal(0);
    expect(rig.node('front').index!.directory.size).to.equal(0);
  });

  it('ignores and counts messages for roles that it does not have', () => {
    const rig = new Rig().start();
    const node = rig.node('compute-1');
    expect([node.gateway, node.index, node.bridge]).to.deep.equal([null, null, null]);
    const before = countRefusals(node, 'not for this node');
    for (const kind of [kinds.ASK, kinds.CROSS, kinds.FIND, kinds.MANIFEST, kinds.SESSION, kinds.EXPORTS]) {
      expect(rig.deliver(envelopeOf(kind, rig.peer('front'), node.self, {}))).to.deep.equal([]);
    }
    expect(countRefusals(node, 'not for this node')).to.equal(before + 6);
  });

  it('accepts manifest requests and model offers only from its index nodes', () => {
    const rig = new Rig().start();
    const [front, mallory, compute] = ['front', 'mallory', 'compute-1'].map((name) => rig.peer(name));
    const wanted = (from: number) => rig.deliver(envelopeOf(kinds.MANIFEST_WANTED, from, compute, {}));
    expect(names(wanted(front))).to.deep.equal(['ANNOUNCE/manifest']);
    expect(names(wanted(mallory)), 'it queries the unknown sender').to.deep.equal(['DISCOVER/members']);
    rig.deliver(envelopeOf(kinds.OFFERED, mallory, front, { models: ['forged'] }));
    expect(rig.node('front').bridge!.sessions.ownModels).to.deep.equal(['a']);
  });

  it('ignores and counts unsolicited replies', () => {
    const rig = new Rig().start();
    const front = rig.node('front');
    const body: kinds.Refused = { code: 3, retryAfterUs: 0, detail: '', rejected: [] };
    const sent = rig.deliver(envelopeOf(kinds.REFUSED, rig.peer('compute-1'), front.self, body));
    expect([sent, countRefusals(front, 'too late')]).to.deep.equal([[], 1]);
  });

  it('sets one alarm: the earliest of all its deadlines', () => {
    const rig = new Rig([
      { ...FEDERATION[0], parameters: { heartbeatUs: 60_000_000, sessionUs: 60_000_000 } },
    ]);
    rig.boot('front');
    rig.pump();
    const { node } = rig.station('front');
    const { presence, index, bridge } = node;
    const deadlines = [
      presence.nextBeatUs,
      index!.nextSweepUs,
      bridge!.nextOffersUs,
      bridge!.sessions.nextBeatUs,
    ];
    expect(node.wakeAtUs).to.equal(Math.min(...deadlines));
    rig.ask('ann', 'front', 1);
    rig.drops = ({ kind }) => kind === kinds.FIND;
    rig.pump();
    rig.advance(400_000);
    expect(node.gateway!.searcher.searches.deadlines.nextUs).to.equal(500_000);
    expect(node.wakeAtUs).to.be.at.most(500_000);
  });
});
