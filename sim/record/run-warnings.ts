/** Collects the warnings of a run at the message level, and applies them to its verdict. */
import { listPieceWarnings } from '../base/stream-pieces.ts';
import { withholdPass, type Warning } from '../base/warnings.ts';
import { listBeyondModelWarnings, type BeyondModel } from '../checks/beyond-model.ts';
import type { Verdict } from '../checks/checker.ts';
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

/**
 * Turns `pass` into `unknown` if the figures are invalid, or if a guarantee was broken beyond the fault model. Such a loss
 * is no violation, and leaves the figures valid, but `pass` would say that every guarantee held.
 */
export function judgeRun(
  checked: { readonly verdict: Verdict; readonly reasons: readonly string[] },
  warnings: readonly Warning[],
): { verdict: Verdict; reasons: string[] } {
  const { verdict, reasons } = withholdPass(checked, warnings);
  const losses = warnings.filter(({ kind }) => kind === 'loss').map(({ text }) => text);
  if (checked.verdict !== 'pass' || losses.length === 0) return { verdict, reasons: [...reasons] };
  return { verdict: 'unknown', reasons: [...losses, ...reasons] };
}
