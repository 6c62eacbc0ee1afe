import { POD_DELETED, POD_FOUND } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { wasRolledBack, findExemptRole, hadLinkFault, hasLostData } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { isQualified, mayBeRemoved } from '../support/removed-hosts.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { chunksOf, hasCopy, hasKey, podHostsOf } from '../../support/stored-data.ts';

/** Lost writes or a restored backup can bring back erased data. A running host must erase it again within this time. */
const AGAIN_US = 60_000_000;

/** Checks that no disk holds a pod once its deletion is certified, including the disks of non-exempt adversaries (R6.2-2). */
export class DeletionCertificatesCheck extends Guarantee {
  readonly name = 'deletion-true';
  readonly holds = withinModel('policies');
  override readonly subject = 'pods';
  readonly promise =
    'once a deletion is certified, no disk or key store holds the pod, whether or not its node is running, and the pod never returns; a qualified certificate excepts only the removed hosts that it names';
  readonly watches = { sent: [POD_DELETED, POD_FOUND], ticks: true } as const;
  /** For each certified pod, the hosts that every certificate so far has excepted. */
  private readonly certified = new Map<OwnedPod, readonly number[]>();
  private readonly since = new Map<string, number>();

  override onSent(world: World, { kind, from, to, body }: Sent<DeletionCertificatesCheck>): void {
    if (from < world.machines.length && world.machines[from].adversary !== null) return;
    if (kind === POD_DELETED) {
      const { isCertified, missing, pod: id } = body;
      const pod = world.podOwners.podOf(id);
      if (!(isCertified || isQualified(body)) || pod === undefined) return;
      this.checked++;
      if (pod.deletedUs === Infinity)
        this.violateAlways(world, `${nameOf(pod)}: its owner has not asked for its deletion`);
      // A seed that never answered may be named although it is not a pod host, but it too must have been removed.
      const member = missing.find((peer) => !mayBeRemoved(world, world.machines[peer]));
      if (member !== undefined)
        this.violateAlways(
          world,
          `${nameOf(pod)}: its certificate excepts ${world.identities.names[member]}, which was never removed`,
        );
      const before = this.certified.get(pod) ?? missing;
      this.certified.set(
        pod,
        before.filter((peer) => missing.includes(peer)),
      );
      this.look(world, pod, 'is certified as deleted');
      return;
    }
    // A reply that a host sent earlier may still be on its way to the user.
    if (to >= world.machines.length) return;
    // Data that has reappeared on a disk is checked by how long it stays there.
    if (wasRolledBack(world.machines[from])) return;
    const { terms } = body.policy;
    const pod = [...this.certified.keys()].find(
      ({ owner, number }) => owner === terms.owner && number === terms.number,
    );
    if (pod !== undefined && !this.certified.get(pod)!.includes(from))
      this.reportReturn(
        world,
        pod,
        world.machines[from],
        `${nameOf(pod)}: it is served after its deletion was certified`,
      );
  }

  override onTick(world: World): void {
    for (const pod of this.certified.keys()) this.look(world, pod, 'was certified as deleted');
  }

  private look(world: World, pod: OwnedPod, what: string): void {
    for (const machine of world.machines) {
      if (this.certified.get(pod)!.includes(machine.peer)) continue;
      if (hasKey(machine, pod)) this.see(world, pod, machine, what, 'one of its keys');
      for (const content of pod.requests.flatMap(chunksOf)) {
        this.checked++;
        if (hasCopy(world, machine, content.hash)) this.see(world, pod, machine, what, content.hash);
      }
    }
  }

  private see(world: World, pod: OwnedPod, machine: Machine, what: string, remains: string): void {
    if (findExemptRole(world, machine.peer, 'keeping-holder') !== undefined) return;
    const { name } = machine.spec;
    if (!wasRolledBack(machine) || this.staysFor(world, machine, `${pod.id} ${remains}`) > AGAIN_US)
      this.reportReturn(world, pod, machine, `${nameOf(pod)} ${what}, but ${remains} is stored on ${name}`);
  }

  /** A host that has lost its own record of the deletion, or has joined since, depends on the other hosts' records. */
  private reportReturn(world: World, { deletedUs }: OwnedPod, host: Machine, what: string): void {
    if (hasLostData(host, deletedUs) || (host.spec.joinsUs ?? 0) > deletedUs)
      this.violateFor({ by: host.spec.cluster, atUs: deletedUs }, world, what);
    else this.violateAlways(world, what);
  }

  /** Returns how long a running host has held the deleted data, since it was last cut off from all other hosts. */
  private staysFor(world: World, machine: Machine, remains: string): number {
    const key = `${machine.index} ${machine.startCount} ${remains}`;
    if (!machine.isUp) return 0;
    const others = podHostsOf(world, machine.cluster).filter((host) => host !== machine);
    if (others.length > 0 && others.every((host) => hadLinkFault(world, host, machine, world.nowUs)))
      this.since.delete(key);
    const sinceUs = this.since.get(key) ?? world.nowUs;
    this.since.set(key, sinceUs);
    return world.nowUs - sinceUs;
  }
}
