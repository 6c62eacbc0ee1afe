import type { LedgerEntry, EntryKind } from '../../../core/economy/ledger/documents.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Identities } from '../../base/identities.ts';

export function signMoney<Kind extends EntryKind>(
  identities: Identities,
  kind: Kind,
  terms: Omit<LedgerEntry<Kind>, 'kind' | 'signatures'>,
  signers: readonly Peer[],
): LedgerEntry<Kind> {
  const draft = { ...terms, kind, signatures: [] } as unknown as LedgerEntry<Kind>;
  const name = nameOfDocument(identities, draft);
  const signatures = signers.map((operator) => ({ operator, signature: identities.mint(operator, name) }));
  return { ...draft, signatures };
}
