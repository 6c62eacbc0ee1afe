import { expect } from 'chai';
import { ledgerDocumentShape, type LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { collectRecords, reversalOf } from '../../core/economy/ledger/records.ts';
import { hashDocument, readDocument, writeDocument } from '../../core/kernel/document-codec.ts';
import { fromJson, toJson } from '../../core/kernel/json-shape.ts';
import { integer, optional, peer, record, text } from '../../core/kernel/shape.ts';
import { ANN, BEN, cast } from '../core/economy/fixtures.ts';

const SUBSCRIPTION = 1;
const SPENDING = 3;
const [ann, ben] = [ANN, BEN].map((who) => cast.idOf(who));
/** What release 0.6.0 hashed and signed. */
const signedShape = record({
  sort: text(16),
  terms: record({
    genesis: text(128),
    entry: text(128),
    sort: integer,
    subscriber: optional(peer),
    wallUs: integer,
    reason: text(128),
  }),
});

function readOld(entry: string, sort: number, subscriber: string | null, reason = 'why') {
  const json = { reversal: { genesis: 'g', entry, sort, subscriber, wallUs: 5, reason, signatures: [] } };
  const terms = { ...json.reversal, subscriber: subscriber === null ? null : cast.peerOf(subscriber) };
  const hash = hashDocument(cast, signedShape, { sort: 'reversal', terms });
  return { json, hash, document: fromJson(ledgerDocumentShape, json, cast, 'draft') };
}

describe('a ledger entry of 0.6.0 that was stored as a reversal', () => {
  const cases: [string, number, string | null, object][] = [
    ['lock account', SUBSCRIPTION, ann, { kind: 'lock', subscriber: ANN, reason: 'why' }],
    ['block 7', SUBSCRIPTION, ann, { kind: 'block', pod: 7 }],
    ['revocation abc', SUBSCRIPTION, ann, { kind: 'revocation', key: 'abc' }],
    ['refund 0 5000000 cash', SPENDING, ann, { kind: 'refund', serial: 0, micros: 5_000_000, to: null }],
    [`refund 1 7 ${ben}`, SPENDING, ann, { kind: 'refund', serial: 1, micros: 7, to: ben }],
    ['notice abc all', SPENDING, ann, { kind: 'notice', ground: 'abc', pod: null }],
    [
      'order abc 2 true false',
      SPENDING,
      ann,
      { kind: 'order', pod: 2, overridesHold: true, overridesLock: false },
    ],
    [`name ${ann}`, SUBSCRIPTION, null, { kind: 'name', account: ann, name: 'why' }],
    [`invitation n 9 ${ben}`, SUBSCRIPTION, null, { kind: 'invitation', untilWallUs: 9, invitee: 'why' }],
    [`replacement ${ann}`, SUBSCRIPTION, null, { kind: 'replacement', account: ann, replaced: 'why' }],
    // With the sort of a subscription, a single operator could sign these, so they had no effect.
    ['refund 0 5000000 cash', SUBSCRIPTION, ann, { kind: 'reversal' }],
    ['order abc 2 true false', SUBSCRIPTION, ann, { kind: 'reversal' }],
  ];
  for (const [entry, sort, subscriber, expected] of cases)
    it(`keeps its hash, terms and meaning: ${entry.slice(0, 24)} with sort ${sort}`, () => {
      const { json, hash, document } = readOld(entry, sort, subscriber);
      const stored = readDocument(
        cast,
        ledgerDocumentShape,
        writeDocument(cast, ledgerDocumentShape, document),
      )!;
      expect(stored).to.include(expected);
      expect(nameOfDocument(cast, stored)).to.equal(hash);
      expect(toJson(ledgerDocumentShape, stored, (who) => cast.idOf(who))).to.deep.include(json);
    });

  it('is lifted by an old reversal, and by a new one', () => {
    const lock = readOld('lock account', SUBSCRIPTION, ann);
    const newer: LedgerDocument = { ...reversalOf(cast, lock.document, 5, ''), genesis: 'g', signatures: [] };
    for (const reversal of [readOld(lock.hash, SUBSCRIPTION, ann).document, newer]) {
      const [measure] = collectRecords(cast, [lock.document, reversal]).measures!.get(ANN)!;
      expect(measure).to.include({ name: lock.hash, liftedWallUs: 5 });
    }
  });
});
