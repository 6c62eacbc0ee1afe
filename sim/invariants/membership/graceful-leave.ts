import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Membership } from '../../../core/membership/membership-state.ts';
import { DRAIN, RUN, ACK, ASK, CROSS, GOSSIP, LEAVE, LEFT, WORKING } from '../../../core/schema/kinds.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { READY, isDraining, LEFT as HAS_LEFT, searchersOf, updatesOf } from '../support/node-conditions.ts';
import { InternalCheck, type Sent } from '../support/invariant.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** The first stage of leaving, as numbered in the core: the node finishes its work before it tells other members. */
const DRAINING = 0;

/** Checks that a leaving node drains its work and announces its departure (R5.1-3). */
export class GracefulLeaveCheck extends InternalCheck {
  readonly name = 'graceful-leave';
  readonly holds = ALWAYS;
  readonly promise =
    'a leaving node accepts no new work, announces its departure in at least retransmitMult messages, and goes once it has drained its requests and pods or timed out';
  readonly watches = {
    handled: [LEAVE, DRAIN, ASK, CROSS, RUN],
    sent: [GOSSIP, ACK, WORKING, LEFT],
    ticks: true,
  } as const;
  /** When, and in which boot, each leaving node was told to leave. */
  private readonly leaving = new Map<number, { readonly startCount: number; readonly atUs: number }>();

  /** Leaving members that have not yet sent enough goodbye messages. */
  private readonly unannounced = new Map<
    number,
    { readonly startCount: number; readonly atUs: number; announced: number; readonly membership: Membership }
  >();
  /** The event in which a leaving node receives a new request. */
  private newEvent = -1;
  /** The boot in which each node's owner told it to drain. */
  private readonly drained = new Map<number, number>();

  override onHandled(world: World, { kind, from, to, origin, originBoot, n }: Envelope): void {
    const { index, startCount, node, wire } = world.machines[to];
    if (kind === DRAIN) {
      if (node.phase === READY && node.config.orderedBy.includes(from)) this.drained.set(index, startCount);
      return;
    }
    if (kind !== LEAVE) {
      if (!(isDraining(node) || this.drained.get(index) === startCount) || wire !== null) return;
      const isOpen =
        kind === RUN
          ? node.compute?.jobs.some((job) => job.origin === origin && job.n === n)
          : searchersOf(node).some(({ searches }) => searches.holds(origin, originBoot, n));
      if (isOpen === false) this.newEvent = world.events;
      return;
    }
    if (node.membership?.isLeaving === false)
      this.unannounced.set(index, {
        startCount,
        atUs: world.nowUs,
        announced: 0,
        membership: node.membership,
      });
    // A node that is no longer a member has nothing to drain.
    const isMember = node.membership !== null || node.config.detector === 'heartbeat';
    if (isMember && (node.affiliation?.leaving ?? null) === null)
      this.leaving.set(index, { startCount, atUs: world.nowUs });
  }

  override onSent(world: World, envelope: Sent<GracefulLeaveCheck>): void {
    const { kind, from } = envelope;
    const machine = world.machines[from];
    if (kind === WORKING) {
      if (this.newEvent === world.events && machine.adversary === null)
        this.violate(world, `${machine.spec.name} accepts a new request while leaving`);
      return;
    }
    const unannounced = this.unannounced.size === 0 ? undefined : this.unannounced.get(from);
    if (unannounced === undefined) return;
    const { table } = unannounced.membership;
    const { leaveUs, retransmitMult } = machine.node.config.parameters;
    if (kind !== LEFT) {
      if (!updatesOf(envelope).some(({ peer, state }) => peer === from && state === HAS_LEFT)) return;
      // One message may be lost, so the node must send several, unless it knows no other live member.
      if (++unannounced.announced >= retransmitMult || table.liveCount === 0) this.unannounced.delete(from);
      return;
    }
    this.unannounced.delete(from);
    this.checked++;
    // Without a goodbye message, members would suspect the node. Only a node whose admission has expired cannot send
    // one.
    const isAdmitted = world.stepper.clockOf(machine).wallUs < table.untilWallUsAt(0);
    // A node that was frozen may have run out of time for its goodbyes.
    const hasTime = countedSinceUs(world, machine, unannounced.atUs) < leaveUs / 2;
    const isSame =
      unannounced.startCount === machine.startCount && !world.settlements.wasRemoved(machine, world.nowUs);
    if (isAdmitted && hasTime && machine.adversary === null && isSame && table.liveCount > 1)
      this.violate(
        world,
        `${machine.spec.name} left after only ${unannounced.announced} of ${retransmitMult} goodbye messages`,
      );
  }

  override onTick(world: World): void {
    for (const [index, { startCount, atUs }] of this.leaving) {
      const machine = world.machines[index];
      const stage = machine.node.affiliation?.leaving?.stage ?? null;
      if (machine.startCount === startCount && machine.isUp && (stage === null || stage === DRAINING))
        continue;
      this.leaving.delete(index);
      if (machine.startCount !== startCount || !machine.isUp) continue;
      this.checked++;
      this.check(world, machine, countedSinceUs(world, machine, atUs));
    }
  }

  private check(world: World, { node, spec }: Machine, tookUs: number): void {
    const { drainUs, podMoveUs } = node.config.parameters;
    const isWithin = (us: number): boolean => tookUs < us - 2 - (us * MAX_DRIFT_PPM) / 1_000_000;
    if (isWithin(drainUs) && countWaiting(node) > 0)
      this.violate(world, `${spec.name} leaves with ${countWaiting(node)} unfinished requests`);
    const left = [...(node.pods?.entries.values() ?? [])].filter(({ copy }) => copy !== null).length;
    if (isWithin(Math.max(drainUs, podMoveUs)) && left > 0)
      this.violate(world, `${spec.name} leaves without handing over ${left} pods`);
  }
}

function countWaiting(node: Node): number {
  const searches = searchersOf(node).reduce((sum, searcher) => sum + searcher.searches.size, 0);
  return searches + (node.compute?.jobs.length ?? 0);
}
