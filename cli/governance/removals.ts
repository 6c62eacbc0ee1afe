/** Checks the removals in a proposal, before an operator signs it or votes for it. */
import { HOST_TYPES } from '../../core/economy/api-keys/state.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { readTrustReport } from '../../live/client/trust-view.ts';
import type { LostMajority } from '../../live/node/removal-effects.ts';
import { warn } from '../trust/rulings.ts';
import type { TrustContext } from '../trust/session.ts';
import { listMembers } from '../../live/client/members.ts';
import { requireConfirmation, type YesOption } from '../terminal/confirm.ts';
import { UsageError } from '../terminal/usage.ts';
import { describeChanges } from './format.ts';
import { describeRemovals, removalsIn } from './removal-text.ts';
import { counted } from '../../formats/quantity-text.ts';

export async function checkRemovals(context: TrustContext, changes: readonly Change[]): Promise<void> {
  if (context.log.isCouncil) return;
  try {
    await checkRemainingNodes(context, changes);
    await warnOfLastRoles(context, changes);
    await warnOfLostHosts(context, changes);
  } catch (error) {
    // A failed check must not delay an emergency vote.
    if (!(error instanceof CallFailed)) throw error;
    warn(
      `could not check whether this removes the last bridge, gateway, running node or replica, or a majority of hosts: ${error.message}`,
    );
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

const WITHOUT_ROLE = {
  bridge:
    'The cluster would be cut off from its partners, possibly even after the removal ends. Only a bridge can report a removal, so partners keep accepting a removed bridge until you admit another.',
  gateway: "Members could not reach the cluster, and operators could sign only on a node's machine.",
};

async function warnOfLastRoles(
  { url, identity, log }: TrustContext,
  changes: readonly Change[],
): Promise<void> {
  const removed = removedIdsIn(log, changes);
  if (removed.length === 0) return;
  const { nodes } = await readTrustReport(url, identity);
  for (const [role, effect] of Object.entries(WITHOUT_ROLE)) {
    const holders = nodes.filter(
      ({ id, types }) => types.includes(role) && !isRemoved(log.authority, log.ids.peerOf(id)),
    );
    const names = holders.map(({ name }) => name).join(', ');
    if (holders.length > 0 && holders.every(({ id }) => removed.includes(id)))
      warn(`removing ${names} leaves no ${role}. ${effect} If you can, admit one first.`);
  }
}

const WITHOUT_MAJORITY = {
  'key hosts': 'every API key is refused',
  'pod hosts': 'sharing, policy changes and deletions wait',
} as const;

/** Asks a host that stays, because a removed node may be down or stolen. */
async function warnOfLostHosts(
  { url, identity, log }: TrustContext,
  changes: readonly Change[],
): Promise<void> {
  const removed = removedIdsIn(log, changes);
  if (removed.length === 0) return;
  const hosts = (await listMembers([url], identity)).filter(({ types }) =>
    HOST_TYPES.some((type) => types.includes(type)),
  );
  const leaving = hosts.filter(({ id }) => removed.includes(id));
  if (leaving.length === 0) return;
  const staying = hosts.filter(({ id, isAlive }) => isAlive && !removed.includes(id));
  // A pod host is also a key host, so it knows both majorities.
  const asked = staying.find(({ types }) => types.includes('pod-host')) ?? staying.at(0) ?? hosts[0];
  const { removal } = await readTrustReport(asked.url, identity, removed);
  const { majorities, regions, pods } = removal!;
  const subject = `removing ${leaving.map(({ name }) => name).join(', ')}`;
  for (const majority of majorities) warn(`${subject} ${describeLostMajority(majority)}`);
  if (regions.length > 0) warn(`${subject} leaves no pod host in ${regions.join(', ')}.`);
  if (pods > 0)
    warn(`${subject} may lose the contents of ${counted(pods, 'pod')} that no remaining host stores.`);
  const isAtRisk = pods > 0 || majorities.some(({ awaited }) => awaited.length === 0);
  if (isAtRisk && leaving.some(({ isAlive }) => isAlive))
    warn(
      'to avoid this, first admit another host with the same roles, region and trust level, and wait until it has the data. If a host is not stolen, run `watershed node leave DIR` on it before the vote, which hands over its data and its part in the majorities.',
    );
}

function describeLostMajority({ hosts, awaited }: LostMajority): string {
  const remedy =
    awaited.length > 0
      ? `you start ${awaited.join(', ')}`
      : 'you run `watershed node reset-majority DIR` on a remaining host, which may undo recent changes';
  return `leaves the ${hosts} without a majority, so ${WITHOUT_MAJORITY[hosts]} until ${remedy}.`;
}
