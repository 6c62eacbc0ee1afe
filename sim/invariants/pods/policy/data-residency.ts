import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { OwnedPod, OwnedPolicy } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { refsIn } from '../../../base/contents.ts';
import { findExemptRole } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { isHonest, LATE_US, parameterRangesOf } from '../../support/node-conditions.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { versionsIn } from '../support/envelopes.ts';
import { nameOf, allows, applicablePolicies } from '../../support/pod-policies.ts';
import { policiesOn, copyOn } from '../../support/stored-data.ts';
/** Time for a running node to drop a replica that a new policy forbids (R6.1-6). */
const MOVE_US = 600_000_000;

/** Checks where pod data goes, by the nodes' true regions and not the regions that they claim (R6.1-1 to R6.1-3). */
export class DataResidencyCheck extends Guarantee {
  readonly name = 'pods-at-home';
  readonly holds = withinModel('policies');
  override readonly subject = 'pods';
  readonly promise =
    'pod data is never sent to or stored in a region that its policy forbids, and a host reports any replica that it cannot move in time';
  readonly watches = {
    sent: [
      kinds.POD_COPY,
      kinds.POD_CHUNK,
      kinds.POD_FOUND,
      kinds.POD_WRITE,
      kinds.POD_KEY_COPY,
      kinds.POD_KEY_GIVEN,
    ],
    notes: [kinds.NOTE_POD_ASTRAY],
    ticks: true,
  } as const;
  /** Since when a running node has stored a blob in a forbidden region, keyed by node and blob. */
  private readonly stays = new Map<string, number>();
  /** Since when a host has known that its replica must move, keyed by host, boot, pod and policy. */
  private readonly astraySinceUs = new Map<string, number>();
  /** Keyed by host, boot and pod. */
  private readonly reported = new Set<string>();

  override onNoted({ machines }: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    this.reported.add(`${from} ${machines[from].startCount} ${body.model}`);
  }

  override onSent(world: World, envelope: Sent<DataResidencyCheck>): void {
    const { from, to, kind, body } = envelope;
    if (from >= world.machines.length || to >= world.machines.length || from === to) return;
    const region = regionOf(world, world.machines[to]);
    const hasVersions = kind === kinds.POD_COPY || kind === kinds.POD_FOUND;
    const listed = hasVersions ? versionsIn(body).map(({ content }) => content) : [];
    for (const { hash } of new Set([...refsIn(kind, body), ...listed])) {
      const pod = this.lineage.podOf(hash);
      if (pod === undefined) continue;
      this.checked++;
      if (
        isAllowedByAll(pod, region) ||
        applicablePolicies(world, pod).some((policy) => allows(policy, region))
      )
        continue;
      const sender = world.machines[from];
      const what = `${nameOf(pod)}: ${sender.spec.name} sends ${hash} to ${world.machines[to].spec.name} in ${region}, which its policy forbids`;
      if (!policiesKnownTo(sender, pod).some((known) => allows(known, region)))
        this.violateAlways(world, what);
      else if (!isOwnRead(envelope, pod))
        this.violateFor({ by: sender.spec.cluster, atUs: lastConfirmedUs(world, pod) }, world, what);
    }
  }

  override onTick(world: World): void {
    if (world.podOwners.pods.length === 0) return;
    for (const { spec, disk, isUp, index } of world.machines) {
      const region = regionOf(world, world.machines[index]);
      for (const hash of disk.contents.keys()) {
        const pod = this.lineage.podOf(hash);
        if (pod === undefined) continue;
        this.checked++;
        // The list of policies only grows, so a region that every policy allows has no entry in `stays` to clear.
        if (isAllowedByAll(pod, region)) continue;
        this.checkReport(world, world.machines[index], pod);
        const key = `${index} ${hash}`;
        const hasBeenAllowed = pod.policies.some((policy) => allows(policy, region));
        const isAllowed = applicablePolicies(world, pod).some((policy) => allows(policy, region));
        if (!hasBeenAllowed && world.machines[index].adversary === null)
          this.violateAlways(
            world,
            `${nameOf(pod)}: ${hash} is stored on ${spec.name} in ${region}, which no policy ever allowed`,
          );
        if (isAllowed || !isUp) {
          this.stays.delete(key);
          continue;
        }
        const sinceUs = this.stays.get(key) ?? world.nowUs;
        this.stays.set(key, sinceUs);
        if (world.nowUs - sinceUs <= MOVE_US) continue;
        this.stays.set(key, world.nowUs);
        this.violateAlways(world, `${nameOf(pod)}: ${hash} is still stored on ${spec.name} in ${region}`);
      }
    }
  }

  /** A host must report a misplaced replica to its operator, because nothing else may ever move it (R6.1-6). */
  private checkReport(world: World, machine: Machine, pod: OwnedPod): void {
    const { index, startCount, spec } = machine;
    const known = isHonest(machine) ? policiesKnownTo(machine, pod).at(0) : undefined;
    if (known === undefined || allows(known, spec.region)) return;
    if (copyOn(machine, pod.id) === null || machine.disk.hasRotten) return;
    const { version } = known.document.terms;
    const held = `${index} ${startCount} ${pod.id}`;
    const sinceUs = this.astraySinceUs.get(`${held} ${version}`) ?? world.nowUs;
    this.astraySinceUs.set(`${held} ${version}`, sinceUs);
    // A host checks only in repair rounds, so it may notice one round late and report another round later.
    const [, { podMoveUs, podRepairUs }] = parameterRangesOf(world);
    const dueUs = podMoveUs + 2 * podRepairUs + LATE_US;
    if (Math.min(world.nowUs - sinceUs, healthyForUs(world, machine)) <= dueUs || this.reported.has(held))
      return;
    this.reported.add(held);
    this.violateAlways(
      world,
      `${nameOf(pod)}: ${spec.name} does not report a forbidden replica that it cannot move`,
    );
  }
}

/** Returns a node's true region, or the claimed region of an exempt host. */
function regionOf(world: World, { peer, spec }: Machine): string {
  return (findExemptRole(world, peer, 'region-lying-host') ?? spec).region;
}

/** Returns true for an owner's read. Owners can read on both sides of a partition, under the last policy that the host knows. */
function isOwnRead({ kind, origin }: Envelope, pod: OwnedPod): boolean {
  return kind === kinds.POD_FOUND && origin === pod.owner;
}

function lastConfirmedUs({ nowUs }: World, { policies }: OwnedPod): number {
  return policies.findLast(({ inForceUs }) => inForceUs <= nowUs)?.inForceUs ?? 0;
}

/** Returns the policy on a host's disk, and the later ones, which it may be writing. */
function policiesKnownTo(host: Machine, { id, policies }: OwnedPod): OwnedPolicy[] {
  const version = host.disk.isRotten(`pod-law/${id}`)
    ? 0
    : (policiesOn(host, id)?.policy?.terms.version ?? Infinity);
  return policies.filter(({ document }) => document.terms.version >= version);
}

function isAllowedByAll({ policies }: OwnedPod, region: string): boolean {
  for (const policy of policies) if (!allows(policy, region)) return false;
  return true;
}
