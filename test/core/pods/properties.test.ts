import { expect } from 'chai';
import fc from 'fast-check';
import { mergeReceipts, shareOfLimit } from '../../../core/pods/base/receipts.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { allowsStorage, compilePolicy, findPolicyError } from '../../../core/schema/location-policy.ts';
import { EMPTY_CONSENT_LOG } from '../../../core/schema/consent-documents.ts';
import { mergeMetadata } from '../../../core/pods/metadata/metadata.ts';
import { desiredHolders } from '../../../core/pods/base/placement.ts';
import type { PeerHosts } from '../../../core/pods/base/state.ts';
import { COMMUNITY, PEER } from '../../../core/trust/attestation.ts';
import type { PodDeleted, PodMetadata } from '../../../core/schema/pod-records.ts';
import {
  mergeVersions,
  nextDot,
  onePerWrite,
  vectorAfterWrite,
  vectorOf,
  type Version,
} from '../../../core/schema/pod-version.ts';
import { AT_HOME, holdersOf, podCluster, PodOwner, signDeletion, signPolicy } from '../../support/pods.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';
import { itProperty } from '../../support/property.ts';

const REGIONS = ['eu', 'eu/fr', 'eu/de', 'asia/jp', 'americas'];
const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr']));
const HOSTS = ['host-1', 'host-2', 'host-3'].map((name) => rig.peer(name));
const nameOf = (versions: readonly Version[]): string[] => versions.map(({ content }) => content.hash);

interface Move {
  readonly host: number;
  /** The host to merge from. If it equals `host`, the move is a write. */
  readonly other: number;
  /** The versions that the writer had read before a write. */
  readonly seen: 'nothing' | 'all' | 'own';
}

const moves: fc.Arbitrary<Move[]> = fc.array(
  fc.record({ host: fc.nat(2), other: fc.nat(2), seen: fc.constantFrom('nothing', 'all', 'own') }),
  { minLength: 12, maxLength: 36, size: 'max' },
);

/** Returns the versions on three hosts after a sequence of writes and merges. */
function play(script: readonly Move[]): Version[][] {
  const held: Version[][] = [[], [], []];
  const own = [[], [], []] as ReturnType<typeof vectorOf>[];
  script.forEach(({ host, other, seen }, i) => {
    if (host !== other) {
      held[host] = mergeVersions(rig.cast, held[host], held[other]);
      return;
    }
    const context = seen === 'nothing' ? [] : seen === 'all' ? vectorOf(rig.cast, held[host]) : own[host];
    const dot = nextDot(context, held[host], HOSTS[host], 1);
    const content = { hash: `w${i}`, sizeBytes: 1, keyId: 0 };
    const version: Version = { content, dot, context, writer: 9, writerBoot: 0, n: i, wallUs: i };
    held[host] = mergeVersions(rig.cast, held[host], [version]);
    own[host] = vectorAfterWrite(rig.cast, version);
  });
  return held;
}

describe('properties of pods', () => {
  itProperty(
    'merging versions is commutative, associative and idempotent',
    moves,
    (script) => {
      const [a, b, c] = play(script);
      const join = (left: Version[], right: Version[]) => mergeVersions(rig.cast, left, right);
      expect(nameOf(join(a, b))).to.deep.equal(nameOf(join(b, a)));
      expect(nameOf(join(join(a, b), c))).to.deep.equal(nameOf(join(a, join(b, c))));
      expect(nameOf(join(a, a))).to.deep.equal(nameOf(a));
      expect(nameOf(join(join(a, b), b))).to.deep.equal(nameOf(join(a, b)));
      return a.length + b.length + c.length > 1;
    },
    { seed: 61, runs: 400 },
  );

  it('a write accepted by two hosts counts once, unless its id or content differs', () => {
    const [first] = play([{ host: 0, other: 0, seen: 'nothing' }])[0];
    const twin = { ...first, dot: { ...first.dot, host: HOSTS[1] } };
    expect(onePerWrite([first, twin])).to.deep.equal([first]);
    const changes = [
      { n: 1 },
      { writerBoot: 1 },
      { writer: 8 },
      { content: { ...first.content, hash: 'x' } },
    ];
    for (const change of changes) expect(onePerWrite([first, { ...twin, ...change }])).to.have.length(2);
    const next = { ...first, n: 1, dot: { ...first.dot, n: 2 }, context: [first.dot] };
    expect(onePerWrite([first, next, twin]), 'under a legal hold').to.deep.equal([next, twin]);
  });

  it('a write stored twice under one number merges to the same result in either order', () => {
    const [first] = play([{ host: 0, other: 0, seen: 'nothing' }])[0];
    const again = { ...first, wallUs: first.wallUs + 1 };
    expect(mergeVersions(rig.cast, [first], [again])).to.deep.equal([first]);
    expect(mergeVersions(rig.cast, [again], [first])).to.deep.equal([first]);
  });

  it('a receipt stored twice under one number merges to the same result in either order', () => {
    const first = { dot: { host: HOSTS[0], epoch: 1, n: 1 }, asker: HOSTS[1], askerBoot: 1, n: 1, wallUs: 1 };
    const [early, late] = [first, { ...first, wallUs: 2 }].map((receipt) => ({
      receipts: [receipt],
      taken: [],
      spent: [],
    }));
    expect(mergeReceipts(rig.cast, early as never, late as never).receipts).to.deep.equal([first]);
    expect(mergeReceipts(rig.cast, late as never, early as never).receipts).to.deep.equal([first]);
  });

  itProperty(
    'a write is never replaced unless a later writer has seen it, and is replaced if that writer has read it',
    moves,
    (script) => {
      // The model tracks sets of write names instead of version vectors.
      const known = HOSTS.map(() => new Set<string>());
      const ofWriter = HOSTS.map((): string[] => []);
      const written = new Set<string>();
      const read = new Set<string>();
      const seenByAny = new Set<string>();
      script.forEach(({ host, other, seen }, i) => {
        if (host !== other) {
          for (const name of known[other]) known[host].add(name);
          return;
        }
        const context = { nothing: [], all: [...known[host]], own: ofWriter[host] }[seen];
        for (const name of context) seenByAny.add(name);
        if (seen === 'all') for (const name of context) read.add(name);
        ofWriter[host] = [...context, `w${i}`];
        known[host].add(`w${i}`);
        written.add(`w${i}`);
      });
      const left = nameOf(play(script).reduce((one, other) => mergeVersions(rig.cast, one, other)));
      const unseen = [...written].filter((name) => !seenByAny.has(name));
      expect(left).to.include.members(unseen);
      expect(left.filter((name) => read.has(name))).to.deep.equal([]);
      // The last write is always unseen, so a case counts only if it has another unseen write and a causal context.
      return unseen.length > 1 && seenByAny.size > 0;
    },
    { seed: 62, runs: 400 },
  );

  itProperty(
    'the hosts’ shares of a use limit add up to the limit and differ by at most one',
    fc.tuple(fc.nat(20), fc.shuffledSubarray(HOSTS, { minLength: 1 })),
    ([limit, holders]) => {
      const dealt = Array.from({ length: limit }, (_, use) => holders[use % holders.length]);
      for (const host of HOSTS)
        expect(shareOfLimit(limit, holders, host)).to.equal(dealt.filter((one) => one === host).length);
      return true;
    },
    { seed: 66, runs: 200 },
  );

  const owner = rig.peer('ann');
  const metadata: fc.Arbitrary<PodMetadata> = fc
    .record({
      version: fc.integer({ min: 1, max: 4 }),
      isDeletion: fc.boolean(),
      home: fc.constantFrom('eu/fr', 'eu/de'),
    })
    .map(({ version, isDeletion, home }) => ({
      pod: 'p',
      policy: isDeletion ? null : signPolicy(rig.cast, owner, 1, version, {}, home),
      deletion: isDeletion ? signDeletion(rig.cast, owner, 1) : null,
      consentLog: EMPTY_CONSENT_LOG as PodMetadata['consentLog'],
    }));

  itProperty(
    'merging metadata is commutative, associative and idempotent, and a deletion always wins',
    fc.tuple(metadata, metadata, metadata),
    ([a, b, c]) => {
      expect(mergeMetadata(rig.cast, a, b)).to.deep.equal(mergeMetadata(rig.cast, b, a));
      expect(mergeMetadata(rig.cast, mergeMetadata(rig.cast, a, b), c)).to.deep.equal(
        mergeMetadata(rig.cast, a, mergeMetadata(rig.cast, b, c)),
      );
      expect(mergeMetadata(rig.cast, a, a)).to.deep.equal(a);
      const isDeleted = [a, b, c].some(({ deletion }) => deletion !== null);
      expect(mergeMetadata(rig.cast, mergeMetadata(rig.cast, a, b), c).deletion !== null).to.equal(isDeleted);
      return true;
    },
    { seed: 63, runs: 300 },
  );

  itProperty(
    'replicas are placed only in allowed regions and on sufficiently trusted hosts',
    fc
      .record({
        home: fc.constantFrom(...REGIONS),
        allowedRegions: fc.subarray(REGIONS),
        requiredRegion: fc.option(fc.constantFrom(...REGIONS)),
        crossBorderAllowed: fc.boolean(),
        places: fc.array(fc.constantFrom(...REGIONS), { minLength: 1, maxLength: 9 }),
        heardUs: fc.array(fc.constantFrom(0, 5, 29, 31, 60), { minLength: 9, maxLength: 9 }),
        levels: fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 9, maxLength: 9 }),
        encryptionRequired: fc.boolean(),
        pod: fc.nat(0xffffff),
      })
      .filter(({ home, ...sent }) => findPolicyError(home, { ...AT_HOME, ...sent }) === null),
    ({ home, places, heardUs, levels, pod, ...sent }) => {
      const policy = { ...AT_HOME, ...sent };
      const rule = compilePolicy(home, policy);
      const { node } = rig.station('host-1');
      const none = {
        agreement: 'one',
        isLeaving: false,
        boot: 1,
        seen: 0,
        grantedUs: 0,
        hasReported: true,
        isQuarantined: null,
        inventorySeq: 0,
        inventorySeen: 0,
        sinceN: 0,
        openOffers: 0,
        storage: null,
      };
      const peerHosts: PeerHosts = new Map();
      for (const [i, region] of places.entries()) {
        const peer = 100 + i;
        const signed = { subject: peer, level: levels[i], issuer: 1, runBy: '', signature: '' };
        const attestations = [{ ...signed, fromWallUs: 0, untilWallUs: 1 }];
        const received = { heardUs: heardUs[i] * SECOND_US, askedUs: 0, askedN: 0 };
        peerHosts.set(peer, { ...none, ...received, region, trust: 4, attestations });
      }
      const rankless = {
        ...node,
        pure: { ...rig.cast, rank: (peer: Peer) => peer * 7 },
      } as unknown as typeof node;
      const now = { monoUs: 60 * SECOND_US, wallUs: 0 };
      const holders = desiredHolders(rankless, peerHosts, now, pod.toString(16).padStart(16, 'a'), rule);
      expect(holders.length).to.be.at.most(node.config.parameters.podCopies);
      for (const { region, level } of holders) {
        expect(allowsStorage(rule, region)).to.equal(true);
        expect(level).to.be.at.least(sent.encryptionRequired ? PEER : COMMUNITY);
      }
      // Removing the unselected hosts does not change the placement.
      const chosen = new Set(holders.map(({ peer }) => peer));
      const fewer = new Map([...peerHosts].filter(([peer]) => chosen.has(peer)));
      const again = desiredHolders(rankless, fewer, now, pod.toString(16).padStart(16, 'a'), rule);
      expect(again).to.deep.equal(holders);
      return true;
    },
    { seed: 64, runs: 500 },
  );

  itProperty(
    'no disk holds a pod after its deletion is certified, despite crashes and partitions',
    fc.array(
      fc.record({ what: fc.constantFrom('crash', 'boot', 'cut', 'heal', 'delete', 'wait'), host: fc.nat(3) }),
      { minLength: 3, maxLength: 12 },
    ),
    (script) => {
      const stage = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr', 'eu/de'])).start();
      const ann = new PodOwner(stage);
      const policy = signPolicy(stage.cast, ann.peer, 1, 1, {
        allowedRegions: ['eu'],
        crossBorderAllowed: true,
      });
      ann.write(policy, 'one');
      stage.advance(8 * SECOND_US);
      const cut = new Set<Peer>();
      stage.drops = ({ from, to }) => from >= 0 && to >= 0 && cut.has(from) !== cut.has(to);
      let isCertified = false;
      const look = (): void => {
        const reported = stage.mail.filter(({ kind }) => kind === kinds.POD_DELETED);
        isCertified ||= reported.some(({ body }) => (body as PodDeleted).isCertified);
        if (isCertified) expect(holdersOf(stage, ann.podId())).to.deep.equal([]);
      };
      for (const { what, host } of script) {
        const name = `host-${host + 1}`;
        const { isUp } = stage.station(name);
        if (what === 'crash' && isUp) stage.crash(name);
        else if (what === 'boot' && !isUp) stage.boot(name);
        else if (what === 'cut') cut.add(stage.peer(name));
        else if (what === 'heal') cut.clear();
        else if (what === 'delete')
          ann.send(kinds.POD_DELETE, { deletion: signDeletion(stage.cast, ann.peer, 1), knownHosts: [] });
        stage.pump();
        stage.advance((what === 'wait' ? 12 : 2) * SECOND_US);
        look();
      }
      for (const { name, isUp } of stage.stations.values()) if (!isUp) stage.boot(name);
      cut.clear();
      stage.pump();
      stage.advance(40 * SECOND_US);
      look();
      return script.some(({ what }) => what === 'delete');
    },
    { seed: 65, runs: 40 },
  );
});
