import { expect } from 'chai';
import fc from 'fast-check';
import { HOUR_US } from '../../../core/kernel/time.ts';
import { MAX_OPEN_PATTERNS, type Pattern, type Permission } from '../../../core/schema/consent-documents.ts';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { POD_FOUND, STORE, type Store } from '../../../core/schema/kinds.ts';
import { metadataKey, podKey, type PodConsented } from '../../../core/schema/pod-records.ts';
import { permit, signPattern, signWithdrawal } from '../../../sim/people/consent/signed-consent.ts';
import { applyStore } from '../../support/healthy-disk.ts';
import { download, leave, look, refusalIn, restart, salvage, startHosts } from '../../support/large-pods.ts';
import {
  holdersOf,
  patternOf,
  permissionWith,
  podCluster,
  PodOwner,
  propose,
  signPolicy,
} from '../../support/pods.ts';
import { itProperty } from '../../support/property.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';
import { KeyCluster } from '../economy/api-keys/key-cluster.ts';

const wallUsOf = (rig: Rig): number => rig.nowUs + rig.wallOffsetUs;

function standingConsent(owner: PodOwner, number = 1): Pattern {
  const { rig, peer } = owner;
  return signPattern(
    rig.cast,
    patternOf(peer, rig.peer('ben'), [owner.podId()], { number, wallUs: wallUsOf(rig) }),
  );
}

function grant(owner: PodOwner, isStanding: boolean): Permission {
  const { rig, peer } = owner;
  const proposal = propose(rig.cast, rig.peer('ben'), [owner.podId()]);
  return isStanding
    ? permissionWith(proposal, { pattern: standingConsent(owner) })
    : permit(rig.cast, peer, owner.podId(), proposal, wallUsOf(rig));
}

/** Rebuilds a node's disk from its writes, as if some lines of its log were lost. */
function loseWrites(rig: Rig, name: string, isLost: readonly boolean[]): void {
  const { disk, node } = rig.station(name);
  disk.clear();
  rig.sent
    .filter(({ kind, from }) => kind === STORE && from === node.self)
    .filter((_, i) => !isLost[i % isLost.length])
    .forEach(({ body }) => applyStore(disk, body as Store));
}

describe('a salvaged node', function () {
  this.timeout(120_000);

  itProperty(
    'R6.1-12: serves the owner and new grants but no old grant, whichever writes were lost, as does a later host',
    fc.record({
      isLost: fc.array(fc.boolean(), { minLength: 12, maxLength: 12 }),
      isStanding: fc.boolean(),
      encryptionRequired: fc.boolean(),
    }),
    ({ isLost, isStanding, encryptionRequired }) => {
      const rig = new Rig(podCluster(['eu/fr', 'eu/fr']));
      for (const name of ['front', 'host-1']) restart(rig, name);
      rig.advance(8 * SECOND_US);
      const ann = new PodOwner(rig);
      const ben = new PodOwner(rig, 'ben');
      ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired }), 'photo');
      const old = grant(ann, isStanding);
      expect(ben.read(ann.peer, old)?.kind).to.equal(POD_FOUND);
      ann.consent({ all: signWithdrawal(rig.cast, ann.peer, ann.podId(), '', wallUsOf(rig)) });
      loseWrites(rig, 'host-1', isLost);
      if (holdersOf(rig, ann.podId()).length === 0) return false;

      const checkAccess = (): void => {
        rig.advance(8 * SECOND_US);
        expect(download(ann)).to.deep.equal([['photo']]);
        expect(refusalIn(ben.read(ann.peer, old))).to.match(/is void|withdrawn/);
        expect(download(ben, { owner: ann, permission: grant(ann, isStanding) })).to.deep.equal([['photo']]);
      };
      salvage(rig, 'host-1');
      checkAccess();
      restart(rig, 'host-2');
      rig.advance(10 * SECOND_US);
      leave(rig, 'host-1');
      rig.advance(20 * SECOND_US);
      expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-2']);
      rig.crash('host-1');
      restart(rig, 'host-2');
      checkAccess();
      return true;
    },
    { seed: 6112, runs: 80 },
  );

  it('has the latest policy of a pod that an earlier release stored, if the metadata record is lost', () => {
    const { rig, ann, home } = startHosts(['eu/fr']);
    const { disk } = rig.station('host-1');
    const pod = ann.podId();
    const salvagePolicy = (): unknown => {
      disk.delete(metadataKey(pod));
      salvage(rig, 'host-1');
      rig.advance(8 * SECOND_US);
      return disk.get(metadataKey(pod))?.podMetadata?.policy;
    };
    ann.write(home, 'photo');
    disk.set(podKey(pod), recordOf({ pod: { ...disk.get(podKey(pod))!.pod!, policy: null } }));
    restart(rig, 'host-1');
    rig.advance(8 * SECOND_US);
    expect(salvagePolicy()).to.deep.equal(home);
    const later = signPolicy(rig.cast, ann.peer, 1, 2);
    ann.rule(later);
    expect(salvagePolicy()).to.deep.equal(later);
  });

  it('keeps a pod that has no policy left, and serves it once the owner sets one', () => {
    const { rig, ann, home } = startHosts(['eu/fr'], { encryptionRequired: true });
    const { disk } = rig.station('host-1');
    const pod = ann.podId();
    ann.write(home, 'photo');
    disk.set(podKey(pod), recordOf({ pod: { ...disk.get(podKey(pod))!.pod!, policy: null } }));
    disk.delete(metadataKey(pod));
    salvage(rig, 'host-1');
    rig.advance(30 * SECOND_US);
    expect(refusalIn(look(ann, { waitUs: 12 * SECOND_US }))).to.include('set the policy again');
    ann.rule(home);
    expect(download(ann)).to.deep.equal([['photo']]);
  });

  it('neither lists void standing consents nor counts them against the limit', () => {
    const { rig, ann, home } = startHosts(['eu/fr']);
    const tell = (patterns: Pattern[]): Pattern[] =>
      (ann.consent({ patterns }, ann.peer, {}, 10 * SECOND_US)!.body as PodConsented).consentLog.patterns;
    ann.write(home, 'photo');
    const old = Array.from({ length: MAX_OPEN_PATTERNS }, (_, i) => standingConsent(ann, i));
    expect(tell(old)).to.deep.equal(old);
    salvage(rig, 'host-1');
    rig.advance(30 * SECOND_US);
    expect(tell([])).to.deep.equal([]);
    const fresh = standingConsent(ann);
    expect(tell([fresh])).to.deep.equal([fresh]);
  });

  for (const names of [['a'], ['a', 'b', 'c']])
    it(`voids earlier API keys and accepts new ones, in a cluster of ${names.length}`, () => {
      const rig = new KeyCluster(names);
      const old = rig.create('a');
      const unknown = rig.grant();
      rig.wait(2);
      salvage(rig, 'a');
      rig.wait(15);
      const fresh = rig.create('a');
      rig.wait(6);
      expect(rig.statuses(old)).to.deep.equal(names.map(() => 'revoked'));
      expect(rig.statuses(fresh)).to.deep.equal(names.map(() => 'active'));
      expect(rig.submit(names.at(-1)!, unknown).isConfirmed).to.equal(false);
    });

  it('cannot void the future keys of other hosts, if its clock was far ahead', () => {
    const rig = new KeyCluster();
    rig.create('a');
    rig.drops = () => true;
    rig.wallOffsetUs += 48 * HOUR_US;
    salvage(rig, 'a');
    rig.wallOffsetUs -= 48 * HOUR_US;
    rig.drops = () => false;
    rig.restart('a');
    rig.wait(15);
    expect(rig.statusAt('b', rig.create('b'))).to.equal('active');
  });
});
