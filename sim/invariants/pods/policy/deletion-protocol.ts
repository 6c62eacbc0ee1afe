import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodDelete, PodDeleted } from '../../../../core/schema/pod-records.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostPart } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { isAlive, ownPeerOf, acceptsFrom } from '../../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { isEmptyChunk } from '../../support/pod-transfers.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { podHostsOf } from '../../support/stored-data.ts';

/** The disk key of a node's list of known pod hosts. */
const KNOWN_HOSTS = 'pods';

/** The restarts and confirmations that a pod host has learned of in one boot. */
interface Received {
  readonly startCount: number;
  /** Each other host's boot number, and when this host learned it. */
  readonly boots: Map<number, { readonly boot: number; readonly wallUs: number; readonly event: number }>;
  /** For each pod: the hosts named in its deletion, and the event of each host's last confirmation. */
  readonly deletions: Map<string, { readonly named: Set<number>; readonly confirmedIn: Map<number, number> }>;
}

/** Checks certificates against the hosts' confirmations. Otherwise a false certificate shows only if data remains (R6.2-2). */
export class DeletionProtocolCheck extends InternalCheck {
  readonly name = 'deletions-confirmed';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'no node forgets a pod host, a deletion names all of them, and it is certified only once each has confirmed since its last known restart; until then the owner sees which are missing';
  readonly watches = {
    handled: [kinds.LEASED, kinds.POD_DELETE, kinds.POD_METADATA_STORED],
    sent: [kinds.POD_COPY, kinds.POD_CHUNK, kinds.POD_DELETE, kinds.POD_DELETED, kinds.STORE],
  } as const;
  private readonly received = new Map<number, Received>();
  /** The last event in which an owner asked a gateway. The gateway fixes its host list then, and reuses it in retries. */
  private askedIn = -1;

  override onHandled(world: World, envelope: Handled<DeletionProtocolCheck>): void {
    const { kind, from, to, originBoot, n, body } = envelope;
    const host = world.machines[to];
    const { pods, bootCount } = host.node;
    if (from >= world.machines.length) this.askedIn = world.events;
    if (pods === null || from >= world.machines.length) return;
    const received = this.receivedBy(host);
    if (kind === kinds.LEASED) {
      const { boot } = body;
      if (received.boots.get(from)?.boot === boot) return;
      // Only the reply to the latest lease request counts.
      const isAwaited =
        originBoot === bootCount && pods.peerHosts.get(ownPeerOf(world, host, from))?.askedN === n;
      if (isAwaited && acceptsFrom(world, host, from))
        received.boots.set(from, { boot, wallUs: world.stepper.clockOf(host).wallUs, event: world.events });
    } else if (kind === kinds.POD_METADATA_STORED) {
      const { pod, isDeleted } = body;
      if (isDeleted) deletionOf(received, pod).confirmedIn.set(from, world.events);
    } else if (world.stepper.clockOf(host).monoUs >= pods.readyUs && acceptsFrom(world, host, from))
      this.noteNamed(world, host, envelope);
  }

  override onSent(world: World, envelope: Sent<DeletionProtocolCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || isEmptyChunk(envelope)) return;
    if (kind === kinds.STORE) this.checkList(world, machine, body);
    else if (kind === kinds.POD_COPY || kind === kinds.POD_CHUNK) this.checkListed(world, machine, to);
    else if (kind === kinds.POD_DELETE) this.checkNamed(world, machine, body);
    else if (to < world.machines.length) this.checkCertificate(world, machine, body);
  }

  /** Records the hosts named in a deletion request, unless the request is a duplicate or must be rejected. */
  private noteNamed(
    world: World,
    host: Machine,
    { origin, originBoot, n, body }: Envelope<typeof kinds.POD_DELETE>,
  ): void {
    const { deletion, knownHosts } = body;
    const { works, entries } = host.node.pods!;
    const id = world.podOwners.findPod(deletion)?.id ?? '';
    const isHeld = entries.get(id)?.metadata.policy?.terms.policy.retention.legalHold === true;
    if (isHeld || works.holds(ownPeerOf(world, host, origin), originBoot, n)) return;
    for (const peer of knownHosts) deletionOf(this.receivedBy(host), id).named.add(peer);
  }

  private receivedBy({ index, startCount }: Machine): Received {
    let received = this.received.get(index);
    if (received?.startCount !== startCount)
      this.received.set(index, (received = { startCount, boots: new Map(), deletions: new Map() }));
    return received;
  }

  private checkList(world: World, machine: Machine, { writes }: kinds.Store): void {
    if (writes.length !== 1 || writes[0].key !== KNOWN_HOSTS) return;
    this.checked++;
    const lost = listOn(machine).find((peer) => writes[0].record?.knownHosts?.hosts.includes(peer) !== true);
    if (lost !== undefined)
      this.violate(world, `${machine.spec.name} forgets that ${world.identities.names[lost]} was a pod host`);
  }

  private checkListed(world: World, sender: Machine, holder: number): void {
    const { name } = sender.spec;
    if (!listOn(sender).includes(holder) && !hasLostPart(sender))
      this.violate(
        world,
        `${name} sends a replica to ${world.identities.names[holder]} before listing it on disk`,
      );
  }

  private checkNamed(world: World, gateway: Machine, { knownHosts }: PodDelete): void {
    if (this.askedIn !== world.events) return;
    this.checked++;
    // A gateway that is also a pod host learns of other hosts only in its next lease round.
    const there =
      gateway.node.pods === null && gateway.spec.types.includes('gateway')
        ? podHostsOf(world, gateway.cluster).filter(
            ({ peer, adversary }) => adversary === null && isAlive(world, gateway, peer),
          )
        : [];
    const unnamed = [...listOn(gateway), ...there.map(({ peer }) => peer)].find(
      (peer) => !knownHosts.includes(peer),
    );
    if (unnamed !== undefined)
      this.violate(
        world,
        `${gateway.spec.name} omits ${world.identities.names[unnamed]} from the hosts of a deletion`,
      );
  }

  private checkCertificate(
    world: World,
    host: Machine,
    { pod: id, by, isCertified, missing, atWallUs, signature }: PodDeleted,
  ): void {
    const pod = world.podOwners.podOf(id);
    if (pod === undefined || by !== host.peer) return;
    this.checked++;
    const received = this.receivedBy(host);
    const { named, confirmedIn } = deletionOf(received, id);
    const silent = [...listOn(host), ...named].find((peer) => {
      if (peer === host.peer || missing.includes(peer)) return false;
      const started = received.boots.get(peer);
      // A restart that the host learned of while signing the certificate came too late to affect it.
      const sinceEvent =
        started === undefined || ((isCertified || signature !== '') && started.wallUs >= atWallUs)
          ? 0
          : started.event;
      return (confirmedIn.get(peer) ?? -1) < sinceEvent;
    });
    if (silent === undefined) return;
    const does = isCertified
      ? 'certifies its deletion without'
      : 'does not report that its deletion waits for';
    this.violate(
      world,
      `${nameOf(pod)}: ${host.spec.name} ${does} a confirmation from ${world.identities.names[silent]}`,
    );
  }
}

function deletionOf({ deletions }: Received, pod: string) {
  let deletion = deletions.get(pod);
  if (deletion === undefined) deletions.set(pod, (deletion = { named: new Set(), confirmedIn: new Map() }));
  return deletion;
}

function listOn({ disk }: Machine): readonly number[] {
  return disk.isRotten(KNOWN_HOSTS) ? [] : (disk.records.get(KNOWN_HOSTS)?.knownHosts?.hosts ?? []);
}
