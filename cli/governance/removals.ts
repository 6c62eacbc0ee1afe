/** Checks the removals in a proposal, before an operator signs it or votes for it. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { readTrustReport } from '../../live/client/trust-view.ts';
import { warn } from '../trust/rulings.ts';
import type { TrustContext } from '../trust/session.ts';
import { listMembers } from '../../live/client/members.ts';
import { requireConfirmation, type YesOption } from '../terminal/confirm.ts';
import { UsageError } from '../terminal/usage.ts';
import { describeChanges } from './format.ts';
import { describeRemovals, removalsIn } from './removal-text.ts';

export async function checkRemovals(context: TrustContext, changes: readonly Change[]): Promise<void> {
  if (context.log.isCouncil) return;
  if (changes.some(({ what, value }) => CHANGES[what] === 'remove-operator' && value !== null))
    await checkRepeatedRemoval(context);
  try {
    await checkRemainingNodes(context, changes);
    await warnOfLastBridge(context, changes);
  } catch (error) {
    // A failed check must not delay an emergency vote.
    if (!(error instanceof CallFailed)) throw error;
    warn(`could not check whether this removes the last bridge or running node: ${error.message}`);
  }
}

async function checkRemainingNodes(
  { url, identity, log }: TrustContext,
  changes: readonly Change[],
): Promise<void> {
  const removed = removedIdsIn(log, changes);
  if (removed.length === 0) return;
  const running = (await listMembers([url], identity)).filter(
    ({ id, isAlive }) => isAlive && !isRemoved(log.authority, log.ids.peerOf(id)),
  );
  if (running.length > 0 && running.every(({ id }) => removed.includes(id)))
    throw new UsageError(
      `this would remove every running node (${running.map(({ name }) => name).join(', ')}), so none could serve requests or count votes; check the names, or first start a node that stays`,
    );
}

function removedIdsIn({ ids }: DecisionLog, changes: readonly Change[]): string[] {
  return changes.flatMap(({ what, subject, value }) =>
    CHANGES[what] === 'node' && value === 0 ? ids.idOf(subject!) : [],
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

async function checkRepeatedRemoval({ url, identity, log }: TrustContext): Promise<void> {
  const { ignoringRepeatedRemovals: outdated = [log.node] } = await readTrustReport(url, identity);
  const alternative =
    'complete any other vote after the first removal has lapsed, and then propose this again';
  if (outdated.length > 0)
    throw new CallFailed(
      `releases up to 0.4.0 ignore a repeated removal; upgrade ${outdated.join(', ')}, or ${alternative}`,
    );
}

async function warnOfLastBridge(
  { url, identity, log }: TrustContext,
  changes: readonly Change[],
): Promise<void> {
  const removed = removedIdsIn(log, changes);
  if (removed.length === 0) return;
  const { nodes } = await readTrustReport(url, identity);
  const bridges = nodes.filter(
    ({ id, types }) => types.includes('bridge') && !isRemoved(log.authority, log.ids.peerOf(id)),
  );
  if (bridges.length > 0 && bridges.every(({ id }) => removed.includes(id)))
    warn(
      `removing ${bridges.map(({ name }) => name).join(', ')} leaves no bridge. The cluster would be cut off from its partners, possibly even after the removal ends. Only a bridge can report a removal, so partners keep accepting a removed bridge until you admit another. If you can, admit one first.`,
    );
}
