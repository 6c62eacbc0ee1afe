import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Membership } from '../../../core/membership/membership-state.ts';
import { ACK, ASK, CROSS, GOSSIP, LEAVE, LEFT, WORKING } from '../../../core/schema/kinds.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { LEFT as HAS_LEFT, searchersOf, updatesOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** What comes first of leaving, as the core numbers it: it finishes what it has begun, and nobody else knows yet. */
const DRAINING = 0;

/** R5.1-3. */
export class LeavingDone extends Invariant {
  readonly name = 'leaving-done';
  readonly tier = 'internal';
  readonly promise =
    'a node that is told to leave takes nothing new on, says that it leaves in at least retransmitMult messages, and goes when it has answered all that it had taken on and has handed its pods over, or when the time for that is up';
  readonly watches = {
    handled: [LEAVE, ASK, CROSS],
    sent: [GOSSIP, ACK, WORKING, LEFT],
    ticks: true,
  } as const;
  /** By node that is on its way out: since when, and in which life. */
  private readonly leaving = new Map<number, { readonly life: number; readonly atUs: number }>();

  /** By member that has yet to say often enough that it leaves: since when, how often it has, and what it knows of the others. */
  private readonly unsaid = new Map<
    number,
    { readonly life: number; readonly atUs: number; said: number; readonly membership: Membership }
  >();
  /** The event in which a node that leaves is brought a request that it does not hold. */
  private newEvent = -1;

  override onHandled(world: World, { kind, to, origin, originBoot, n }: Envelope): void {
    const { index, lives: life, node, wire } = world.machines[to];
    if (kind !== LEAVE) {
      if ((node.affiliation?.leaving ?? null) === null || wire !== null) return;
      if (!searchersOf(node).some(({ searches }) => searches.holds(origin, originBoot, n)))
        this.newEvent = world.events;
      return;
    }
    if (node.membership?.isLeaving === false)
      this.unsaid.set(index, { life, atUs: world.nowUs, said: 0, membership: node.membership });
    // Whoever has been recalled by then has nothing left to finish.
    const isMember = node.membership !== null || node.config.detector === 'heartbeat';
    if (isMember && (node.affiliation?.leaving ?? null) === null)
      this.leaving.set(index, { life, atUs: world.nowUs });
  }

  override onSent(world: World, { kind, from, body }: Envelope): void {
    const machine = world.machines[from];
    if (kind === WORKING) {
      if (this.newEvent === world.events && machine.adversary === null)
        this.violate(world, `${machine.spec.name} is leaving, and takes a new request on`);
      return;
    }
    const unsaid = this.unsaid.size === 0 ? undefined : this.unsaid.get(from);
    if (unsaid === undefined) return;
    const { table } = unsaid.membership;
    const { leaveUs, retransmitMult } = machine.node.config.parameters;
    if (kind !== LEFT) {
      if (!updatesOf(kind, body).some(({ peer, state }) => peer === from && state === HAS_LEFT)) return;
      // A single message may be lost, so it owes several, unless it believes that no member is left to tell.
      if (++unsaid.said >= retransmitMult || table.liveCount === 0) this.unsaid.delete(from);
      return;
    }
    this.unsaid.delete(from);
    this.checked++;
    // Others would suspect it, and wait for it meanwhile. One whose own admission has run out has nobody to tell.
    const isAdmitted = world.stepper.clockOf(machine).wallUs < table.untilWallUsAt(0);
    // One that was frozen may find that the time to say it is up.
    const hasTime = world.nowUs - unsaid.atUs < leaveUs / 2;
    const isSame = unsaid.life === machine.lives && !world.settlements.wasRemoved(machine, world.nowUs);
    if (isAdmitted && hasTime && machine.adversary === null && isSame && table.liveCount > 1)
      this.violate(
        world,
        `${machine.spec.name} is gone after ${unsaid.said} of the ${retransmitMult} messages that are to say so`,
      );
  }

  override onTick(world: World): void {
    for (const [index, { life, atUs }] of this.leaving) {
      const machine = world.machines[index];
      const stage = machine.node.affiliation?.leaving?.stage ?? null;
      if (machine.lives === life && machine.isUp && (stage === null || stage === DRAINING)) continue;
      this.leaving.delete(index);
      if (machine.lives !== life || !machine.isUp) continue;
      this.checked++;
      this.judge(world, machine, world.nowUs - atUs);
    }
  }

  private judge(world: World, { node, spec }: Machine, tookUs: number): void {
    const { drainUs, podMoveUs } = node.config.parameters;
    const isWithin = (us: number): boolean => tookUs < us - 2 - (us * MAX_DRIFT_PPM) / 1_000_000;
    if (isWithin(drainUs) && countWaiting(node) > 0)
      this.violate(world, `${spec.name} leaves, and ${countWaiting(node)} wait for what it has taken on`);
    const left = [...(node.pods?.entries.values() ?? [])].filter(({ copy }) => copy !== null).length;
    if (isWithin(Math.max(drainUs, podMoveUs)) && left > 0)
      this.violate(world, `${spec.name} leaves with ${left} pods that it was to hand over first`);
  }
}

function countWaiting(node: Node): number {
  const searches = searchersOf(node).reduce((sum, searcher) => sum + searcher.searches.size, 0);
  return searches + (node.compute?.jobs.length ?? 0);
}
