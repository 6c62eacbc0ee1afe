import {
  PURPOSES,
  type LedgerDocument,
  type Tariff,
  ENTRY_KINDS,
} from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { DISK, type Peer } from '../../core/kernel/peers.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { pick, type RandomChoices } from './alterations.ts';
import type { AdversaryContext } from './behaviour.ts';

type Sort = 'tariff' | 'subscription' | 'payment' | 'spending' | 'reversal';

/** Derives a ledger entry from the genuine tariff document `received`. It is correctly signed but breaks a rule of R2. */
export function makeInvalidEntry(
  received: LedgerDocument,
  scene: AdversaryContext,
  choices: RandomChoices,
): LedgerDocument {
  const tariff = received.tariff!;
  const { wallUs, self } = scene;
  const { genesis } = tariff;
  const empty = { ...received, tariff: null };
  const sign = (
    sort: Sort,
    terms: object,
    signers: readonly Peer[] = scene.genesis.operators,
  ): LedgerDocument => {
    const name = nameOf(scene.pure, sort, terms as never);
    const signatures = signers.map((operator) => ({
      operator,
      signature: scene.signWithStolenKey(operator, name),
    }));
    return { ...empty, [sort]: { ...terms, signatures } };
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
    () => sign('reversal', { ...reversal, sort: ENTRY_KINDS.indexOf('tariff') }),
    () => sign('reversal', { ...reversal, sort: ENTRY_KINDS.indexOf('spending') }, tooFew),
    () => empty,
    () => ({ ...sign('spending', spending), tariff }),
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
