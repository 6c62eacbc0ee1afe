import fc from 'fast-check';
import { expect } from 'chai';
import type { LedgerDocument } from '../../../../core/economy/ledger/documents.ts';
import { inResubmissionStages } from '../../../../core/economy/ledger/kept-entries.ts';
import { collectRecords, reversalOf } from '../../../../core/economy/ledger/records.ts';
import { measuresInForce } from '../../../../core/economy/ledger/standing.ts';
import { itProperty } from '../../../support/property.ts';
import { ANN, cast } from '../fixtures.ts';

const SIGNED = { genesis: 'the genesis record', signatures: [] };
const acts = fc.array(
  fc.record({ kind: fc.constantFrom('lock', 'payment'), isReversed: fc.boolean(), wallUs: fc.nat(1_000) }),
  { maxLength: 8 },
);

describe('R6.1-14: the order of a resubmission', () => {
  itProperty(
    'may stop anywhere without reviving a payment, or unlocking an account that is locked in the end',
    acts,
    (history) => {
      const documents = history.flatMap(({ kind, isReversed, wallUs }, i): LedgerDocument[] => {
        const common = { ...SIGNED, subscriber: ANN, wallUs };
        const entry: LedgerDocument =
          kind === 'lock'
            ? { ...common, kind, reason: `${i}` }
            : { ...common, kind, micros: 1, reference: `${i}` };
        return isReversed ? [entry, { ...SIGNED, ...reversalOf(cast, entry, wallUs + 1, '') }] : [entry];
      });
      const sent = inResubmissionStages(documents).flat();
      expect(sent).to.have.members(documents);
      const staysLocked = history.some(({ kind, isReversed }) => kind === 'lock' && !isReversed);
      for (let count = 1; count <= sent.length; count++) {
        const records = collectRecords(cast, sent.slice(0, count));
        for (const { reference } of records.payments)
          expect(history[Number(reference)].isReversed).to.equal(false);
        if (staysLocked) expect(measuresInForce(records, ANN, 'lock')).not.to.have.length(0);
      }
      return documents.length > 1;
    },
    { seed: 6114, runs: 400 },
  );
});
