import { expect } from 'chai';
import fc from 'fast-check';
import { decodeEnvelope, MAX_ENVELOPE_BYTES, sizeOfEnvelope, Encoder } from '../../../core/node/codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { typeOfKind, TYPES } from '../../../core/schema/kinds.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import { diffValues } from '../../../core/kernel/snapshot.ts';
import { ALL_KINDS, anyEnvelopes, envelopesOfKind, type Pool } from '../../support/arbitraries.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { FEDERATION, namesOf } from '../../support/rig.ts';
import { measureEnvelope } from '../../../sim/base/body-sizes.ts';
import { itProperty } from '../../support/property.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

const cast = new TestPeers(namesOf(FEDERATION));
const encoder = new Encoder(cast);
const pool: Pool = {
  peers: cast.names.map((_, i) => i),
  texts: ['a', 'eu/fr', 'compute'],
  integers: [0, 1, 2, 3, 4],
};
const HEADER = ['kind', 'from', 'to', 'origin', 'originBoot', 'n', 'attempt'] as const;

/** Corrupts bytes: replaces, inserts or deletes a byte, flips a bit, or truncates or doubles the input. */
type Mutation = (bytes: Uint8Array) => Uint8Array;

const mutations: fc.Arbitrary<Mutation> = fc.oneof(
  fc.tuple(fc.nat(), fc.integer({ min: 0, max: 255 })).map(
    ([at, value]) =>
      (bytes: Uint8Array) =>
        bytes.with(at % bytes.length, value),
  ),
  fc.tuple(fc.nat(), fc.integer({ min: 0, max: 7 })).map(
    ([at, bit]) =>
      (bytes: Uint8Array) =>
        bytes.with(at % bytes.length, bytes[at % bytes.length] ^ (1 << bit)),
  ),
  fc.nat().map((at) => (bytes: Uint8Array) => bytes.filter((_, i) => i !== at % bytes.length)),
  fc.nat().map((at) => (bytes: Uint8Array) => bytes.slice(0, at % bytes.length)),
  fc.nat().map((at) => (bytes: Uint8Array) => {
    const copy = new Uint8Array(bytes.length + 1);
    copy.set(bytes.subarray(0, at % bytes.length));
    copy.set(bytes.subarray(at % bytes.length), (at % bytes.length) + 1);
    return copy;
  }),
  fc.constant((bytes: Uint8Array) => new Uint8Array(Buffer.concat([bytes, bytes]))),
);

/**
 * Asserts that the bytes are refused with a reason, or re-encode identically. Returns true if they decode.
 */
function expectRefusedOrCanonical(bytes: Uint8Array): boolean {
  const envelope = new Envelope();
  const strangers = new TestPeers(namesOf(FEDERATION));
  const refusal = decodeEnvelope(bytes, strangers, envelope);
  if (refusal !== null) {
    expect(refusal).to.match(/^[a-z-]+$/);
    expect(strangers.names.length, 'a refused message registers no peer').to.equal(cast.names.length);
    return false;
  }
  expect(Buffer.from(new Encoder(strangers).envelope(envelope)).equals(bytes)).to.equal(true);
  return true;
}

describe('properties of the codec', () => {
  for (const entry of ALL_KINDS) {
    itProperty(
      `${entry.name} round-trips under any peer numbering, within the predicted size`,
      envelopesOfKind(entry, pool),
      (envelope) => {
        const bytes = encoder.envelope(envelope);
        const back = new Envelope();
        expect(decodeEnvelope(bytes, cast, back)).to.equal(null);
        for (const field of HEADER) expect(back[field], field).to.equal(envelope[field]);
        expect(diffValues(entry.body, envelope.body, back.body)).to.deep.equal([]);
        expect(back.sizeBytes).to.equal(sizeOfEnvelope(envelope));
        expect(measureEnvelope(envelope), 'as the simulator measures it').to.equal(back.sizeBytes);
        expect(bytes.length, 'repeated peers shorten the encoding').to.be.at.most(back.sizeBytes);

        const other = new TestPeers([...cast.names].reverse());
        expect(decodeEnvelope(bytes, other, back)).to.equal(null);
        expect(Buffer.from(new Encoder(other).envelope(back)).equals(bytes)).to.equal(true);
        return true;
      },
      { seed: 100 + entry.kind, runs: 100 },
    );
  }

  itProperty(
    'corrupted bytes are refused or re-encode identically',
    fc.tuple(anyEnvelopes(pool), fc.array(mutations, { minLength: 1, maxLength: 3 })),
    ([envelope, faults]) => {
      const good = encoder.envelope(envelope);
      const bytes = faults.reduce((spoilt, fault) => (spoilt.length === 0 ? spoilt : fault(spoilt)), good);
      expectRefusedOrCanonical(bytes);
      return !Buffer.from(bytes).equals(good);
    },
    { seed: 2, runs: 6_000 },
  );

  itProperty(
    'random bytes are refused or re-encode identically',
    fc.oneof(
      fc.uint8Array({ maxLength: 200 }),
      fc
        .tuple(fc.constantFrom(...ALL_KINDS), fc.uint8Array({ minLength: 1, maxLength: 200 }))
        .map(([{ kind }, rest]) =>
          Uint8Array.of(0x57, PROTOCOL, ...(kind < 128 ? [kind] : [kind | 128, kind >> 7]), ...rest),
        ),
    ),
    (bytes) => {
      expectRefusedOrCanonical(bytes);
      return true;
    },
    { seed: 3, runs: 4_000 },
  );

  itProperty(
    'a kind that is not in the table is an unknown operation of a known type, or an unknown type',
    fc.oneof(fc.nat(400), fc.maxSafeNat()),
    (kind) => {
      const writer = new Encoder(cast);
      const bytes = writer.document({ tag: 'integer', least: 0, most: Number.MAX_SAFE_INTEGER }, kind);
      const refusal = decodeEnvelope(Uint8Array.of(0x57, PROTOCOL, ...bytes), cast, new Envelope());
      if (KINDS[kind] !== undefined) return false;
      expect(refusal).to.equal(typeOfKind(kind) < TYPES.length ? 'unknown-operation' : 'unknown-type');
      return true;
    },
    { seed: 4, runs: 2_000 },
  );

  it('an oversized envelope is refused before parsing', () => {
    const bytes = new Uint8Array(MAX_ENVELOPE_BYTES + 1);
    expect(decodeEnvelope(bytes, cast, new Envelope())).to.equal('too-large');
  });
});
