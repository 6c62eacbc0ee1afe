import type { Ledger } from '../../../core/economy/ledger/state.ts';
import type { Usage } from '../../../core/economy/usage/state.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { RequestEntry, RequestTable } from '../../../core/kernel/request-table.ts';
import type { Now } from '../../../core/kernel/time.ts';
import { CROSS, FIND, RUN } from '../../../core/schema/kinds.ts';
import type { Node } from '../../../core/node/node-state.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import { easeUs, isHonest, LATE_US, ownPeerOf, READY, searchersOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** A time that never comes, as the core writes it. */
const NEVER_US = Number.MAX_SAFE_INTEGER;
/** All deadlines of a node reduce to one alarm: what that forgets is never done. */
export class AlarmsKept extends Invariant {
  readonly name = 'alarms-kept';
  readonly tier = 'internal';
  readonly promise =
    'a node has a time for whatever it has to do, wakes by the first of all, and does it then';
  readonly watches = { sent: [FIND, RUN, CROSS], ticks: true } as const;
  private readonly now: Now = { monoUs: 0, wallUs: 0 };

  /** Whoever asks somebody is to notice when that one says nothing. */
  override onSent(world: World, { from, origin, originBoot, n }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || !isHonest(machine)) return;
    const peer = ownPeerOf(world, machine, origin);
    for (const searcher of searchersOf(machine.node)) {
      if (!searcher.searches.holds(peer, originBoot, n)) continue;
      this.checked++;
      if (hidesDue(searcher.searches, dueOf))
        this.violate(
          world,
          `${machine.spec.name} asks somebody, and would not notice in time that somebody is silent`,
        );
    }
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      readClock(machine.clock, world.nowUs, this.now);
      const overslept = isHonest(machine) ? findOverslept(machine.node, this.now) : null;
      if (overslept !== null) this.violate(world, `${machine.spec.name} would not wake in time ${overslept}`);
      if (easeUs(world, machine) <= LATE_US) continue;
      this.checked++;
      const byUs = this.now.monoUs - LATE_US;
      const { node } = machine;
      const isStarting = node.phase !== READY;
      const late = !isStarting
        ? (findDue(node, byUs) ?? findUnwritten(node, byUs))
        : node.retryAtUs < byUs
          ? 'to ask its disk again'
          : null;
      if (late !== null) this.violate(world, `${machine.spec.name} is late ${late}`);
      const untimed = isStarting || machine.adversary !== null ? null : findUntimed(node);
      if (untimed !== null) this.violate(world, `${machine.spec.name} has no time ${untimed}`);
    }
  }
}

/** When a request is to go on if nobody says anything. */
function dueOf({ asked, silentAtUs, deadlineUs }: Search): number {
  return asked < 0 ? deadlineUs : Math.min(silentAtUs, deadlineUs);
}

/** Whether something in a table is due before what that takes for the first. */
function hidesDue<E extends RequestEntry>(table: RequestTable<E>, dueOfEntry: (entry: E) => number): boolean {
  const { nextUs } = table.deadlines;
  return table.size > 0 && table.entries().some((entry) => dueOfEntry(entry) < nextUs);
}

/** What is due before the time that a node has set itself, or null. */
function findOverslept(node: Node, now: Now): string | null {
  const { pods, podClient, models, features, wakeAtUs } = node;
  const due = findDue(node, wakeAtUs);
  if (due !== null) return due;
  if (searchersOf(node).some(({ searches }) => hidesDue(searches, dueOf)))
    return 'to go on with one of its requests';
  // A node that is behind with its work may set what is overdue to the present.
  const endOf = ({ dueUs }: { readonly dueUs: number }): number => Math.max(dueUs, now.monoUs);
  if (
    (podClient !== null && hidesDue(podClient.pending, endOf)) ||
    (pods !== null && hidesDue(pods.works, endOf))
  )
    return 'to end what somebody waits for of a pod';
  if (pods !== null && Math.min(pods.nextRenewUs, pods.nextRepairUs) < wakeAtUs)
    return 'to look after its pods';
  if (models !== null && Math.min(models.nextRoundUs, models.nextLookUs) < wakeAtUs)
    return 'to compare what it knows of models';
  if (models?.pull?.wanted.some(({ dueUs }) => dueUs < wakeAtUs) === true) return 'to miss a part of a model';
  if ((features.writeAgainUs ?? NEVER_US) < wakeAtUs) return 'to ask its disk again';
  const ledger = features['ledger'] as Ledger | null;
  if (ledger !== null && Math.min(ledger.nextPassUs, ledger.nextRoundUs) < wakeAtUs)
    return 'to tell what operators have signed';
  const usage = features['usage'] as Usage | null;
  return usage !== null && Math.min(usage.nextBringUs, usage.nextRoundUs) < wakeAtUs
    ? 'to tell others what was used'
    : null;
}

/** What is due by then, or null. */
function findDue(node: Node, byUs: number): string | null {
  const { presence, membership, index, compute, bridge, affiliation, config } = node;
  if (presence.nextBeatUs < byUs) return 'with its heartbeat';
  if (membership !== null) {
    const { nextProbeUs, nextGossipUs, nextSyncUs, suspicions, departed, relays } = membership;
    if (nextProbeUs < byUs) return 'to probe a member';
    if (nextGossipUs < byUs) return 'to tell news of members';
    if (nextSyncUs < byUs) return 'to compare tables of members';
    if (suspicions.some(({ dueUs }) => dueUs < byUs)) return 'to give up a suspect';
    if (departed.length > 0 && departed[0].atUs + config.parameters.forgetUs < byUs)
      return 'to forget a member';
    if (relays.some(({ untilUs }) => untilUs < byUs)) return 'to end a probe for another';
  }
  for (const searcher of searchersOf(node)) {
    if (searcher.searches.deadlines.nextUs < byUs) return 'to go on with a request';
    if (searcher.nextWorkingUs < byUs) return 'to say that it holds requests';
  }
  if (compute !== null && compute.nextWorkingUs < byUs) return 'to say that it is at work';
  if (index !== null) {
    if (index.nextSweepUs < byUs) return 'to look for silent nodes';
    if (index.nextExchangeUs < byUs) return 'to compare directories';
    if (index.nextPassUs < byUs) return 'to pass on what is new in its directory';
  }
  if (bridge !== null) {
    if (bridge.sessions.nextBeatUs < byUs) return 'with the heartbeat of its sessions';
    if (bridge.nextOffersUs < byUs) return 'to ask what its cluster offers';
    if (Math.min(bridge.directory.nextNewsUs, bridge.directory.nextRoundUs) < byUs)
      return 'with news of clusters';
  }
  if (affiliation === null) return null;
  const { joining, leaving, candidacies, storeAtUs } = affiliation;
  if (joining !== null && joining.dueUs < byUs) return 'to go on joining';
  if (leaving !== null && leaving.untilUs < byUs) return 'to go on leaving';
  if (storeAtUs < byUs) return 'to write down that it is a member';
  return candidacies.some(({ untilUs }) => untilUs < byUs) ? 'to end an application' : null;
}

/** What a node should have had its disk keep by then, or null. */
function findUnwritten({ agents }: Node, byUs: number): string | null {
  for (const { isChanged, storing, sinceUs } of agents?.agents.entries() ?? [])
    if (isChanged && storing === 0 && sinceUs < byUs) return 'to write down how an agent does';
  return null;
}

/** What a node has to do, and would never do, or null. */
function findUntimed(node: Node): string | null {
  const { self, membership, index, compute, bridge, features } = node;
  if (membership !== null && membership.table.liveCount > 1) {
    if (membership.nextProbeUs === NEVER_US) return 'to probe members';
    if (membership.nextSyncUs === NEVER_US) return 'to compare tables of members';
    if (membership.queue.size > 0 && membership.nextGossipUs === NEVER_US) return 'to tell news of members';
    const hasOther = membership.indexNodes.some((peer) => peer !== self);
    if (index !== null && hasOther && index.nextExchangeUs === NEVER_US) return 'to compare directories';
  }
  for (const searcher of searchersOf(node))
    if (searcher.searches.size > 0 && searcher.nextWorkingUs === NEVER_US)
      return 'to say that it holds requests';
  if (compute !== null && compute.jobs.length > 0 && compute.nextWorkingUs === NEVER_US)
    return 'to say that it is at work';
  if (bridge !== null && bridge.sessions.sessions.length > 0 && bridge.sessions.nextBeatUs === NEVER_US)
    return 'for the heartbeat of its sessions';
  const ledger = features['ledger'] as Ledger | null;
  if (ledger !== null && ledger.documents.size > 0 && ledger.nextRoundUs === NEVER_US)
    return 'to compare what operators have signed';
  const usage = features['usage'] as Usage | null;
  if (usage === null) return null;
  if (usage.fresh.size > 0 && usage.nextBringUs === NEVER_US) return 'to bring others what was used';
  return usage.uses > 0 && usage.nextRoundUs === NEVER_US ? 'to compare what was used' : null;
}
