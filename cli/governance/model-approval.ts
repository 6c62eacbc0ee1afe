import { findActiveEffects } from '../../core/governance/rules/effects.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import type { ClusterClient } from '../connection/cluster-client.ts';

/** Warns if a proposal requires a vote for every model, and so would stop models that run now. */
export async function warnOfStoppedModels(
  at: ClusterClient,
  log: DecisionLog,
  changes: readonly Change[],
): Promise<void> {
  if (
    !changes.some(
      ({ what, name, value }) => CHANGES[what] === 'parameter' && name === 'modelApproval' && value === 1,
    )
  )
    return;
  const approved = [...findActiveEffects(log.archive!.chain, log.wallUs).settled, ...changes]
    .filter(({ what, value }) => CHANGES[what] === 'model' && value === 1)
    .map(({ name }) => name.slice(0, name.lastIndexOf('@')));
  const running = (await at.cards(log.genesis.cluster)).flatMap(({ models }) => models);
  const stopped = [...new Set(running)].filter((model) => !approved.includes(model));
  const which = stopped.length === 0 ? '' : `, including ${escapeControls(stopped.join(', '))}`;
  printError(
    `warning: if this passes, every model without an approved version stops${which}. Approve models with --model-version NAME@VERSION=on, or NAME@local=on for a locally installed or upstream model.`,
  );
}
