import type { Node } from '../../feature/node.ts';
import { aggregateMap } from '../../kernel/growing-map.ts';
import { rankOfId } from '../../kernel/peers.ts';
import { recordsOf } from './accounts.ts';
import { nameOf } from './names.ts';

const MODULUS = 2 ** 52;

/** Returns a checksum of what bills depend on besides usage: the ledger, and the dates that votes have given its tariffs. */
export function billingSumOf(node: Node): number {
  const ledger = node.features.ledger;
  if (ledger === null) return 0;
  const { sum } = aggregateMap(
    ledger.documents,
    () => ({ sum: 0 }),
    (total, document, name) => {
      // If a voucher was redeemed twice, members permanently disagree about its account, so only the voucher counts.
      const voucher = document.kind === 'subscription' && document.redemption?.voucher;
      total.sum = (total.sum + rankOfId(voucher ? nameOf(node.pure, 'voucher', voucher) : name)) % MODULUS;
    },
    billingSumOf,
  );
  return recordsOf(node).tariffs.reduce(
    (all, { fromWallUs }) => (all + (fromWallUs % MODULUS)) % MODULUS,
    sum,
  );
}
