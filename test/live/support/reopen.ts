/** Opens a cluster that a restore, a salvage or a reset has closed (R6.1-14). */
import { markNewKey } from '../../../live/client/kept/completeness.ts';
import { callAdmin } from '../../../live/folder/admin-socket.ts';
import type { RollbackReport } from '../../../live/ops/rollback-checks.ts';
import { cli, eventually, must, type Host } from '../hosts.ts';

const WAIT_MS = 60_000;

/** Has every operator run a command until the gateway is open. Returns at once if it is neither waiting nor closed. */
export async function resubmitAt(gateway: Host, keys: readonly string[]): Promise<void> {
  // Tests make their keys without `cluster key`, which would do this.
  for (const key of keys) markNewKey(key);
  const isOpen = async (): Promise<boolean> => {
    const { rollback } = await callAdmin<{ rollback: RollbackReport | null }>(
      gateway.folder,
      'GET',
      '/rollback',
    );
    if (rollback === null || rollback.state === 'open') return true;
    for (const key of keys) await cli('ledger', 'accounts', '--key', key, ...gateway.gateway);
    return false;
  };
  await eventually('the resubmissions', isOpen, WAIT_MS);
}

/** Opens a closed cluster by its owner's order, as operators must if their key folders predate the release. */
export async function openByOrder(folder: string): Promise<void> {
  await eventually('the order to open', () => must('node', 'acknowledge-restore', folder, '--yes'), WAIT_MS);
}
