import type { Change } from '../../core/governance/documents/changes.ts';
import { readFrom } from '../../live/client/caller.ts';
import { asCouncilLog, DecisionLog } from '../../live/client/decision-log.ts';
import { listApprovedModels, requiresApproval } from '../../live/client/model-approvals.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import type { ClusterClient } from '../connection/cluster-client.ts';

/** Warns if a proposal requires a vote for every model, and so would stop models that run now. */
export async function warnOfStoppedModels(
  at: ClusterClient,
  log: DecisionLog,
  changes: readonly Change[],
): Promise<void> {
  if (!changes.some(requiresApproval)) return;
  const approved = listApprovedModels(await readBindingLogs(at, log), log, changes);
  const running = (await at.cards(log.genesis.cluster)).flatMap(({ models }) => models);
  const stopped = [...new Set(running)].filter((model) => !approved.includes(model));
  const which = stopped.length === 0 ? '' : `, including ${escapeControls(stopped.join(', '))}`;
  printError(
    `warning: if this passes, every model without an approved version stops${which}. Approve models with --model-version NAME@VERSION=on, or NAME@local=on for a locally installed or upstream model.`,
  );
}

/** Returns the council's log, if there is one, and then the cluster's own. One of them is `log`. */
export async function readBindingLogs(at: ClusterClient, log: DecisionLog): Promise<DecisionLog[]> {
  const answer = await readFrom((await at.first()).url, '/v1/decisions', at.reader);
  const parse = (json: unknown): DecisionLog => new DecisionLog(json, log.ids, log.node);
  if (log.isCouncil) return [log, parse(answer)];
  return answer['council'] ? [parse(asCouncilLog(answer, answer['council'])), log] : [log];
}
