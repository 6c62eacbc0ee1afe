import type { LedgerDocument } from '../../../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, POD_FOUND, POD_WRITTEN, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { plansRestore, wasOnlyRestored, wasRestored } from '../../fault-model/history.ts';
import { ALWAYS, NEWS_US } from '../../fault-model/limits.ts';
import { wasMajorityReset } from '../../fault-model/orders.ts';
import { isInService, isSettled, quietForUs } from '../../fault-model/settled.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { writtenBy } from '../../support/written-records.ts';
import { StoredTrust } from '../../trust/stored-trust.ts';
import { keyHostsOf } from '../api-keys/revocation.ts';

/** Checks what users get from a cluster whose hosts have all been restored from backups (R6.1-14). */
export class RollbackCheck extends Guarantee {
  readonly name = 'signed-entries-survive';
  readonly holds = ALWAYS;
  readonly promise =
    'a restore of all hosts never lets a locked member read or write, the operators’ entries, demotions and ends of peerings apply again once the cluster has settled, and only a restore or a reset closes a cluster';
  readonly watches = { sent: [POD_FOUND, POD_WRITTEN, REFUSED, RUN, ANSWER], ticks: true } as const;
  /** When each entry that operators signed was first seen on a disk, by cluster and hash. */
  private readonly entries = new Map<number, Map<string, number>>();
  private readonly trust = new StoredTrust();

  override onTick(world: World): void {
    if (!plansRestore(world)) return;
    for (const machine of world.own) {
      this.noteEntries(world, machine);
      if (machine.adversary === null) this.trust.note(world, machine);
      if (isDue(world, machine)) this.checkEntries(world, machine);
    }
  }

  private noteEntries({ nowUs }: World, machine: Machine): void {
    if (machine.adversary !== null) return;
    const known = this.entries.get(machine.cluster) ?? new Map<string, number>();
    this.entries.set(machine.cluster, known);
    for (const [name, document] of writtenBy(machine)?.ledger ?? [])
      if (!known.has(name) && isOfOperators(document) && machine.disk.records.has(`ledger/${name}`))
        known.set(name, nowUs);
  }

  private checkEntries(world: World, machine: Machine): void {
    const written = writtenBy(machine)?.ledger;
    for (const name of this.entriesBefore(world, machine)) {
      this.checked++;
      if (written?.has(name) === false)
        this.violate(
          world,
          `${machine.spec.name} serves members without a ledger entry that a restore has lost`,
        );
    }
  }

  /** Returns the entries that were stored before the first of the hosts was restored. */
  private entriesBefore(world: World, { cluster }: Machine): string[] {
    const restoredUs = Math.min(...keyHostsOf(world, cluster).map(({ diskLostUs }) => diskLostUs));
    return [...(this.entries.get(cluster) ?? [])]
      .filter(([, atUs]) => atUs < restoredUs)
      .map(([name]) => name);
  }

  override onSent(world: World, envelope: Sent<RollbackCheck>): void {
    const gateway = world.machines.at(envelope.from);
    if (gateway === undefined || envelope.from < 0 || gateway.adversary !== null) return;
    if (envelope.kind === RUN || envelope.kind === ANSWER) return this.checkTrust(world, gateway, envelope);
    if (envelope.to < world.machines.length) return;
    if (envelope.kind === REFUSED) this.checkRefusal(world, gateway, envelope);
    else if (areAllRestored(world, gateway)) this.checkLock(world, gateway, envelope.to);
  }

  /** Checks that no prompt goes to a demoted node, and no answer to a former partner. */
  private checkTrust(world: World, sender: Machine, envelope: Sent<RollbackCheck>): void {
    const receiver = world.machines[envelope.to];
    if (receiver === undefined || !keepsAllDocuments(world, sender)) return;
    const members = world.machines.filter(({ cluster }) => cluster === sender.cluster);
    if (quietForUs(world, members) < NEWS_US) return;
    this.checked++;
    const { spec, diskLostUs } = sender;
    this.trust.note(world, sender);
    const ceiling = this.trust.ceilingOf(receiver.peer, diskLostUs);
    if (envelope.kind === RUN && ceiling < envelope.body.minTrust)
      this.violate(world, `${spec.name} sends a prompt to the demoted ${receiver.spec.name} after a restore`);
    if (
      envelope.kind === ANSWER &&
      this.trust.hasEnded(world, spec.cluster, receiver.spec.cluster, diskLostUs)
    )
      this.violate(world, `${spec.name} serves the former partner ${receiver.spec.cluster} after a restore`);
  }

  private checkLock(world: World, gateway: Machine, person: number): void {
    this.checked++;
    const stored = this.entriesBefore(world, gateway);
    const isLocked = world.orders
      .measuresOn(person)
      .flatMap(({ restrictions }) => restrictions)
      .some(
        ({ kind, name, liftedWallUs }) =>
          kind === 'lock' && stored.includes(name) && WALL_EPOCH_US + world.nowUs < liftedWallUs,
      );
    if (isLocked) this.violate(world, `${gateway.spec.name} serves a locked member after a restore`);
  }

  private checkRefusal(world: World, { cluster, spec }: Machine, { body }: Envelope<typeof REFUSED>): void {
    if (codeOf(body.detail) !== 'cluster-closed') return;
    this.checked++;
    const hosts = keyHostsOf(world, cluster);
    if (!wasMajorityReset(world, cluster) && !hosts.some(wasRestored))
      this.violate(world, `${spec.name} is closed, although no host was restored or reset`);
  }
}

function areAllRestored(world: World, machine: Machine): boolean {
  if (!wasRestored(machine)) return false;
  const hosts = keyHostsOf(world, machine.cluster);
  const [{ diskLostUs }] = hosts;
  // A host that was restored earlier may have caught up, and then counts as intact although it can be out of date.
  return hosts.every(
    (host) => wasOnlyRestored(host) && host.diskLostUs === diskLostUs && host.adversary === null,
  );
}

/** Under governance, a document may be only in the key folder of an operator who has been removed. */
function keepsAllDocuments(world: World, machine: Machine): boolean {
  return areAllRestored(world, machine) && world.scenario.clusters[machine.cluster].governance === undefined;
}

function isDue(world: World, machine: Machine): boolean {
  const { cluster } = machine;
  if (!keepsAllDocuments(world, machine)) return false;
  const isServing = world.machines.every((one) => one.cluster !== cluster || isInService(world, one));
  return isServing && isSettled(world, cluster, world.nowUs);
}

/** A gateway signs the account of a member who joins by invitation, so no key folder has it. */
function isOfOperators(document: LedgerDocument): boolean {
  return document.kind !== 'subscription' || !document.redemption;
}
