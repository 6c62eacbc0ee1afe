/** Tells the user which promises no longer applied to a run that left the fault model, and what it lost. */
import type { Warning } from '../base/warnings.ts';
import type { Invariant, Violation } from '../invariants/support/invariant.ts';
import type { World } from '../world/world.ts';

/** How a run exceeded the fault model. */
export interface BeyondModel {
  /** The first event that exceeded each limit, in time order. */
  readonly causes: readonly { readonly limit: string; readonly atUs: number; readonly cause: string }[];
  /** The exercised guarantees that rely on those limits. */
  readonly lapsed: readonly string[];
  /** What would otherwise have violated them: up to 20 different losses for each. */
  readonly losses: readonly (Violation & { readonly invariant: string })[];
}

/** @internal Returns undefined if the run stayed within the model. */
export function findBeyondModel(
  { faultModel }: World,
  invariants: readonly Invariant[],
): BeyondModel | undefined {
  const causes = faultModel.excesses.map(({ limit, atUs, cause }) => ({ limit, atUs, cause }));
  if (causes.length === 0) return undefined;
  const lapsed = invariants.filter(
    ({ tier, holds, checked, losses }) =>
      tier === 'guarantee' &&
      checked + losses.length > 0 &&
      causes.some(({ limit }) => holds.limits.includes(limit)),
  );
  return {
    causes: causes.sort((left, right) => left.atUs - right.atUs),
    lapsed: lapsed.map(({ name }) => name),
    losses: lapsed.flatMap(({ name, losses }) => losses.map((loss) => ({ invariant: name, ...loss }))),
  };
}

/** Returns the warnings of a run's summary. */
export function listBeyondModelWarnings({ causes, lapsed, losses }: BeyondModel): Warning[] {
  const events = new Set(causes.map(({ atUs, cause }) => `at ${(atUs / 1e6).toFixed(1)} s, ${cause}`));
  const effect =
    lapsed.length === 0
      ? 'No guarantee that it exercised relies on that.'
      : `These guarantees no longer applied in full: ${lapsed.join(', ')}.`;
  const lost = lapsed.flatMap((name): Warning[] => {
    const [first, ...others] = losses.filter(({ invariant }) => invariant === name);
    const more = others.length === 0 ? '' : ` (summary.json lists ${others.length} more)`;
    if (first === undefined) return [];
    const text = `Lost beyond the fault model (${name}): ${first.what}${more}.`;
    return [{ type: 'result', kind: 'loss', text }];
  });
  const text = `The run left the fault model: ${[...events].join('; ')}. ${effect}`;
  return [{ type: 'result', kind: 'beyond-model', text }, ...lost];
}
