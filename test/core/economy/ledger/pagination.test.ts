import { expect } from 'chai';
import type { LedgerDocument } from '../../../../core/economy/ledger/documents.ts';
import { subscriberOf } from '../../../../core/economy/ledger/records.ts';
import { MAX_PER_MESSAGE } from '../../../../core/economy/ledger/state.ts';
import { Rig } from '../../../support/rig.ts';
import { paymentOf } from '../fixtures.ts';
import { Treasury } from '../treasury.ts';
import { nameOfDocument } from '../../../../core/economy/ledger/names.ts';

describe('pages of a large ledger', () => {
  let treasury: Treasury;
  let documents: LedgerDocument[];
  const nameOf = (document: LedgerDocument) => nameOfDocument(treasury.rig.cast, document);

  before(() => {
    const spec = { name: 'n1', cluster: 'home', region: 'eu/fr', operators: 1 };
    treasury = new Treasury(new Rig([{ ...spec, types: ['gateway', 'index'] }]).start());
    documents = Array.from({ length: 2_200 }, (_, i) => {
      const payer = i < 3 ? 'ann' : i < 40 ? 'ben' : 'cem';
      return treasury.sign({ payment: paymentOf(treasury.rig.peer(payer), i + 1) }, 1);
    });
    for (let i = 0; i < documents.length; i += MAX_PER_MESSAGE)
      treasury.bring(documents.slice(i, i + MAX_PER_MESSAGE));
  });

  for (const reader of ['ann', 'ben', 'cem', 'dan'])
    it(`give ${reader} each own document once, in order`, () => {
      const read: string[] = [];
      for (let after: string | null = ''; after !== null;) {
        const page = treasury.page(after, reader);
        read.push(...page.documents.map(nameOf));
        after = page.next;
      }
      const own = documents.filter((document) => subscriberOf(document) === treasury.rig.peer(reader));
      expect(read).to.deep.equal(own.map(nameOf).sort());
    });

  it('are empty after a cursor that is not a hash', () => {
    for (const reader of ['cem', 'operator 1 of home'])
      for (const cursor of ['-1', '!', 'zz'])
        expect(treasury.page(cursor, reader)).to.deep.equal({ documents: [], next: null });
  });
});
