import { expect } from 'chai';
import { decodeDocument, DocumentEncoder } from '../../../core/kernel/document-codec.ts';
import { integer, record } from '../../../core/kernel/shape.ts';
import { peeringShape, sideShape, type Peering } from '../../../core/schema/border-documents.ts';
import {
  doesExport,
  isInForce,
  isRevokedBy,
  isSignedBySide,
  otherSideOf,
  peeringHash,
  revocationHash,
  sideOf,
} from '../../../core/peering/peering.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { peeringFor, signByOperators } from '../../support/agreements.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { FEDERATION, namesOf } from '../../support/rig.ts';
import { genesisOf } from '../../support/genesis.ts';

const cast = new TestPeers(namesOf(FEDERATION));
const france = genesisOf(cast, FEDERATION[0]);
const brazil = genesisOf(cast, FEDERATION[3]);
const made = (): Peering => peeringFor(cast, FEDERATION, 'france', 'brazil');
const isSigned = (peering: Peering) =>
  [france, brazil].map((genesis) => isSignedBySide(cast, peering, genesis));

const termsBefore = { version: integer, fromWallUs: integer, untilWallUs: integer, maxInFlight: integer };

describe('a peering', () => {
  it('needs a separate signature from each side', () => {
    const peering = made();
    expect(isSigned(peering)).to.deep.equal([true, true]);
    const { left, right } = peering;
    expect([left.cluster, right.cluster]).to.deep.equal(['brazil', 'france']);
    expect(isSigned({ ...peering, left: { ...left, signatures: [] } })).to.deep.equal([true, false]);
    const forged = { ...left, signatures: right.signatures };
    expect(isSigned({ ...peering, left: forged }), 'one side signs for both').to.deep.equal([true, false]);
  });

  it('loses both signatures’ validity when any term changes', () => {
    const peering = made();
    const more = { ...peering.left, exports: ['*', 'c'] };
    for (const changed of [
      { ...peering, left: more },
      { ...peering, untilWallUs: peering.untilWallUs + 1 },
      { ...peering, fromWallUs: 1 },
      { ...peering, version: 2 },
      { ...peering, maxInFlight: 7 },
      { ...peering, price: { currency: 'EUR', leftMicros: 1, rightMicros: 1 } },
    ])
      expect(isSigned(changed)).to.deep.equal([false, false]);
  });

  it('keeps its original encoding when it has no price', () => {
    const { price, ...free } = made();
    expect(price).to.equal(null);
    const before = record({ left: sideShape, right: sideShape, ...termsBefore });
    const plain = new DocumentEncoder(cast).document(before, free);
    const encode = (peering: Peering) => new DocumentEncoder(cast).document(peeringShape, peering);
    expect(encode(made())).to.deep.equal(plain);
    // The length prefix of a two-letter name equals the marker that other records use for an added field.
    for (const cluster of ['fr', 'x'.repeat(128)]) {
      const priced = { ...made(), price: { currency: 'EUR', leftMicros: 2_000, rightMicros: 0 } };
      const named = { ...priced, left: { ...priced.left, cluster } };
      for (const one of [named, { ...named, price: null }])
        expect(decodeDocument(encode(one), peeringShape, cast)).to.deep.equal(one);
    }
  });

  it('identifies its two distinct sides by genesis hash', () => {
    const peering = made();
    const of = genesisHash(cast, france);
    const to = genesisHash(cast, brazil);
    expect([sideOf(peering, of)?.cluster, otherSideOf(peering, of)?.cluster]).to.deep.equal([
      'france',
      'brazil',
    ]);
    expect([sideOf(peering, to)?.cluster, otherSideOf(peering, to)?.cluster]).to.deep.equal([
      'brazil',
      'france',
    ]);
    expect([sideOf(peering, 'other'), otherSideOf(peering, 'other')]).to.deep.equal([null, null]);
    expect(otherSideOf({ ...peering, left: peering.right }, of), 'with itself').to.equal(null);
  });

  it('is in force from its start time up to, but excluding, its end time', () => {
    const peering = peeringFor(cast, FEDERATION, 'france', 'brazil', { fromWallUs: 100, untilWallUs: 200 });
    const at = (wallUs: number) => isInForce(peering, { monoUs: 0, wallUs });
    expect([at(99), at(100), at(199), at(200)]).to.deep.equal([false, true, true, false]);
  });

  it('exports only the listed models, or all models with a wildcard', () => {
    expect(doesExport({ exports: ['a'] }, 'a')).to.equal(true);
    expect(doesExport({ exports: ['a'] }, 'b')).to.equal(false);
    expect(doesExport({ exports: ['*'] }, 'b')).to.equal(true);
    expect(doesExport({ exports: [] }, 'b')).to.equal(false);
  });

  it('can be revoked only by the operators of one of its sides', () => {
    const peering = made();
    const hash = peeringHash(cast, peering);
    const signatures = signByOperators(cast, brazil, revocationHash(cast, hash));
    const revocation = { peering: hash, signatures };
    expect(isRevokedBy(cast, peering, revocation, brazil)).to.equal(true);
    expect(isRevokedBy(cast, peering, revocation, france)).to.equal(false);
    const later = peeringFor(cast, FEDERATION, 'france', 'brazil', { version: 2 });
    expect(isRevokedBy(cast, later, revocation, brazil), 'of another peering').to.equal(false);
    const outsider = { ...brazil, cluster: 'japan' };
    expect(isRevokedBy(cast, peering, revocation, outsider)).to.equal(false);
    const signature = signByOperators(cast, brazil, hash);
    expect(isRevokedBy(cast, peering, { peering: hash, signatures: signature }, brazil)).to.equal(false);
  });
});
