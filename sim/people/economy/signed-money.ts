import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Identities } from '../../base/identities.ts';

type Signed<Sort extends keyof LedgerDocument> = NonNullable<LedgerDocument[Sort]>;

export function signMoney<Sort extends keyof LedgerDocument>(
  identities: Identities,
  sort: Sort,
  terms: Omit<Signed<Sort>, 'signatures'>,
  signers: readonly Peer[],
): Signed<Sort> {
  const name = nameOf(identities, sort, terms as never);
  const signatures = signers.map((operator) => ({ operator, signature: identities.mint(operator, name) }));
  return Object.assign({}, terms, { signatures }) as unknown as Signed<Sort>;
}
