import type { OwnedKey } from '../../../people/economy/key-owners.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { Guarantee } from '../../support/invariant.ts';
import { mustBeVoid } from '../../fault-model/salvages.ts';
import { RemovalWatch } from './removals.ts';
import { findKnownRevocation } from '../support/standing.ts';

/** The promised 30 seconds, plus the drift of a monotonic clock. */
const LIMIT_US = 30_010_000;

/** Checks the answers that a revoked key gets. A gateway's HTTP layer asks the core directly, so they are not messages. */
export class KeyRevocationCheck extends Guarantee {
  readonly name = 'api-key-revocation';
  readonly holds = withinModel('api-keys');
  readonly promise =
    'no gateway accepts an API key more than 30 seconds after its revocation was confirmed, even if the gateway was partitioned, down or restored from a backup, nor a key that a salvage has voided; a gateway that knows of an operator’s revocation, or of a lock or closure since the key was created, never accepts it again; a removal of up to half of the key hosts revokes nothing, and the other gateways keep accepting the key';
  readonly watches = { ticks: true } as const;
  private readonly removals = new RemovalWatch();

  override onTick(world: World): void {
    for (const key of world.orders.keyOwners.keys) {
      this.checkVoided(world, key);
      this.checkRemovals(world, key);
      if (world.orders.hasSanctions) this.checkMeasures(world, key);
      const { grant, revokedUs, triedAt, acceptedAt } = key;
      if (revokedUs === null || world.nowUs < revokedUs + LIMIT_US) continue;
      this.checked += triedAt.length;
      for (const { spec } of acceptedAt)
        this.violateFor(
          { by: spec.cluster, atUs: revokedUs },
          world,
          `${spec.name} still accepts the revoked API key "${grant.label}"`,
        );
    }
  }

  private checkRemovals(world: World, key: OwnedKey): void {
    for (const { spec } of this.removals.findRefusing(world, key, keyHostsOf(world, key.cluster)))
      this.violateFor(
        { by: spec.cluster },
        world,
        `${spec.name} refuses the API key "${key.grant.label}" after the removal of other hosts`,
      );
  }

  private checkMeasures(world: World, key: OwnedKey): void {
    for (const gateway of key.triedAt) {
      const measure = gateway.adversary === null ? findKnownRevocation(world, gateway, key) : null;
      if (measure === null) continue;
      this.checked++;
      if (key.acceptedAt.includes(gateway))
        this.violateAlways(
          world,
          `${gateway.spec.name} accepts the API key "${key.grant.label}" after a ${measure}`,
        );
    }
  }

  private checkVoided(world: World, { cluster, grant, acceptedAt }: OwnedKey): void {
    for (const gateway of acceptedAt)
      if (mustBeVoid(world, gateway, keyHostsOf(world, cluster), grant.issuedWallUs))
        this.violateAlways(
          world,
          `${gateway.spec.name} accepts the API key "${grant.label}" after a salvage`,
        );
  }
}

export function keyHostsOf({ machines }: World, cluster: number): Machine[] {
  return machines.filter(
    (one) =>
      one.cluster === cluster &&
      one.spec.types.some((type) => ['gateway', 'index', 'pod-host'].includes(type)),
  );
}
