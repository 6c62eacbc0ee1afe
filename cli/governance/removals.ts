/** Checks the removals in a proposal, before an operator signs it or votes for it. */
import type { Change } from '../../core/governance/documents/changes.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { warn } from '../trust/rulings.ts';
import type { TrustContext } from '../trust/session.ts';
import { listMembers, type Member } from '../../live/client/members.ts';
import { requireConfirmation, type YesOption } from '../terminal/confirm.ts';
import { UsageError } from '../terminal/usage.ts';
import { describeChanges } from './format.ts';
import { describeRemovals, removalsIn } from './removal-text.ts';
import { checkHosts } from './removed-hosts.ts';
import { removedIdsIn } from './removed-nodes.ts';

export interface LoseDataOption {
  readonly loseData?: boolean;
}

/** Throws if the changes would lose pods, unless they name that loss or `loseData` is set. */
export async function checkRemovals(
  context: TrustContext,
  changes: readonly Change[],
  { loseData = false }: LoseDataOption,
): Promise<void> {
  const removed = removedIdsIn(context.log, changes);
  if (context.log.isCouncil || removed.length === 0) return;
  const isLossNamed = loseData || changes.some(({ losesData }) => losesData === true);
  let loss: string | null;
  try {
    const members = await listMembers([context.url], context.identity);
    checkRemainingNodes(context.log, members, removed);
    warnOfLastRoles(members, removed);
    loss = await checkHosts(context, members, removed, isLossNamed);
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    loss = `could not check whether this removes the last bridge, gateway, running node or replica, or a majority of hosts: ${error.message}`;
  }
  if (loss === null) return;
  if (isLossNamed) return warn(loss);
  throw new CallFailed(
    `${loss}. Nothing was signed. To keep the files, admit a verified pod host in the same region and repeat this once it has them, or run \`watershed node leave DIR\` on the old host. To remove a stolen or lost host at once, add --lose-data.`,
  );
}

function checkRemainingNodes(log: DecisionLog, members: readonly Member[], removed: readonly string[]): void {
  const running = members.filter(
    ({ id, isAlive }) => isAlive && !isRemoved(log.authority, log.ids.peerOf(id)),
  );
  if (running.length > 0 && running.every(({ id }) => removed.includes(id)))
    throw new UsageError(
      `this would remove every running node (${running.map(({ name }) => name).join(', ')}), so none could serve requests or count votes; check the names, or first start a node that stays`,
    );
}

/** Does nothing unless the changes remove something. */
export async function confirmRemovals(
  context: TrustContext,
  changes: readonly Change[],
  verb: 'propose' | 'vote for',
  { yes }: YesOption,
): Promise<void> {
  const { log } = context;
  const removals = removalsIn(log, changes);
  if (removals.length === 0) return;
  const lines = [
    ...describeChanges(log, { changes }),
    ...describeRemovals(log, changes),
    ...(await describeNodeStates(context, removals)),
  ];
  await requireConfirmation({
    description: [`You are about to ${verb} this:`, ...lines.map((line) => `  ${line}`)],
    yes,
  });
}

/** Lets an operator who means a lost node notice that the named one is running. */
async function describeNodeStates(
  { url, identity, log }: TrustContext,
  removals: readonly Change[],
): Promise<string[]> {
  const removed = removedIdsIn(log, removals);
  if (removed.length === 0) return [];
  try {
    return (await listMembers([url], identity))
      .filter(({ id }) => removed.includes(id))
      .map(
        ({ name, types, isAlive }) =>
          `${name} (${types.join(', ')}) ${isAlive ? 'is running' : 'does not answer'}`,
      );
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    return [`could not check which nodes are running: ${error.message}`];
  }
}

const WITHOUT_ROLE = {
  bridge: 'The cluster would be cut off from its partners until you admit another bridge.',
  gateway: "Members could not reach the cluster, and operators could sign only on a node's machine.",
};

function warnOfLastRoles(members: readonly Member[], removed: readonly string[]): void {
  for (const [role, effect] of Object.entries(WITHOUT_ROLE)) {
    const holders = members.filter(({ types }) => types.includes(role));
    const names = holders.map(({ name }) => name).join(', ');
    if (holders.length > 0 && holders.every(({ id }) => removed.includes(id)))
      warn(`removing ${names} leaves no ${role}. ${effect} If you can, admit one first.`);
  }
}
