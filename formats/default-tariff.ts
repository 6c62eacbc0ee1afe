import { NEVER_US } from '../core/kernel/time.ts';
import type { Tariff } from '../core/economy/ledger/documents.ts';

export const CURRENCY = 'EUR';

/** The default tariff. Its prices are in millionths of a euro and apply to no other currency. */
export const DEFAULT_TARIFF: Pick<
  Tariff,
  'fixedMicros' | 'lifelineRequests' | 'blocks' | 'renewalPpm' | 'jobsPpm' | 'levyPpm'
> = {
  fixedMicros: 3_000_000,
  lifelineRequests: 20,
  blocks: [
    { upToTokens: 100_000, microsPerThousand: 2_000 },
    { upToTokens: NEVER_US, microsPerThousand: 4_000 },
  ],
  renewalPpm: 200_000,
  jobsPpm: 300_000,
  levyPpm: 50_000,
};
