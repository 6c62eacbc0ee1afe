/** Finds the reasons why a bridge may lack some of its cluster's records of usage between clusters (R2-10). */
import { accountsOf, replicasOf } from '../../../core/economy/settlement/state.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { isRemoved } from '../../../core/trust/genesis.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { rosterOf } from '../../node/roster.ts';

/** Other bridges resend unacknowledged records every five seconds, so this allows for one lost attempt. */
const CATCH_UP_US = 10 * SECOND_US;

/** Returns null if no reason is known. The node must be a bridge. */
export function describeRecordGaps(live: LiveNode): string | null {
  const { node } = live.driver;
  const accounts = node.features.settlement === null ? [] : accountsOf(node.features.settlement);
  const { held } = node.bridge!.agreements;
  // A new bridge has no account until it carries a priced request, so the peerings count too.
  if (accounts.length === 0 && [...held.values()].every(({ peering }) => !peering.price)) return null;
  const isReplica = accounts.every(({ account }) => replicasOf({ node }, account).includes(node.self));
  const absent = listAbsentBridges(live);
  const gaps = [
    ...(absent.length === 0
      ? []
      : [
          `they omit any usage and statements that only removed or unreachable bridges stored (${absent.join(', ')})`,
        ]),
    ...(isReplica
      ? []
      : [`they come from ${live.config.name}, which may store only the usage that it carried`]),
  ];
  if (isCatchingUp(live))
    gaps.push(
      `${live.config.name} has just started, and may not yet have the usage that other bridges carried`,
    );
  if (absent.length > 0 && accounts.every(({ statements }) => statements.length === 0))
    gaps.push(
      'a new bridge needs up to a minute to fetch earlier statements from a partner that it can reach',
    );
  return gaps.length === 0 ? null : gaps.join(', and ');
}

function isCatchingUp({ driver }: LiveNode): boolean {
  const { bridge, membership, self } = driver.node;
  const listed = bridge!.directory.entries.get(bridge!.agreements.own)?.record.bridges ?? [];
  if (listed.every(({ peer }) => peer === self)) return false;
  return driver.readClocks().monoUs < (membership?.startedUs ?? 0) + CATCH_UP_US;
}

/** Returns the names of the removed and dead bridges. A bridge that left has handed its records over. */
function listAbsentBridges(live: LiveNode): string[] {
  const { config, bridge } = live.driver.node;
  const listed = bridge!.directory.entries.get(bridge!.agreements.own)?.record.bridges ?? [];
  const cards = [...(live.board?.cards.values() ?? [])].filter(({ roles }) => roles.includes('bridge'));
  const removed = [...new Set([...listed.map(({ peer }) => peer), ...cards.map(({ node }) => node)])]
    .filter((peer) => isRemoved(config.genesis, peer))
    .map((peer) => {
      const id = live.ids.idOf(peer);
      const card = live.board?.cards.get(peer);
      return card ? `${config.genesis.cluster}/${card.name}` : (live.names.get(id) ?? id.slice(0, 12));
    });
  const dead = rosterOf(live).filter(({ types, state }) => types.includes('bridge') && state === 'dead');
  return [...removed, ...dead.map(({ name }) => name)].sort();
}
