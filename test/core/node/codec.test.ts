import { expect } from 'chai';
import { AssertionFailure } from '../../../core/kernel/assert.ts';
import { DISK, NOBODY } from '../../../core/kernel/peers.ts';
import { decodeEnvelope, sizeOfEnvelope, Encoder } from '../../../core/node/codec.ts';
import type { Refusal } from '../../../core/kernel/bytes.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { signed, word, type Shape } from '../../../core/kernel/shape.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { envelopeOf, Rig } from '../../support/rig.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

const cast = new TestPeers(['front', 'ann', 'compute']);
const encoder = new Encoder(cast);
const ID = Buffer.from(cast.idOf(0), 'hex');
const ANN = Buffer.from(cast.idOf(1), 'hex');

function refusalOf(...bytes: (number | Uint8Array)[]): Refusal | null {
  const flat = bytes.flatMap((part) => (typeof part === 'number' ? [part] : [...part]));
  return decodeEnvelope(Uint8Array.from(flat), new TestPeers([]), new Envelope());
}

const HEAD = [0x57, PROTOCOL];
/** Encoded routing header of the first request from `front` to itself. */
const WAY = [0, ID, 8, 8, 0, 1, 0];

describe('the codec', () => {
  it('encodes ANNOUNCE/wanted as the pinned bytes', () => {
    const envelope = envelopeOf(
      kinds.MANIFEST_WANTED,
      0,
      1,
      {},
      { origin: 1, originBoot: 2, n: 300, attempt: 1 },
    );
    const expected = Buffer.concat([
      Buffer.from([0x57, PROTOCOL, kinds.MANIFEST_WANTED, 0]),
      ID,
      Buffer.from([0]),
      ANN,
      Buffer.from([9, 2, 0xac, 2, 1]),
    ]);
    expect(Buffer.from(encoder.envelope(envelope)).equals(expected)).to.equal(true);
    expect(sizeOfEnvelope(envelope), 'the estimate counts a repeated peer at full size').to.equal(
      expected.length + 32,
    );
  });

  it('predicts the exact size when each peer appears once', () => {
    const envelope = envelopeOf(kinds.RUN, 0, 1, new Rig().want(), { origin: 2 });
    expect(encoder.envelope(envelope).length).to.equal(sizeOfEnvelope(envelope));
  });

  it('predicts the size of a reference with a maximum-length hash', () => {
    const prompt = { hash: 'h'.repeat(128), sizeBytes: 2 ** 40, keyId: 200 };
    const body = { model: 'a', version: '', prompt, contexts: [], contextTokens: 0, maxTokens: 0 };
    const envelope = envelopeOf(kinds.INFER, 0, 1, body, { origin: 2 });
    expect(encoder.envelope(envelope).length).to.equal(sizeOfEnvelope(envelope));
  });

  it('writes devices as one byte each', () => {
    const envelope = envelopeOf(kinds.LOAD, 0, DISK, { after: '' });
    const bytes = encoder.envelope(envelope);
    const read = new Envelope();
    expect(decodeEnvelope(bytes, cast, read)).to.equal(null);
    expect([read.from, read.to, read.origin]).to.deep.equal([0, DISK, 0]);
    expect(bytes.length).to.equal(3 + 1 + 33 + 1 + 1 + 3 + 1);
  });

  it('gives distinct encodings to extreme signed integers and 32-bit words', () => {
    for (const [shape, values] of [
      [signed, [0, -1, 1, -(2 ** 51), 2 ** 51]],
      [word, [0, -1, -2147483648, 2147483647]],
    ] as [Shape, number[]][]) {
      const lengths = values.map((value) => encoder.document(shape, value).length);
      expect(
        new Set(values.map((value) => Buffer.from(encoder.document(shape, value)).toString('hex'))).size,
      ).to.equal(values.length);
      expect(lengths[0]).to.equal(1);
    }
  });

  it('fails an assertion when asked to encode NOBODY', () => {
    expect(() => encoder.envelope(envelopeOf(kinds.LOAD, NOBODY, DISK, {}))).to.throw(
      AssertionFailure,
      'cannot encode NOBODY',
    );
  });
});

describe('the decoder', () => {
  const cases: [Refusal, string, (number | Uint8Array)[]][] = [
    ['truncated', 'empty input', []],
    ['truncated', 'a magic byte alone', [0x57]],
    ['truncated', 'a message without its body', [...HEAD, kinds.FIND, ...WAY]],
    ['bad-magic', 'another protocol', [0x47, 0x45, 0x54]],
    ['bad-version', 'another version', [0x57, 2, 0]],
    ['unknown-type', 'an unknown type', [...HEAD, 224, 1, ...WAY]],
    ['unknown-type', 'a very large type number', [...HEAD, 0x80, 0x80, 0x80, 0x80, 0x10, ...WAY]],
    ['unknown-operation', 'an unknown operation of a known type', [...HEAD, 31, ...WAY]],
    ['bad-peer', 'an unknown device', [...HEAD, kinds.MANIFEST_WANTED, 5, 8, 8, 0, 1, 0]],
    ['bad-peer', 'a reference to an undeclared peer', [...HEAD, kinds.MANIFEST_WANTED, 0, ID, 9, 8, 0, 1, 0]],
    ['not-canonical', 'a peer declared twice', [...HEAD, kinds.MANIFEST_WANTED, 0, ID, 0, ID, 8, 0, 1, 0]],
    ['not-canonical', 'an overlong varint', [...HEAD, kinds.MANIFEST_WANTED, 0, ID, 8, 8, 0x80, 0, 1, 0]],
    ['trailing-bytes', 'bytes after the message', [...HEAD, kinds.MANIFEST_WANTED, ...WAY, 0]],
    ['out-of-range', 'a flag other than 0 or 1', [...HEAD, kinds.FIND, ...WAY, 1, 97, 2]],
    ['bad-text', 'a name with invalid UTF-8', [...HEAD, kinds.FIND, ...WAY, 1, 0xff, 0]],
    ['too-large', 'a name over the length limit', [...HEAD, kinds.FIND, ...WAY, 0x81, 1]],
    ['too-many-items', 'a list over the length limit', [...HEAD, kinds.OFFERED, ...WAY, 65]],
    ['out-of-range', 'a presence marker other than 0 or 1', [...HEAD, 0xc0, 1, ...WAY, 1, 1, 97, 2]],
  ];
  for (const [reason, what, bytes] of cases) {
    it(`refuses ${what}: ${reason}`, () => expect(refusalOf(...bytes)).to.equal(reason));
  }

  it('accepts the valid messages from which the refused cases derive', () => {
    expect(refusalOf(...HEAD, kinds.MANIFEST_WANTED, ...WAY)).to.equal(null);
    expect(refusalOf(...HEAD, kinds.FIND, ...WAY, 1, 97, 1, 1, 0)).to.equal(null);
    expect(refusalOf(...HEAD, kinds.OFFERED, ...WAY, 1, 1, 97)).to.equal(null);
    expect(kinds.STORE).to.equal(0xc0);
    expect(refusalOf(...HEAD, 0xc0, 1, ...WAY, 1, 1, 97, 0)).to.equal(null);
  });

  it('refuses an integer outside its range', () => {
    const spec = { ...new Rig().want(), minTrust: 5 };
    const bytes = encoder.envelope(envelopeOf(kinds.ASK, 1, 0, spec));
    expect(decodeEnvelope(bytes, cast, new Envelope())).to.equal('out-of-range');
  });

  it('refuses an explicit null for an added field, which must be omitted', () => {
    const cross = { want: new Rig().want(), path: ['france'] };
    const plain = encoder.envelope(envelopeOf(kinds.CROSS, 1, 0, { ...cross, waitUs: null }));
    const timed = encoder.envelope(envelopeOf(kinds.CROSS, 1, 0, { ...cross, waitUs: 5 }));
    expect([...timed]).to.deep.equal([...plain, 1, 5]);
    expect(decodeEnvelope(Uint8Array.of(...plain, 0), cast, new Envelope())).to.equal('not-canonical');
  });

  it('assigns numbers to unknown peers only for a valid message', () => {
    const strangers = new TestPeers([]);
    const good = encoder.envelope(envelopeOf(kinds.MANIFEST_WANTED, 0, 1, {}));
    expect(decodeEnvelope(good.slice(0, -1), strangers, new Envelope())).to.equal('truncated');
    expect(strangers.names).to.deep.equal([]);
    expect(decodeEnvelope(good, strangers, new Envelope())).to.equal(null);
    expect(strangers.names).to.have.length(2);
  });
});
