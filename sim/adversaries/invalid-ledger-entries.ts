import {
  PURPOSES,
  type LedgerDocument,
  type Tariff,
  type EntryKind,
} from '../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { DISK, type Peer } from '../../core/kernel/peers.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { pick, type RandomChoices } from './alterations.ts';
import type { AdversaryContext } from './behaviour.ts';

/** Derives a ledger entry from a genuine tariff. It is correctly signed but breaks a rule of R2. */
export function makeInvalidEntry(
  tariff: Tariff,
  scene: AdversaryContext,
  choices: RandomChoices,
): LedgerDocument {
  const { wallUs, self } = scene;
  const { genesis } = tariff;
  const sign = (
    kind: EntryKind,
    terms: object,
    signers: readonly Peer[] = scene.genesis.operators,
  ): LedgerDocument => {
    const draft = { ...terms, kind } as LedgerDocument;
    const name = nameOfDocument(scene.pure, draft);
    const signatures = signers.map((operator) => ({
      operator,
      signature: scene.signWithStolenKey(operator, name),
    }));
    return { ...draft, signatures };
  };
  const later = (changes: Partial<Tariff>): LedgerDocument =>
    sign('tariff', { ...tariff, fromWallUs: wallUs + 1_000 * HOUR_US, noticeUs: 999 * HOUR_US, ...changes });
  const block = (upToTokens: number, microsPerThousand: number): Tariff['blocks'][number] => ({
    upToTokens,
    microsPerThousand,
  });
  const spending = {
    genesis,
    purpose: PURPOSES.indexOf('rebate'),
    micros: 1,
    wallUs,
    payee: 'thief',
    subscriber: null,
    isImport: false,
    reference: 'invalid',
  };
  const subscription = {
    genesis,
    subscriber: self,
    fromWallUs: wallUs,
    untilWallUs: wallUs,
    prepaidTokens: 0,
  };
  const reversal = { genesis, entry: 'unknown', subscriber: null, wallUs, reason: 'invalid' };
  const tooFew = scene.genesis.operators.slice(0, scene.genesis.threshold - 1);
  return pick(choices, [
    () => sign('reversal', { ...reversal, entryKind: 'tariff' }),
    () => sign('reversal', { ...reversal, entryKind: 'spending' }, tooFew),
    () => sign('reversal', { ...reversal, entryKind: 'refund', subscriber: self }, tooFew),
    () =>
      sign('refund', { ...reversal, subscriber: self, serial: 0, micros: 1, to: null, limit: null }, tooFew),
    () => later({ genesis: 'unknown' }),
    () => later({ blocks: [block(10, 2), block(20, 1)] }),
    () => later({ blocks: [block(20, 1), block(10, 1), block(30, 1)] }),
    () => later({ renewalPpm: 600_000, jobsPpm: 600_000 }),
    () => later({ fromWallUs: wallUs - 2 * HOUR_US }),
    () => sign('subscription', subscription),
    () => sign('subscription', { ...subscription, untilWallUs: wallUs + HOUR_US }, [self]),
    () => sign('subscription', { ...subscription, subscriber: DISK, untilWallUs: wallUs + HOUR_US }),
    () => sign('spending', spending),
    () => sign('spending', { ...spending, purpose: PURPOSES.indexOf('jobs'), subscriber: self }),
    () => sign('spending', { ...spending, purpose: PURPOSES.indexOf('levy'), isImport: true }),
    () => sign('spending', { ...spending, purpose: PURPOSES.indexOf('operations') }, []),
  ])();
}
