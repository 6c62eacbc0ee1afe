import { expect } from 'chai';
import { compareVersions, hasType, type Manifest } from '../../../core/schema/manifest.ts';
import { hashManifest } from '../../../core/schema/manifest-hash.ts';
import { findError } from '../../../core/schema/manifest-errors.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { FEDERATION, manifestOf, namesOf, Rig } from '../../support/rig.ts';
import { inEnglish } from '../../support/reasons.ts';

const cast = new TestPeers(namesOf(FEDERATION));
const good = manifestOf(cast, { ...FEDERATION[1], types: ['compute', 'pod-host'] });

describe('a manifest', () => {
  const cases: [string, Partial<Manifest>, RegExp | null][] = [
    ['with all required fields', {}, null],
    ['of a pod host without storage', { podStorage: null }, /pod host must declare/],
    ['of a compute node without compute resources', { compute: null }, /compute node must declare/],
    [
      'of a gateway without storage or compute resources',
      { types: ['gateway'], podStorage: null, compute: null },
      null,
    ],
    ['with storage but without the pod-host type', { types: ['compute'] }, null],
    ['without a region', { region: '' }, /region/],
    ['without a cluster', { cluster: '' }, /cluster/],
    ['without a node type', { types: [] }, /at least one type/],
    ['with an unknown node type', { types: ['orrery'], compute: null, podStorage: null }, null],
  ];
  for (const [what, changes, error] of cases) {
    it(`${what} is ${error === null ? 'valid' : 'refused with a reason'}`, () => {
      const found = findError({ ...good, ...changes });
      if (error === null) expect(found).to.equal(null);
      else expect(inEnglish(found)).to.match(error);
    });
  }

  it('is ordered by epoch, then version', () => {
    const ordered = [
      [1, 1],
      [1, 2],
      [2, 1],
      [2, 9],
      [3, 0],
    ].map(([epoch, version]) => ({ epoch, version }));
    ordered.forEach((left, i) =>
      ordered.forEach((right, j) =>
        expect(Math.sign(compareVersions(left, right))).to.equal(Math.sign(i - j)),
      ),
    );
  });

  it('has only the node types that it lists', () => {
    expect(hasType(good, 'compute')).to.equal(true);
    expect(hasType(good, 'bridge')).to.equal(false);
  });

  it('has a different hash after any field or its version changes', () => {
    const { pure, self, config } = new Rig().node('compute-1');
    const node = { pure, self, config } as never;
    const hash = hashManifest(node, good, { epoch: 1, version: 1 });
    const others: [Manifest, number, number][] = [
      [good, 1, 2],
      [good, 2, 1],
      [{ ...good, claimedTrust: 3 }, 1, 1],
      [{ ...good, unknown: [{ field: 'colour', json: '"blue"' }] }, 1, 1],
      [{ ...good, types: [...good.types].reverse() }, 1, 1],
      [{ ...good, compute: { gpuMemoryBytes: 1, supportedModels: [] } }, 1, 1],
    ];
    for (const [manifest, epoch, version] of others) {
      expect(hashManifest(node, manifest, { epoch, version })).not.to.equal(hash);
    }
    expect(hashManifest(node, { ...good }, { epoch: 1, version: 1 })).to.equal(hash);
  });
});
