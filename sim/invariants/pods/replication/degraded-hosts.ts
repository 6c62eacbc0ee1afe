import { POD_WRITE, REFUSED } from '../../../../core/schema/kinds.ts';
import { codeOf, explain } from '../../../../core/wording/reason.ts';
import type { PodRequest } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadDiskTrouble } from '../../fault-model/history.ts';
import { losesMessages } from '../../fault-model/impediments.ts';
import { NEWS_US, onceSettled } from '../../fault-model/limits.ts';
import { mayExceedPodLimit } from '../../fault-model/pod-hosts.ts';
import { isInService, isSettled } from '../../fault-model/settled.ts';
import { CANCELLED } from '../../support/constants.ts';
import { Guarantee, OK, type Sent } from '../../support/invariant.ts';
import { parameterRangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { podHostsOf } from '../../support/stored-data.ts';
import { isKnown } from '../support/replica-counts.ts';
import { FEW_REQUESTS, hasFewRecords, hasRoom, isDue, type PodOperation } from './expected-service.ts';

/** With a working disk, a node starts within this time. */
const START_US = 2 * SECOND_US;

const REQUEST_LIMITS: readonly unknown[] = [
  'gateway-pod-request-limit',
  'host-request-limit',
  'key-request-limit',
  'pod-request-displaced',
];
/** Every host stores every pod's policy, so these limits are the cluster's. `pod-limits` judges them. */
const POD_LIMITS: readonly unknown[] = ['pod-limit', 'owner-pod-share'];
const VERSION_LIMIT = 'concurrent-version-limit';

/**
 * Checks that a degraded pod host is no worse than a dead one (R3-9). An owner's write is due if it would be due in a
 * cluster of only the hosts that have room and a working disk. `pods-served` judges the writes that every host can take.
 */
export class DegradedHostsCheck extends Guarantee {
  readonly name = 'writes-find-room';
  readonly holds = onceSettled();
  override readonly subject = 'pods';
  readonly promise =
    'a write succeeds if enough eligible pod hosts have room, although other hosts are full or their disks stall';
  readonly watches = { sent: [REFUSED], ticks: true } as const;
  private next = 0;
  private open: PodRequest[] = [];
  /** The nodes whose start a full or stalled disk is holding up, and when each cluster last had one. */
  private readonly starting = new Set<Machine>();
  private readonly startingUs = new Map<number, number>();
  /** The writes that met a limit on open requests, pods or versions which is low enough to be reached. */
  private readonly crowded = new WeakSet<PodRequest>();

  override onSent(world: World, envelope: Sent<DegradedHostsCheck>): void {
    const code = codeOf(envelope.body.detail);
    if (!REQUEST_LIMITS.includes(code) && !POD_LIMITS.includes(code) && code !== VERSION_LIMIT) return;
    const request = world.podOwners.requestOf(envelope);
    if (request !== null && mayBeReached(world, request, code)) this.crowded.add(request);
  }

  override onTick(world: World): void {
    const { requests, pods } = world.podOwners;
    if (pods.length === 0) return;
    for (const machine of world.machines) this.noteStart(world, machine);
    for (; this.next < requests.length; this.next++) {
      const request = requests[this.next];
      if (request.act === 'write' && request.person === request.pod.owner) this.open.push(request);
    }
    for (const request of this.open) if (request.code >= 0) this.judge(world, request);
    this.open = this.open.filter(({ code }) => code < 0);
  }

  private noteStart(world: World, machine: Machine): void {
    if (world.nowUs - machine.anchorUs <= START_US) this.starting.add(machine);
    if (!this.starting.has(machine)) return;
    if (hadDiskTrouble(world, machine, world.nowUs - START_US))
      this.startingUs.set(machine.cluster, world.nowUs);
    else this.starting.delete(machine);
  }

  private judge(world: World, request: PodRequest): void {
    const { pod, person, body, askedUs, askedOf, code, reason } = request;
    const cluster = world.podOwners.clusterOf(person);
    // Owners abandon some uploads by choice.
    if (code === CANCELLED || askedOf.length === 0 || !this.isCalm(world, cluster, askedUs)) return;
    if (this.crowded.has(request)) return;

    const operations = askedOf.map((peer): PodOperation => ({
      gateway: world.machines[peer],
      pod,
      kind: POD_WRITE,
      origin: person,
      body,
      atUs: askedUs,
    }));
    const hosts = podHostsOf(world, cluster);
    if (!hosts.every((host) => isKnown(world, host) && hasFewRecords(host, pod))) return;
    const isAble = (host: Machine): boolean =>
      !hadDiskTrouble(world, host, askedUs - NEWS_US) && hasRoom(world, operations[0], [host]);
    const able = hosts.filter(isAble);
    if (able.length === hosts.length) return;
    if (!operations.every((one) => isDue(world, one, { up: able, isWhole: true }))) return;
    this.checked++;
    if (code === OK) return;
    const names = able.map(({ spec }) => spec.name).join(', ');
    this.violate(
      world,
      `${nameOf(pod)}: a write from ${askedUs} µs ends with error ${code} (${explain(reason)}), although these hosts have room: ${names}`,
    );
  }

  /** Returns true if nothing but degraded disks has disturbed the cluster since well before `sinceUs`. */
  private isCalm(world: World, cluster: number, sinceUs: number): boolean {
    return (
      (this.startingUs.get(cluster) ?? 0) < sinceUs - NEWS_US &&
      !losesMessages(world) &&
      isSettled(world, cluster, sinceUs, 'writes') &&
      world.machines.every((one) => one.cluster !== cluster || isInService(world, one))
    );
  }
}

/** Judges a limit when a write is refused, because a later write may overwrite the concurrent versions. */
function mayBeReached(world: World, { pod, person }: PodRequest, limit: unknown): boolean {
  const hosts = podHostsOf(world, world.podOwners.clusterOf(person));
  if (limit === VERSION_LIMIT) return hosts.some((host) => !hasFewRecords(host, pod));
  if (POD_LIMITS.includes(limit)) return mayExceedPodLimit(world, pod, hosts);
  return parameterRangesOf(world)[0].maxPodRequests <= FEW_REQUESTS;
}
