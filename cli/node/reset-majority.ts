/** `watershed node reset-majority`: continues without hosts that are permanently lost (R6.1-11). */
import type { MajorityReset } from '../../core/schema/host-sets.ts';
import { RESET_MAJORITY, MAJORITY_RESET } from '../../core/schema/kinds.ts';
import { OwnNode } from '../../live/client/own-node.ts';
import { callAdmin } from '../../live/folder/admin-socket.ts';
import type { NodeReport } from '../../live/host/node-report.ts';
import { confirm } from '../terminal/confirm.ts';
import { printLine } from '../terminal/lines.ts';
import { counted } from '../../formats/quantity-text.ts';

const NOT_DONE = 1;
const NOT_NEEDED =
  'Nothing changed, because this node lacks no majority. For pods, run the command on a pod host.';
const DONE =
  'The majority was reset, and the node has logged the order. Only the hosts that it reaches count now. ' +
  'A host that returns counts again once it has caught up. ' +
  'The cluster is closed until every operator has run a command, such as `watershed ledger accounts`.';

export async function resetMajority(folder: string, isConfirmed: boolean): Promise<number> {
  const node = new OwnNode(folder);
  const preview = await node.ask(RESET_MAJORITY, { isPreview: true }, MAJORITY_RESET);
  if (!isNeeded(preview)) {
    printLine(NOT_NEEDED);
    return 0;
  }
  const description = [...describeReset(await callAdmin<NodeReport>(folder, 'GET', '/status'), preview)];
  if (!(await confirm({ description, yes: isConfirmed, needsYes: true, canAsk: false }))) {
    printLine('Nothing has changed yet. To go ahead, run this command with --yes.');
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
  if (podHosts)
    yield `Warning: a reset gives up the earlier records of ${counted(podHosts, 'pod host')}. Policies and deletions that were stored only there are undone until their owners' clients resubmit them.`;
  if (keyHosts) yield `Warning: a reset gives up the earlier records of ${counted(keyHosts, 'key host')}.`;
  if (podHosts !== null) yield 'All earlier grants become void, so owners must share their files again.';
  if (keyHosts !== null) yield 'All earlier API keys become void, so their owners must create new ones.';
  yield 'The cluster closes until every operator has resubmitted the decisions and ledger entries in their key folder.';
}
