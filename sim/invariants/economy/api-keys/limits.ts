import type { KeyRecord } from '../../../../core/economy/api-keys/state.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { OwnedKey } from '../../../people/economy/key-owners.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { isAlive, isHonest, ownPeerOf } from '../../support/node-conditions.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { accountStateAt, mayRevoke } from '../support/standing.ts';
import { keyHostsOf } from './revocation.ts';
import { isClosedByRollback } from '../../fault-model/restrictions.ts';
import { mayBeVoid } from '../../fault-model/salvages.ts';
import { isCounted, UNKNOWN_DISK } from '../../support/host-sets.ts';

const KEY_SUBMIT = kindOf('REQUEST', 30);
const KEY_SUBMITTED = kindOf('ANNOUNCE', 31);
const KEY_SPEND = kindOf('REQUEST', 31);

/** Checks each gateway's view of an API key against the grant that the owner signed and the tokens that it used. */
export class KeyLimitsCheck extends InternalCheck {
  readonly name = 'api-key-limits';
  readonly holds = withinModel('api-keys');
  readonly promise =
    'a gateway counts each token of an API key once, enforces its quota and expiry, and confirms a revocation only when a majority has it on disk';
  readonly watches = { handled: [KEY_SUBMIT, KEY_SPEND], sent: [KEY_SUBMITTED], ticks: true } as const;
  /** The tokens that reached any gateway, by key. */
  private readonly used = new Map<string, number>();
  /** The fewest tokens that a gateway may count, by key. */
  private readonly least = new PerBoot(() => new Map<string, number>());
  /** The key that the current step revokes. */
  private revoked: OwnedKey | undefined;

  override onHandled(world: World, { kind, to, body }: Handled<KeyLimitsCheck>): void {
    if (kind === KEY_SUBMIT) {
      const { grant, revocation } = body;
      this.revoked = world.orders.keyOwners.keys.find(
        (key) => revocation !== null && key.grant.signature === grant.signature,
      );
      return;
    }
    const { id, tokens } = body;
    const gateway = world.machines[to];
    this.used.set(id, (this.used.get(id) ?? 0) + tokens);
    const least = this.least.of(gateway);
    if (least.has(id) && world.operators.isMember(gateway) && gateway.node.membership !== null)
      least.set(id, least.get(id)! + tokens);
  }

  override onSent(world: World, { from, body }: Sent<KeyLimitsCheck>): void {
    const { fault: error, stored, needed } = body;
    const key = this.revoked;
    const gateway = world.machines[from];
    if (key === undefined || error !== '' || stored < needed) return;
    this.checked++;
    const hosts = keyHostsOf(world, key.cluster);
    const holders = hosts.filter(
      (one) => hasLostData(one) || world.orders.keyOwners.isRevokedOnDisk(one, key.id),
    );
    // A live host does not count before it has caught up, or after it has retired (R6.1-11). A placeholder
    // for a disk that never replied can confirm nothing, so no later majority relies on it.
    const disks = gateway.node.features['api-keys']!.majority.current.set?.disks.filter(
      (one) => isCounted(one) && one.disk !== UNKNOWN_DISK,
    );
    const counted = hosts.filter(
      (one) =>
        (world.orders.keyOwners.isRevokedOnDisk(one, key.id) || isAlive(world, gateway, one.peer)) &&
        (disks?.some(({ host }) => host === ownPeerOf(world, gateway, one.peer)) ?? true),
    );
    const lacking = counted.filter((one) => !holders.includes(one));
    if (holders.length < Math.max(1, stored) || (lacking.length > 0 && 2 * lacking.length >= counted.length))
      this.violateFor(
        { by: gateway.spec.cluster, atUs: world.nowUs },
        world,
        `${gateway.spec.name} confirms a revocation that is on only ${holders.length} disks`,
      );
  }

  override onTick(world: World): void {
    for (const key of world.orders.keyOwners.keys)
      for (const host of keyHostsOf(world, key.cluster)) {
        const entry = host.node.features['api-keys']?.entries.get(key.id);
        if (entry === undefined || host.node.gateway === null || !isHonest(host)) continue;
        this.checked++;
        const error = this.findError(world, host, key, entry);
        if (error !== null) this.violate(world, `${host.spec.name} ${error} (${key.grant.label})`);
      }
  }

  private findError(
    world: World,
    gateway: Machine,
    key: OwnedKey,
    { spent, revocation }: KeyRecord,
  ): string | null {
    const { id, grant, isRevoking } = key;
    const counted = spent.reduce((sum, { tokens }) => sum + tokens, 0);
    const least = this.least.of(gateway).get(id) ?? 0;
    const most = this.used.get(id) ?? 0;
    this.least.of(gateway).set(id, counted);
    if (counted < least || counted > most)
      return `counts ${counted} tokens for an API key instead of ${least} to ${most}`;
    if (revocation !== null && !isRevoking) return 'has a revocation that the owner never signed';
    const hasVoided = grant.issuedWallUs <= (gateway.node.config.voidedKeysWallUs ?? 0);
    const refusals = {
      revoked:
        revocation !== null ||
        (hasVoided && (mayBeVoid(world, grant.issuedWallUs, 'keys') || isClosedByRollback(world, gateway))),
      expired: world.stepper.clockOf(gateway).wallUs >= grant.untilWallUs,
      'no-account':
        !gateway.node.config.genesis.operators.includes(ownPeerOf(world, gateway, grant.owner)) &&
        accountStateAt(world, gateway, grant.owner) !== 'open',
      'used-up': counted >= (grant.quotaTokens ?? Infinity),
    };
    const [due] = Object.entries(refusals).find(([, applies]) => applies) ?? ['active'];
    const status = world.orders.keyOwners.statusAt(gateway, id);
    // `api-key-revocation` says when the operators' measures must revoke a key.
    if (status === 'revoked' && mayRevoke(world, gateway, key)) return null;
    return status === due || status === 'unverified'
      ? null
      : `treats an API key as ${status} instead of ${due}`;
  }
}
