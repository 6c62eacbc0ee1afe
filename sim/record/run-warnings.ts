/** Collects the warnings of a run at the message level. */
import { listPieceWarnings } from '../base/stream-pieces.ts';
import type { Warning } from '../base/warnings.ts';
import { listBeyondModelWarnings, type BeyondModel } from '../checks/beyond-model.ts';
import { listUnappliedTariffs } from '../checks/proposals.ts';
import { listRoutingWarnings } from '../extensions/router.ts';
import { listEstimateWarnings } from '../scenario/models/profile-warnings.ts';
import type { World } from '../world/world.ts';
import { listLimitWarnings } from './limit-warnings.ts';
import { listMemoryWarnings } from './memory-warnings.ts';
import { listLengthWarnings } from './run-length.ts';

export function listRunWarnings(world: World, beyondModel: BeyondModel | undefined): Warning[] {
  return [
    ...(beyondModel === undefined ? [] : listBeyondModelWarnings(beyondModel)),
    ...listLimitWarnings(world),
    ...listLengthWarnings(world),
    ...listEstimateWarnings(world.scenario),
    ...listMemoryWarnings(world),
    ...listRoutingWarnings(world),
    ...listPieceWarnings(world.scenario),
    ...listUnappliedTariffs(world),
  ];
}
