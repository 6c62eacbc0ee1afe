import { expect } from 'chai';
import fc from 'fast-check';
import { hashBytes, ephemeralIdentity } from '../../../live/base/identity.ts';
import { Contents } from '../../../live/devices/contents.ts';
import * as payloads from '../../../live/devices/payloads.ts';
import { deriveAgreement } from '../../../live/devices/encryption.ts';
import { testSeed } from '../../support/seeds.ts';

const TASK = { kind: 'text', text: 'yes' } as const;
const ANSWER = { model: 'a/b', output: { kind: 'text', text: 'Downhill.', finishReason: 'stop' } } as const;

describe('prompts, pieces and answers as bytes', () => {
  it('gives equal texts different hashes, unless the caller fixes the salt', () => {
    for (const encode of [
      () => payloads.encodeTask(TASK),
      () => payloads.encodePiece({ text: 'yes' }),
      () => payloads.encodeAnswer(ANSWER),
    ])
      expect(hashBytes(encode())).not.to.equal(hashBytes(encode()));
    const salt = Buffer.alloc(16, 7);
    expect(payloads.encodeTask(TASK, salt)).to.deep.equal(payloads.encodeTask(TASK, salt));
  });

  it('decodes any text and any vectors as they were encoded', () => {
    const vectors = fc.array(fc.float32Array({ minLength: 3, maxLength: 3, noNaN: true }));
    const property = fc.property(fc.string({ unit: 'binary' }), vectors, (text, floats) => {
      expect(payloads.decodePiece(payloads.encodePiece({ text })).text).to.equal(text);
      const answer = { model: text, output: { kind: 'embeddings', vectors: floats } } as const;
      expect(payloads.decodeAnswer(payloads.encodeAnswer(answer))).to.deep.equal(answer);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 30 });
  });

  it('reads the prompts and results that version 0.1.0 stored for agents', () => {
    expect(payloads.decodeTask(Buffer.from('yes'))).to.deep.equal(TASK);
    const result = { model: 'near', embedding: [0.5, -0.25] };
    expect(payloads.decodeResult(Buffer.from(JSON.stringify(result)))).to.deep.equal(result);
  });

  it('passes the text of an answer on as the next prompt', () => {
    expect(payloads.decodeTask(payloads.encodeAnswer(ANSWER))).to.deep.equal({
      kind: 'text',
      text: 'Downhill.',
    });
  });

  it('rejects a truncated answer without quoting it', () => {
    const bytes = payloads.encodeAnswer(ANSWER);
    for (let length = 0; length < bytes.length; length++)
      expect(() => payloads.decodeAnswer(bytes.subarray(0, length))).to.throw(
        payloads.MalformedPayload,
        /^(?!.*Downhill)/,
      );
  });

  it('encrypts a result for its readers only', () => {
    const owner = ephemeralIdentity();
    const host = ephemeralIdentity();
    const stranger = ephemeralIdentity();
    const plain = payloads.encodeAnswer(ANSWER);
    const encrypted = payloads.encryptPayload(
      plain,
      [owner, host].map((one) => deriveAgreement(one).publicKey),
    );
    expect(encrypted.includes('Downhill')).to.equal(false);
    for (const reader of [owner, host])
      expect(payloads.decryptPayload(encrypted, deriveAgreement(reader))).to.deep.equal(plain);
    expect(() => payloads.decryptPayload(encrypted, deriveAgreement(stranger))).to.throw('another key');
  });

  it('evicts delivered answers from a full buffer, and keeps prompts that may still be needed', () => {
    const { now } = performance;
    const contents = new Contents(300);
    const prompt = contents.put(payloads.encodeTask(TASK))!;
    const answer = contents.put(payloads.encodeAnswer(ANSWER))!;
    expect(contents.put(Buffer.alloc(200))).to.equal(null);
    try {
      performance.now = () => now.call(performance) + 10_000;
      expect(contents.put(Buffer.alloc(200))).not.to.equal(null);
    } finally {
      performance.now = now;
    }
    expect([contents.has(prompt), contents.has(answer)]).to.deep.equal([true, false]);
  });
});
