/** `watershed node reset-majority`: continues without hosts that are permanently lost (R6.1-11). */
import type { MajorityReset } from '../../core/schema/host-sets.ts';
import { RESET_MAJORITY, MAJORITY_RESET } from '../../core/schema/kinds.ts';
import { OwnNode } from '../../live/client/own-node.ts';
import { callAdmin } from '../../live/folder/admin-socket.ts';
import type { NodeReport } from '../../live/host/node-report.ts';
import { LOST_ENTRIES } from '../../live/host/restore-note.ts';
import { confirm } from '../terminal/confirm.ts';
import { printLine } from '../terminal/lines.ts';
import { counted } from '../../formats/quantity-text.ts';

const NOT_DONE = 1;
const NOT_NEEDED =
  'Nothing changed, because this node lacks no majority. For pods, run the command on a pod host.';
const DONE =
  'The majority was reset, and the node has logged the order. Only the hosts that it reaches count now. ' +
  'A host that returns counts again once it has caught up. Tell members to check their grants, policies and API keys. ' +
  'Check `watershed ledger accounts`, and enter missing locks, blocks, closures, refunds and payments again.';

export async function resetMajority(folder: string, isConfirmed: boolean): Promise<number> {
  const node = new OwnNode(folder);
  const preview = await node.ask(RESET_MAJORITY, { isPreview: true }, MAJORITY_RESET);
  if (!isNeeded(preview)) {
    printLine(NOT_NEEDED);
    return 0;
  }
  const description = [...describeReset(await callAdmin<NodeReport>(folder, 'GET', '/status'), preview)];
  if (!(await confirm({ description, yes: isConfirmed, needsYes: true, canAsk: false }))) {
    printLine(
      'Nothing has changed yet. Ask members to repeat their recent revocations, policy changes and deletions, and then run this command with --yes.',
    );
    return NOT_DONE;
  }
  const result = await node.ask(RESET_MAJORITY, { isPreview: false }, MAJORITY_RESET);
  printLine(isNeeded(result) ? DONE : NOT_NEEDED);
  return 0;
}

function isNeeded({ podHosts, keyHosts }: MajorityReset): boolean {
  return podHosts !== null || keyHosts !== null;
}

function* describeReset(
  { name, members }: NodeReport,
  { podHosts, keyHosts }: MajorityReset,
): Generator<string> {
  const absent = members.filter(({ state }) => state !== 'alive');
  yield `A reset lets ${name} continue with the hosts that it reaches.`;
  for (const { id, name: other, roles } of absent)
    yield `  It does not reach ${other ?? id.slice(0, 12)}${roles.length === 0 ? '' : ` (${roles.join(', ')})`}.`;
  if (podHosts !== null)
    yield (
      `Warning: a reset gives up the earlier records of ${counted(podHosts, 'pod host')}. Changes that were stored only there are undone: ` +
      'revoked readers may get files again, pods may move to regions that their owners have since forbidden, and deleted pods may reappear.'
    );
  if (keyHosts !== null)
    yield `Warning: a reset gives up the earlier records of ${counted(keyHosts, 'key host')}. API keys that were revoked only there work again.`;
  yield `Warning: ${LOST_ENTRIES}`;
}
