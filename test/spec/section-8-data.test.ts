import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import type { PodWritten } from '../../core/schema/pod-records.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { holdersOf, podCluster, PodOwner, signPolicy } from '../support/pods.ts';
import { createCluster, putOnDisk, release, versionAt } from '../support/publisher.ts';
import { Rig, SECOND_US } from '../support/rig.ts';
import { inEnglish } from '../support/reasons.ts';

/** Starts a cluster in France whose pod hosts have the given trust levels. */
function stage(...levels: readonly number[]): { rig: Rig; ann: PodOwner } {
  const [front, ...hosts] = podCluster(levels.map(() => 'eu/fr'));
  const specs = [front, ...hosts.map((host, i) => ({ ...host, attestedTrust: levels[i] }))];
  const rig = new Rig(specs).start();
  rig.advance(3 * SECOND_US);
  return { rig, ann: new PodOwner(rig) };
}

const refusalOf = (envelope: { kind: number; body: unknown } | null): string =>
  envelope === null ? 'nothing' : ERROR_CODES[(envelope.body as kinds.Refused).code];

describe('§8 Trust levels and data placement', () => {
  const cases: [string, readonly number[], readonly string[]][] = [
    ['only community and verified hosts store plaintext', [4, 3, 3, 2, 1], ['host-1', 'host-2', 'host-3']],
    [
      'a plaintext pod stays under-replicated rather than use a peer-level host',
      [4, 3, 2, 2, 1],
      ['host-1', 'host-2'],
    ],
  ];
  for (const [what, levels, expected] of cases)
    it(`R8.1-2: holders: ${what}`, () => {
      const { rig, ann } = stage(...levels);
      expect(ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'one')?.kind).to.equal(kinds.POD_WRITTEN);
      rig.advance(60 * SECOND_US);
      expect(holdersOf(rig, ann.podId())).to.deep.equal(expected);
    });

  it('R8.1-2: peer-level hosts hold secondary replicas of encrypted pods, and experimental hosts hold none', () => {
    const { rig, ann } = stage(4, 2, 2, 1);
    const policy = signPolicy(rig.cast, ann.peer, 1, 1, { encryptionRequired: true });
    const written = ann.write(policy, 'one');
    expect((written?.body as PodWritten).isFragile, 'only one host has the key').to.equal(true);
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1', 'host-2', 'host-3']);
    // Peer-level hosts do not get the key, which would give them the plaintext.
    const keyed = [...rig.stations.values()].filter(({ keyring }) => keyring.keys.size > 0);
    expect(keyed.map(({ name }) => name)).to.deep.equal(['host-1']);
  });

  it('R8.1-2: a write fails with TRUST_TOO_LOW if there is no verified host to be the primary', () => {
    const { rig, ann } = stage(3, 3, 3);
    const refused = ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'one', [], 11 * SECOND_US);
    expect(refusalOf(refused)).to.equal('TRUST_TOO_LOW');
    expect(inEnglish((refused!.body as kinds.Refused).detail)).to.match(
      /^no pod host .* has trust level verified$/,
    );
    expect(holdersOf(rig, ann.podId())).to.deep.equal([]);
  });

  it('R8.1-2: writes are refused but reads succeed while the only verified host is down', () => {
    const { rig, ann } = stage(4, 3, 3);
    const policy = signPolicy(rig.cast, ann.peer, 1, 1);
    expect(ann.write(policy, 'one')?.kind).to.equal(kinds.POD_WRITTEN);
    rig.crash('host-1');
    rig.advance(30 * SECOND_US);
    expect(ann.write(policy, 'two', [], 11 * SECOND_US)?.kind).to.equal(kinds.REFUSED);
    expect(ann.read()?.kind).to.equal(kinds.POD_FOUND);
  });

  it('R8.1-2, R4-4: a host’s claimed trust level is ignored without an attestation', () => {
    const { rig, ann } = stage(4, 3, 0, 0);
    rig.drops = (envelope) => {
      if (envelope.kind === kinds.LEASED) envelope.body = { ...envelope.body, trust: 4 };
      return false;
    };
    rig.advance(3 * SECOND_US);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'one');
    rig.advance(60 * SECOND_US);
    expect(holdersOf(rig, ann.podId())).to.deep.equal(['host-1', 'host-2']);
  });

  it('R8.1-2: an experimental node does not seed a model that it has', () => {
    const seedsAs = (level: number): number => {
      const rig = createCluster(2, (name) => (name === 'c1' ? { attestedTrust: level } : {}));
      putOnDisk(rig, 'c1', release(rig, 1, 4), true);
      rig.start();
      rig.advance(10 * SECOND_US);
      return versionAt(rig, 'c2');
    };
    expect([1, 2].map(seedsAs)).to.deep.equal([0, 1]);
  });
});
