import { POD_FOUND, POD_READ } from '../../../../core/schema/kinds.ts';
import { expectBody } from '../../../../core/kernel/payload.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { hadAdversary, hasLostData } from '../../fault-model/history.ts';
import { withinModel, NEWS_US } from '../../fault-model/limits.ts';
import { Guarantee, OK, type Handled } from '../../support/invariant.ts';
import { CLOCKS_APART_US } from '../../support/node-conditions.ts';
import { versionsIn } from '../support/envelopes.ts';
import { nameOf, homeOf } from '../../support/pod-policies.ts';
import { mayBeRemoved } from '../support/removed-hosts.ts';
import { podHostsOf } from '../../support/stored-data.ts';
import { hadPodImpediment } from '../../fault-model/impediments.ts';

/** Each read is compared with this many of the latest acknowledged writes. */
const WRITES = 8;

/** Checks reads against the owner's own history: which writes were acknowledged, and which each write replaced (R6.1-8). */
export class FreshReadsCheck extends Guarantee {
  readonly name = 'reads-fresh';
  readonly holds = withinModel('pods');
  override readonly subject = 'pods';
  readonly promise =
    'a read that is not marked as possibly stale returns every write that was acknowledged before it began, or a version that replaces it';
  readonly watches = { handled: [POD_FOUND] } as const;

  override onHandled(world: World, envelope: Handled<FreshReadsCheck>): void {
    const read = envelope.to < world.machines.length ? null : world.podOwners.requestOf(envelope);
    const found = envelope.body;
    if (read === null || found.mayBeStale === true || world.podOwners.isChunkCall(envelope)) return;
    // A consent may exclude the latest versions.
    const coveredUs = expectBody(read, POD_READ).permission?.proposal.terms.writtenByWallUs ?? Infinity;
    if (coveredUs < WALL_EPOCH_US + world.nowUs + CLOCKS_APART_US) return;
    const due = read.pod.requests
      .filter(({ act, code, endedUs }) => act === 'write' && code === OK && endedUs < read.askedUs)
      .slice(-WRITES);
    if (due.length === 0) return;
    this.checked++;
    const known = new Set(versionsIn(found).flatMap((version) => world.podOwners.writeOf(version) ?? []));
    for (const { parents, index } of known)
      if (index > due[0].index) for (const one of parents) known.add(one);
    const missed = due.findLast(
      (write) =>
        !known.has(write) && !mayBeLost(world, write) && !(write.isFragile && mayBeCutOff(world, read)),
    );
    if (missed !== undefined)
      this.violateFor(
        { by: homeOf(world, read.pod), atUs: missed.askedUs },
        world,
        `${nameOf(read.pod)}: a read through ${world.machines[envelope.from].spec.name} lacks the acknowledged write ${missed.content!.hash} and is not marked`,
      );
  }
}

/** The one host with a fragile write may be unreachable during a fault, or still regarded as dead soon after. */
function mayBeCutOff(world: World, { pod, askedUs }: PodRequest): boolean {
  return hadPodImpediment(world, world.podOwners.clusterOf(pod.owner), askedUs - NEWS_US);
}

/** Returns true if a host may have lost or hidden the write, so that fewer hosts know it than acknowledged it. */
function mayBeLost(world: World, { pod, askedUs }: PodRequest): boolean {
  const hosts = podHostsOf(world, world.podOwners.clusterOf(pod.owner));
  return (
    hadAdversary(world, (machine) => hosts.includes(machine)) ||
    hosts.some((host) => hasLostData(host, askedUs) || mayBeRemoved(world, host))
  );
}
