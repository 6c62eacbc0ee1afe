/** Asks the hosts what a removal would do to the pods and to the majorities (R8.2-13). */
import { HOST_TYPES } from '../../core/economy/api-keys/state.ts';
import { counted } from '../../formats/quantity-text.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import type { Member } from '../../live/client/members.ts';
import { readTrustReport } from '../../live/client/trust-view.ts';
import type { LostMajority, RemovalEffects } from '../../live/node/removal-effects.ts';
import { warn } from '../trust/rulings.ts';
import type { TrustContext } from '../trust/session.ts';
import { removedIdsIn } from './removed-nodes.ts';
import { canStillPass } from '../../core/governance/open-votes.ts';

const WITHOUT_MAJORITY = {
  'key hosts': 'every API key is refused',
  'pod hosts': 'sharing, policy changes and deletions stop',
} as const;

/**
 * Warns of lost majorities, and describes the pods that may be lost. Returns null if there are none. Once the loss is
 * named, the removed nodes are not contacted, so a stolen one cannot delay its removal.
 */
export async function checkHosts(
  context: TrustContext,
  members: readonly Member[],
  removed: readonly string[],
  isLossNamed: boolean,
): Promise<string | null> {
  const hosts = members.filter(({ types }) => HOST_TYPES.some((type) => types.includes(type)));
  const leaving = hosts.filter(({ id }) => removed.includes(id));
  if (leaving.length === 0) return null;
  const staying = hosts.filter((host) => host.isAlive && !leaving.includes(host));
  // A pod host is also a key host, so it knows both majorities.
  const asked = staying.some(isPodHost) ? staying.filter(isPodHost) : staying.slice(0, 1);
  const running = isLossNamed ? [] : leaving.filter((host) => host.isAlive && isPodHost(host));
  const pending = listPendingRemovals(context.log);
  const [others, own] = await Promise.all([
    askHosts(context, asked, removed, pending),
    askHosts(context, running, removed, pending),
  ]);

  const alsoLeaving = hosts.filter((host) => pending.includes(host.id) && !leaving.includes(host));
  const condition =
    alsoLeaving.length === 0 ? '' : `, if the open removal of ${namesOf(alsoLeaving)} passes too,`;
  const subject = `removing ${namesOf(leaving)}${condition}`;
  const effects = others.at(0) ?? own.at(0);
  if (effects !== undefined) warnOfEffects(subject, effects, leaving);
  if (!leaving.some(isPodHost)) return null;
  const lists = others.flatMap(({ pods }) => (pods === null ? [] : [new Set(pods)]));
  if (lists.length === 0 && own.length < leaving.filter(isPodHost).length)
    return `${subject} may lose pods, because no remaining pod host answers`;
  // A pod is safe if any remaining host knows so. A removed host adds the pods that it has not told them about yet.
  const lost = new Set([
    ...[...(lists.at(0) ?? [])].filter((pod) => lists.every((list) => list.has(pod))),
    ...own.flatMap(({ pods }) => pods ?? []),
  ]);
  if (lost.size === 0) return null;
  return `${subject} may lose the contents of ${counted(lost.size, 'pod')} that no remaining host stores`;
}

function namesOf(hosts: readonly Member[]): string {
  return hosts.map(({ name }) => name).join(', ');
}

/** Returns the ids of the nodes that open proposals may still remove. */
function listPendingRemovals(log: DecisionLog): string[] {
  return log.proposals.flatMap(([name, proposal]) =>
    canStillPass(log.ids, log.archive!, name, proposal) ? removedIdsIn(log, proposal.changes) : [],
  );
}

function isPodHost({ types }: Member): boolean {
  return types.includes('pod-host');
}

/** Returns the predictions of the hosts that answer. They assume that the `pending` nodes are removed too. */
async function askHosts(
  { identity }: TrustContext,
  hosts: readonly Member[],
  removed: readonly string[],
  pending: readonly string[],
): Promise<RemovalEffects[]> {
  const ask = async ({ url }: Member): Promise<RemovalEffects[]> => {
    try {
      const { removal } = await readTrustReport(url, identity, removed, pending);
      return removal === undefined ? [] : [removal];
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      return [];
    }
  };
  return (await Promise.all(hosts.map(ask))).flat();
}

function warnOfEffects(
  subject: string,
  { majorities, regions }: RemovalEffects,
  leaving: readonly Member[],
): void {
  for (const majority of majorities) warn(`${subject} ${describeLostMajority(majority)}`);
  if (regions.length > 0) warn(`${subject} leaves no pod host in ${regions.join(', ')}.`);
  if (majorities.some(({ awaited }) => awaited.length === 0) && leaving.some(({ isAlive }) => isAlive))
    warn(
      'to keep the majority, first admit another host with the same roles. If a host is not stolen, run `watershed node leave DIR` on it before the vote, which hands over its part.',
    );
}

function describeLostMajority({ hosts, awaited }: LostMajority): string {
  const remedy =
    awaited.length > 0
      ? `you start ${awaited.join(', ')}`
      : 'you run `watershed node reset-majority DIR` on a remaining host, which voids earlier grants or API keys, and closes the cluster until every operator has run a command';
  return `leaves the ${hosts} without a majority, so ${WITHOUT_MAJORITY[hosts]} until ${remedy}.`;
}
