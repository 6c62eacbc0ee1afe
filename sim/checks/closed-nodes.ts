import { GOVERNANCE_SUBMIT } from '../../core/governance/governance.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { RULE } from '../../core/rulings/rulings.ts';
import { MODEL_NEWS } from '../../core/schema/kinds.ts';
import { VERIFIED } from '../../core/trust/attestation.ts';
import { isClosedByRollback } from '../invariants/fault-model/restrictions.ts';
import type { World } from '../world/world.ts';

/** Returns true for an operator's vote, release or ruling that a closed node must refuse. It accepts demotions. */
export function isSentToClosedNode(world: World, { kind, from, to, body }: Envelope): boolean {
  const isVote =
    kind === GOVERNANCE_SUBMIT &&
    body.documents.some((one) => !(one.charter ?? one.decision ?? one.resolution));
  const isRuling = kind === RULE && (Boolean(body.ruling.audit) || body.ruling.ceiling === VERIFIED);
  if (!isVote && !isRuling && kind !== MODEL_NEWS) return false;
  const { machines } = world;
  return from >= machines.length && to < machines.length && isClosedByRollback(world, machines[to]);
}
