/** Predicts which models may still run if a proposal requires a vote for every model. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { findActiveEffects } from '../../core/governance/rules/effects.ts';
import type { DecisionLog } from './decision-log.ts';

export function requiresApproval({ what, name, value }: Change): boolean {
  return (
    value === 1 &&
    ['parameter modelApproval', 'limit modelApproval.least'].includes(`${CHANGES[what]} ${name}`)
  );
}

/** Returns the models with an approved version once `deciding` has passed the changes. Later logs override earlier ones. */
export function listApprovedModels(
  logs: readonly DecisionLog[],
  deciding: DecisionLog,
  changes: readonly Change[],
): string[] {
  const decided = logs.flatMap((log) => [
    ...(log.archive === null ? [] : findActiveEffects(log.archive.chain, log.wallUs).settled),
    ...(log === deciding ? changes : []),
  ]);
  const versions = new Map(
    decided.filter(({ what }) => CHANGES[what] === 'model').map(({ name, value }) => [name, value]),
  );
  return [...versions].flatMap(([name, value]) =>
    value === 1 ? [name.slice(0, name.lastIndexOf('@'))] : [],
  );
}
