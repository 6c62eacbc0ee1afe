import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import type { Findings } from './findings.ts';

/** The modulus of ledger checksums. */
const SUMS_BELOW = 2 ** 52;

/** Each node's ledger at its last check. `names` is immutable, so identity detects changes. */
export type SeenLedgers = ({ readonly names: Ledger['names']; readonly size: number } | undefined)[];

/** Checks that the total and per-part checksums for anti-entropy cover every ledger document. */
export function checkLedger(
  findings: Findings,
  seen: SeenLedgers,
  world: World,
  { spec, index }: Machine,
  { names, documents }: Ledger,
): void {
  const judged = seen[index];
  if (names === null || (judged?.names === names && judged.size === documents.size)) return;
  seen[index] = { names, size: documents.size };
  findings.count();
  const sum = names.sums.reduce((all, one) => (all + one) % SUMS_BELOW, 0);
  const count = names.parts.reduce((all, part) => all + part.length, 0);
  if (sum !== names.sum || count !== documents.size)
    findings.violate(world, `${spec.name} has ledger checksums that do not cover all its documents`);
}
