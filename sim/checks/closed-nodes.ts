import { REMITTANCE } from '../../core/economy/settlement/remittances.ts';
import { GOVERNANCE_SUBMIT } from '../../core/governance/governance.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { RULE } from '../../core/rulings/rulings.ts';
import { MODEL_NEWS } from '../../core/schema/kinds.ts';
import { isClosedByRollback } from '../invariants/fault-model/restrictions.ts';
import type { World } from '../world/world.ts';

/** Returns true for a ruling, release, remittance or vote that an operator sends to a closed node, which must refuse it. */
export function isSentToClosedNode(world: World, { kind, from, to, body }: Envelope): boolean {
  const isVote =
    kind === GOVERNANCE_SUBMIT &&
    body.documents.some((one) => !(one.charter ?? one.decision ?? one.resolution));
  if (!isVote && kind !== RULE && kind !== REMITTANCE && kind !== MODEL_NEWS) return false;
  const { machines } = world;
  return from >= machines.length && to < machines.length && isClosedByRollback(world, machines[to]);
}
