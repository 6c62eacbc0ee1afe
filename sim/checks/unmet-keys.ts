import { apiKeysIn, spentTokensOf } from '../../core/economy/api-keys/key-status.ts';
import { keyHostsOf } from '../invariants/economy/api-keys/revocation.ts';
import { flatMap } from '../invariants/support/lists.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { isAvailable } from '../invariants/fault-model/recovery.ts';

/** Checks that the key hosts agree on each API key, that submissions finish, and that gateways regain their leases. */
export function unconvergedKeys(world: World, machines: readonly Machine[]): string[] {
  const { keyOwners } = world.orders;
  return flatMap(keyOwners.keys, ({ id, cluster, grant, isSettled }) => {
    const all = keyHostsOf(world, cluster);
    const hosts = all.filter((one) => isAvailable(world, one, machines) && one.node.membership !== null);
    const key = `API ${grant.label} of ${all[0].spec.cluster}`;
    const views = hosts.map(({ node }) => {
      const entry = apiKeysIn(node)?.entries.get(id);
      return entry === undefined
        ? 'unknown'
        : `${spentTokensOf(entry)} tokens${entry.revocation === null ? '' : ', revoked'}`;
    });
    if (new Set(views).size > 1) return `the hosts disagree on ${key} (${views.join('; ')})`;
    if (hosts.length < all.length) return [];
    if (!isSettled) return `no gateway confirms ${key}`;
    // Only a host that has kept its data since before the key was issued can rule out a revocation.
    const hasWitness = hosts.some(
      ({ node }) => (apiKeysIn(node)?.horizonWallUs ?? Infinity) <= grant.issuedWallUs,
    );
    const unsure = hosts.filter((one) => hasWitness && keyOwners.statusAt(one, id) === 'unverified');
    return unsure.map(({ spec }) => `${spec.name} cannot verify ${key}`);
  });
}
