/** `watershed node leave`. */
import { explain, type Reason } from '../../core/wording/reason.ts';
import type { Departure } from '../../live/cluster/departure.ts';
import { LEAVE_MS } from '../../live/cluster/live-board.ts';
import { callAdmin } from '../../live/folder/admin-socket.ts';
import { describeSingleReplicas } from '../../live/host/handover-checks.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import type { NodeReport } from '../../live/host/node-report.ts';
import { requireConfirmation, type YesOption } from '../terminal/confirm.ts';

const PROGRESS_MS = 15_000;

export async function leave(
  folder: string,
  { force = false, yes }: YesOption & { readonly force?: boolean },
): Promise<number> {
  let shown = '';
  const showProgress = async (): Promise<void> => {
    const { remaining = [] } = await callAdmin<Departure>(folder, 'GET', '/v1/cluster/membership');
    if (remaining.length > 0 && JSON.stringify(remaining) !== shown)
      printList('Still waiting for:', remaining);
    shown = JSON.stringify(remaining);
  };
  await callAdmin(folder, 'GET', '/v1/cluster/membership');
  const { name } = await callAdmin<NodeReport>(folder, 'GET', '/status');
  const description = [
    `You are about to take ${name} out of its cluster.`,
    force
      ? 'Data that no other node takes over becomes unavailable.'
      : 'It stays unless other nodes take over all its data.',
  ];
  await requireConfirmation({ description, yes });
  printError('Finishing open requests and handing over stored data...');
  const timer = setInterval(() => void showProgress().catch(() => undefined), PROGRESS_MS);
  const leaving = callAdmin<Departure>(folder, 'POST', '/v1/cluster/leave', { force }, LEAVE_MS);
  return report(folder, await leaving.finally(() => clearInterval(timer)));
}

function report(folder: string, departure: Departure): number {
  const { outcome, isListedBridge, remaining, singleCount = 0 } = departure;
  if (outcome === 'stayed') {
    printList('The node has not left, because no other node has taken over:', remaining);
    printError('Fix this and repeat the command, or add --force to leave anyway.');
    return 1;
  }
  if (outcome === 'left-earlier')
    printLine('The node had already left its cluster, so it handed over nothing now.');
  else printLine('The node has left its cluster, and will not rejoin after a restart. You can stop it.');
  if (isListedBridge === true)
    printLine('The operators must now update the list of bridges with: watershed cluster sign');
  if (singleCount > 0) {
    const { message, remedy } = describeSingleReplicas(singleCount);
    printError(`warning: ${message} ${remedy}`);
  }
  if (remaining.length === 0) return 0;
  printList(`warning: keep ${folder}, because no other node has taken over:`, remaining);
  printError('To hand this over later, bring the node back with `watershed node join`.');
  return 1;
}

function printList(heading: string, reasons: readonly Reason[]): void {
  printError(heading);
  for (const reason of reasons) printError(`  - ${escapeControls(explain(reason))}`);
}
