import { expect } from 'chai';
import type { ClusterRecord } from '../../../core/schema/border-documents.ts';
import { clusterRecordHash, findRecordError } from '../../../core/peering/cluster-record.ts';
import { recordFor, signByOperators } from '../../support/agreements.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { FEDERATION, namesOf, type NodeSpec } from '../../support/rig.ts';
import { genesisOf } from '../../support/genesis.ts';
import { inEnglish } from '../../support/reasons.ts';

const cast = new TestPeers(namesOf(FEDERATION));
const UNSIGNED = /not signed by the operators/;

describe('the record of a cluster', () => {
  it('is valid when signed by its operators', () => {
    expect(findRecordError(cast, recordFor(cast, FEDERATION, 'brazil'))).to.equal(null);
  });

  const changes: readonly [string, (record: ClusterRecord) => Partial<ClusterRecord>][] = [
    ['its bridges', () => ({ bridges: [{ peer: cast.peer('mallory'), region: 'eu/fr', address: '' }] })],
    ['a bridge address', ({ bridges }) => ({ bridges: [{ ...bridges[0], address: 'elsewhere' }] })],
    ['its region', () => ({ region: 'eu/fr' })],
    ['its exports', () => ({ exports: ['*', 'c'] })],
    ['its version', () => ({ version: { epoch: 1, version: 2 } })],
    ['its genesis record', ({ genesis }) => ({ genesis: { ...genesis, cluster: 'france' } })],
  ];
  for (const [what, change] of changes) {
    it(`is refused after tampering with ${what}`, () => {
      const record = recordFor(cast, FEDERATION, 'brazil');
      expect(inEnglish(findRecordError(cast, { ...record, ...change(record) }))).to.match(UNSIGNED);
    });
  }

  it('is refused if it is unsigned or signed by another cluster', () => {
    const record = recordFor(cast, FEDERATION, 'brazil');
    const hash = clusterRecordHash(cast, record);
    const france = genesisOf(cast, FEDERATION[0]);
    expect(
      inEnglish(findRecordError(cast, { ...record, signatures: signByOperators(cast, france, hash) })),
    ).to.match(UNSIGNED);
    expect(inEnglish(findRecordError(cast, { ...record, signatures: [] }))).to.match(UNSIGNED);
  });

  it('needs signatures from the genesis threshold of distinct operators', () => {
    const specs: NodeSpec[] = FEDERATION.map((spec) => ({ ...spec, operators: 3 }));
    const many = new TestPeers(namesOf(specs));
    const record = recordFor(many, specs, 'brazil');
    expect(findRecordError(many, record)).to.equal(null);
    const [first, second] = record.signatures;
    for (const signatures of [
      [first, second],
      [first, second, second],
    ])
      expect(inEnglish(findRecordError(many, { ...record, signatures }))).to.match(UNSIGNED);
  });

  it('is refused with a duplicate bridge or without a region', () => {
    const [bridge] = recordFor(cast, FEDERATION, 'brazil').bridges;
    const twice = recordFor(cast, FEDERATION, 'brazil', { bridges: [bridge, bridge] });
    expect(inEnglish(findRecordError(cast, twice))).to.match(/named twice/);
    expect(inEnglish(findRecordError(cast, recordFor(cast, FEDERATION, 'brazil', { region: '' })))).to.match(
      /region/,
    );
  });
});
