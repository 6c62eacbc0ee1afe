import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { RequestEntry, RequestTable } from '../../../core/kernel/request-table.ts';
import type { Now } from '../../../core/kernel/time.ts';
import { CROSS, FIND, RUN } from '../../../core/schema/kinds.ts';
import type { Node } from '../../../core/node/node-state.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { isHonest, LATE_US, ownPeerOf, READY, searchersOf } from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';
import { NEVER_US } from '../support/constants.ts';

/** Checks that a node's single alarm covers all its timers, because a timer that the alarm misses never fires. */
export class TimersCheck extends InternalCheck {
  readonly name = 'timers-scheduled';
  readonly holds = onceSettled();
  readonly promise =
    'a node has a timer for all pending work, wakes at the earliest one, and does the work then';
  readonly watches = { sent: [FIND, RUN, CROSS], ticks: true } as const;
  private readonly now: Now = { monoUs: 0, wallUs: 0 };

  /** Checks that a timeout is set for every call. */
  override onSent(world: World, { from, origin, originBoot, n }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || !isHonest(machine)) return;
    const peer = ownPeerOf(world, machine, origin);
    for (const searcher of searchersOf(machine.node)) {
      if (!searcher.searches.holds(peer, originBoot, n)) continue;
      this.checked++;
      if (hidesDue(searcher.searches, dueOf))
        this.violate(world, `${machine.spec.name} makes a call without setting a timeout for it`);
    }
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      readClock(machine.clock, world.nowUs, this.now);
      const overslept = isHonest(machine) ? findMissedByAlarm(machine.node, this.now) : null;
      if (overslept !== null) this.violate(world, `${machine.spec.name} would not wake in time ${overslept}`);
      if (healthyForUs(world, machine) <= LATE_US) continue;
      this.checked++;
      const byUs = this.now.monoUs - LATE_US;
      const { node } = machine;
      const isStarting = node.phase !== READY;
      const late = !isStarting
        ? (findDue(node, byUs) ?? findUnwritten(node, byUs))
        : node.retryAtUs < byUs
          ? 'to retry reading its disk'
          : null;
      if (late !== null) this.violate(world, `${machine.spec.name} is late ${late}`);
      const untimed = isStarting || machine.adversary !== null ? null : findUntimed(node);
      if (untimed !== null) this.violate(world, `${machine.spec.name} has no timer ${untimed}`);
    }
  }
}

/** Returns when a search must continue if no reply arrives. */
function dueOf({ asked, silentAtUs, deadlineUs }: Search): number {
  return asked < 0 ? deadlineUs : Math.min(silentAtUs, deadlineUs);
}

/** Returns true if an entry is due before the table's earliest deadline. */
function hidesDue<E extends RequestEntry>(table: RequestTable<E>, dueOfEntry: (entry: E) => number): boolean {
  const { nextUs } = table.deadlines;
  return table.size > 0 && table.entries().some((entry) => dueOfEntry(entry) < nextUs);
}

/** Describes work that is due before the node's alarm, or returns null. */
function findMissedByAlarm(node: Node, now: Now): string | null {
  const { pods, podClient, models, features, wakeAtUs } = node;
  const due = findDue(node, wakeAtUs);
  if (due !== null) return due;
  if (searchersOf(node).some(({ searches }) => hidesDue(searches, dueOf)))
    return 'to continue one of its requests';
  // A node that is behind with its work may reschedule overdue work for the current time.
  const endOf = ({ dueUs }: { readonly dueUs: number }): number => Math.max(dueUs, now.monoUs);
  if (
    (podClient !== null && hidesDue(podClient.pending, endOf)) ||
    (pods !== null && hidesDue(pods.works, endOf))
  )
    return 'to time out a pod request';
  if (pods !== null && Math.min(pods.nextRenewUs, pods.nextRepairUs) < wakeAtUs)
    return 'to renew leases and repair pods';
  if (models !== null && Math.min(models.nextRoundUs, models.nextLookUs) < wakeAtUs)
    return 'to synchronise its model catalog';
  if (models?.pull?.wanted.some(({ dueUs }) => dueUs < wakeAtUs) === true)
    return 'to time out a chunk request';
  if ((features.writeAgainUs ?? NEVER_US) < wakeAtUs) return 'to retry a disk write';
  const ledger = features.ledger;
  if (ledger !== null && Math.min(ledger.nextPassUs, ledger.nextRoundUs) < wakeAtUs)
    return 'to gossip its ledger';
  const usage = features.usage;
  return usage !== null && Math.min(usage.nextBringUs, usage.nextRoundUs) < wakeAtUs
    ? 'to replicate usage records'
    : null;
}

/** Describes work that is due before `byUs`, or returns null. */
function findDue(node: Node, byUs: number): string | null {
  const { presence, membership, index, compute, bridge, affiliation, config } = node;
  if (presence.nextBeatUs < byUs) return 'with its heartbeat';
  if (membership !== null) {
    const { nextProbeUs, nextGossipUs, nextSyncUs, suspicions, departed, relays } = membership;
    if (nextProbeUs < byUs) return 'to probe a member';
    if (nextGossipUs < byUs) return 'to gossip member updates';
    if (nextSyncUs < byUs) return 'to compare member tables';
    if (suspicions.some(({ dueUs }) => dueUs < byUs)) return 'to declare a suspect dead';
    if (departed.length > 0 && departed[0].atUs + config.parameters.forgetUs < byUs)
      return 'to forget a member';
    if (relays.some(({ untilUs }) => untilUs < byUs)) return 'to end an indirect probe';
  }
  for (const searcher of searchersOf(node)) {
    if (searcher.searches.deadlines.nextUs < byUs) return 'to continue a request';
    if (searcher.nextWorkingUs < byUs) return 'to send keep-alives for requests';
  }
  if (compute !== null && compute.nextWorkingUs < byUs) return 'to send keep-alives for jobs';
  if ((compute?.nextCheckUs ?? NEVER_US) < byUs) return 'to recheck the consent of running jobs';
  if (index !== null) {
    if (index.nextSweepUs < byUs) return 'to remove timed-out nodes';
    if (index.nextExchangeUs < byUs) return 'to compare directories';
    if (index.nextPassUs < byUs) return 'to forward directory updates';
  }
  if (bridge !== null) {
    if (bridge.sessions.nextBeatUs < byUs) return 'with the heartbeat of its sessions';
    if (bridge.nextOffersUs < byUs) return 'to ask what its cluster offers';
    if (Math.min(bridge.directory.nextNewsUs, bridge.directory.nextRoundUs) < byUs)
      return 'to gossip cluster records';
  }
  if (affiliation === null) return null;
  const { joining, leaving, candidacies, storeAtUs } = affiliation;
  if (joining !== null && joining.dueUs < byUs) return 'to continue joining';
  if (leaving !== null && leaving.untilUs < byUs) return 'to continue leaving';
  if (storeAtUs < byUs) return 'to store its membership status';
  return candidacies.some(({ untilUs }) => untilUs < byUs) ? 'to end an application' : null;
}

/** Describes a disk write that should have started before `byUs`, or returns null. */
function findUnwritten({ agents }: Node, byUs: number): string | null {
  for (const { isChanged, storing, sinceUs } of agents?.agents.entries() ?? [])
    if (isChanged && storing === 0 && sinceUs < byUs) return 'to store an agent’s checkpoint';
  return null;
}

/** Describes pending work that has no timer, or returns null. */
function findUntimed(node: Node): string | null {
  const { self, membership, index, compute, bridge, features } = node;
  if (membership !== null && membership.table.liveCount > 1) {
    if (membership.nextProbeUs === NEVER_US) return 'to probe members';
    if (membership.nextSyncUs === NEVER_US) return 'to compare member tables';
    if (membership.queue.size > 0 && membership.nextGossipUs === NEVER_US) return 'to gossip member updates';
    const hasOther = membership.indexNodes.some((peer) => peer !== self);
    if (index !== null && hasOther && index.nextExchangeUs === NEVER_US) return 'to compare directories';
  }
  for (const searcher of searchersOf(node))
    if (searcher.searches.size > 0 && searcher.nextWorkingUs === NEVER_US)
      return 'to send keep-alives for requests';
  if (compute !== null && compute.jobs.length > 0 && compute.nextWorkingUs === NEVER_US)
    return 'to send keep-alives for jobs';
  if (bridge !== null && bridge.sessions.sessions.length > 0 && bridge.sessions.nextBeatUs === NEVER_US)
    return 'for the heartbeat of its sessions';
  const ledger = features.ledger;
  if (ledger !== null && ledger.documents.size > 0 && ledger.nextRoundUs === NEVER_US)
    return 'to compare ledgers';
  const usage = features.usage;
  if (usage === null) return null;
  if (usage.fresh.size + usage.resends.size > 0 && usage.nextBringUs === NEVER_US)
    return 'to replicate usage records';
  return usage.uses > 0 && usage.nextRoundUs === NEVER_US ? 'to compare usage records' : null;
}
