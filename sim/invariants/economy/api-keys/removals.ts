import type { OwnedKey } from '../../../people/economy/key-owners.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { isInService, quietForUs } from '../../fault-model/settled.ts';
import { SECOND_US } from '../../support/node-conditions.ts';
import { ConditionTimers } from '../../support/per-boot.ts';

/** A round of replication between the key hosts, and its delay. */
const ROUND_US = 6 * SECOND_US;
/** Shorter than the time after which simulated operators reset a majority, which would hide the outage. */
const OUTAGE_US = 4 * SECOND_US;

/** Watches that the removal of up to half of the key hosts stops no API key (R8.2-13). */
export class RemovalWatch {
  /** The keys that every gateway could verify for a whole round before any removal. */
  private readonly served = new Set<OwnedKey>();
  private readonly spells = new ConditionTimers();

  /** Returns the gateways that should accept the key, but have been unable to verify it for some time. */
  findRefusing(world: World, key: OwnedKey, hosts: readonly Machine[]): Machine[] {
    const { writtenDecisions: decisions, scopes, nowUs } = world;
    if (scopes.length === 0) return [];
    const staying = hosts.filter((host) => !decisions.wasRemoved(host, nowUs));
    const removed = hosts.filter((host) => !staying.includes(host));
    const isSound =
      quietForUs(world, staying) > ROUND_US &&
      staying.every((host) => isInService(world, host) && !hasLostData(host));
    if (removed.length === 0) {
      const state = isSound && key.isSettled && key.unverifiedAt.length === 0 ? 'served' : '';
      if (this.spells.lastUs(world, key.id, state) >= ROUND_US) this.served.add(key);
      return [];
    }
    const isOwed =
      isSound &&
      this.served.has(key) &&
      removed.length <= staying.length &&
      staying.every((host) => removed.every((other) => decisions.knowsOfRemoval(host, nowUs, other)));
    return staying.filter((host) => {
      const isRefusing = isOwed && key.unverifiedAt.includes(host);
      return (
        this.spells.lastUs(world, `${host.spec.name} ${key.id}`, isRefusing ? 'refused' : '') > OUTAGE_US
      );
    });
  }
}
