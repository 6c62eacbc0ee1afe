import { readdirSync } from 'node:fs';
import { expect } from 'chai';
import fc from 'fast-check';
import { readDocument, writeDocument } from '../../../core/kernel/document-codec.ts';
import { fromJson, toJson } from '../../../core/kernel/json-shape.ts';
import { record, text } from '../../../core/kernel/shape.ts';
import { RELEASED_SENTENCES } from '../../../migrations/results/sentences.ts';
import {
  because,
  explain,
  countArgs,
  WORDINGS,
  type Reason,
  type CodedReason,
  type ReasonCode,
} from '../../../core/wording/reason.ts';
import { LiveIds } from '../../../live/base/identity.ts';
import { reasonShape } from '../../../core/wording/reason-shape.ts';
import { upgradeReason } from '../../../migrations/results/reasons.ts';
import { testSeed } from '../../support/seeds.ts';

const ids = new LiveIds([]);
const CODES = Object.keys(WORDINGS) as ReasonCode[];
const shape = reasonShape(256);
/** The same field, read as plain text. */
const plain = text(256);

const encode = (reason: Reason): string | null => readDocument(ids, plain, writeDocument(ids, shape, reason));
const decode = (sent: string): Reason | null => readDocument(ids, shape, writeDocument(ids, plain, sent));
const withArgs = (code: ReasonCode, arg: string): CodedReason => ({
  code,
  args: Array.from({ length: countArgs(code) }, () => arg),
});

describe('reason codes', () => {
  it('are each defined in one part of the table', async () => {
    const defined: string[] = [];
    for (const file of readdirSync('core/wording/tables')) {
      const part = (await import(`../../../core/wording/tables/${file}`)) as Record<string, object>;
      defined.push(...Object.keys(part[file.replace('.ts', '').toUpperCase()]!));
    }
    expect(defined).to.have.members(CODES);
  });

  it('keep their arguments when they are encoded', () => {
    const name = fc.string({
      unit: fc.constantFrom(' [', '"', ']', '\\', 'é', '🙂', ' ["cancelled"]'),
      maxLength: 2,
    });
    const property = fc.property(name, (arg) => {
      for (const code of CODES) {
        const reason = withArgs(code, arg);
        expect(decode(encode(reason)!)).to.deep.equal(reason);
      }
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 20 });
  });

  it('start with their English when they are encoded', () => {
    expect(encode(because('stream-broke', because('queue-full')))).to.equal(
      'the stream broke: the queue is full ["stream-broke",["queue-full"]]',
    );
  });

  it('fit their field however long the arguments are', () => {
    const long = because('unknown-model', '🙂'.repeat(40));
    expect(decode(encode(long)!)).to.deep.equal(long);
    expect(encode(because('unknown-model', '🙂'.repeat(400)))).to.match(
      /^the federation knows no model 🙂+$/u,
    );
  });

  it('stay text if they are unknown or malformed', () => {
    const deep = `${'["stream-broke",'.repeat(12)}1${']'.repeat(12)}`;
    for (const array of [
      '["of-a-later-release"]',
      '["constructor"]',
      '["unknown-model"]',
      '["version",{}]',
      '["',
      deep,
    ])
      expect(decode(`why ${array}`)).to.equal(`why ${array}`);
  });

  it('have a wording even if a faulty node sends arguments of the wrong type', () => {
    for (const code of CODES)
      for (const arg of [-1.5, 'length', because('cancelled')])
        expect(explain({ code, args: Array.from({ length: 6 }, () => arg) }), code).to.be.a('string');
  });

  it('appear beside the English in JSON', () => {
    const body = record({ detail: shape });
    const detail = because('queue-full');
    const json = toJson(body, { detail }, String);
    expect(json).to.deep.equal({ detail: 'the queue is full', reason: { code: 'queue-full', args: [] } });
    expect(fromJson(body, json, ids, 'reply')).to.deep.equal({ detail });
  });
});

describe('the sentences of earlier releases', () => {
  it('each get their code and all its arguments', () => {
    for (const [sentence, code] of Object.entries(RELEASED_SENTENCES))
      expect(upgradeReason(sentence.replaceAll('{}', 'x')), sentence).to.deep.equal(withArgs(code, 'x'));
  });

  it('are reworded clause by clause', () => {
    expect(upgradeReason('the second lock is shut: the owner has withdrawn it')).to.deep.equal(
      because('second-consent-check', because('consent-withdrawn')),
    );
    expect(upgradeReason('vouched for as a peer; 2 of 3 vouches for level 3')).to.equal(
      'vouched for as a peer; it has 2 of the 3 vouches needed for community',
    );
    expect(
      explain(upgradeReason('version 1 of its policy: in eu, its durable copies in eu/fr, sealed')),
    ).to.equal('version 1 of its policy: in eu, durable replicas in eu/fr, encrypted');
  });

  it('keep names and unknown text as they are', () => {
    for (const name of ['is not there', 'a/$&$1$`<b>', 'did:key:z6Mk', '007'])
      expect(upgradeReason(`nobody in reach offers ${name} now`)).to.deep.equal(
        because('no-reachable-node', name),
      );
    const other = 'the file is not there, and it is known to be lost';
    expect(upgradeReason(other)).to.equal(other);
  });
});
