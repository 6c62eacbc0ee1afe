import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Target } from '../../../core/requests/breaker.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf, searchersOf } from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';
import { NO_ACCOUNT } from '../economy/support/accounts.ts';
import { isEligible, isGone } from './rejection-cause.ts';
import { NO_CAPABLE_NODE } from '../support/constants.ts';

/**
 * NOT_READY and INTERNAL count as failures of a node. Errors about capacity or permission do not. NO_CAPABLE_NODE
 * counts too, unless it comes from another cluster.
 */
const BROKEN: readonly number[] = [10, 12];
/** Routing stages. */
const [LOCAL, FEDERATION] = [0, 2];

/** Checks when circuit breakers eject a node, and for how long (R5.3-3). */
export class BreakerTransitionsCheck extends InternalCheck {
  readonly name = 'breakers-true';
  readonly promise =
    'a circuit breaker ejects exactly the nodes with enough consecutive failures, for the correct backoff time, and resets on an answer';
  readonly watches = {
    handled: [kinds.ANSWER],
    sent: [kinds.ANSWER, kinds.RUN, kinds.CROSS],
    notes: [kinds.NOTE_EJECTED, kinds.NOTE_REJECTED],
    ticks: true,
  } as const;
  /** The end of each target's last ejection. */
  private readonly outUntilUs = new WeakMap<Target, number>();
  /** The target whose answer a node received in this event. */
  private answered: { readonly event: number; readonly node: number; readonly target: Target } | null = null;

  override onHandled(world: World, { from, to, origin, originBoot, n, attempt }: Envelope): void {
    const machine = world.machines[to];
    if (machine === undefined || machine.wire !== null) return;
    for (const { searches, targets } of searchersOf(machine.node)) {
      const search = searches.get(origin, originBoot, n);
      const target = targets.get(from);
      if (target !== undefined && search?.asked === from && search.attempt === attempt && !search.isFinding) {
        this.answered = { event: world.events, node: to, target };
        return;
      }
    }
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.wire !== null) return;
    if (kind !== kinds.ANSWER) {
      this.checkChoice(world, machine, envelope);
      return;
    }
    const { answered } = this;
    if (answered?.event !== world.events || answered.node !== from) return;
    this.answered = null;
    this.checked++;
    const { failures, ejections, ejectedUntilUs, isOnTrial } = answered.target;
    if (failures + ejections + ejectedUntilUs > 0 || isOnTrial)
      this.violate(world, `${machine.spec.name} does not reset the breaker of a node that has just answered`);
  }

  override onNoted(world: World, { from, body }: Envelope): void {
    const machine = world.machines[from];
    const { note, chosen, code, stage } = body as kinds.Noted;
    if (machine.wire !== null) return;
    const searchers = searchersOf(machine.node);
    const known = searchers.flatMap(({ targets }) => targets.get(chosen) ?? []);
    // A full table does not track new targets.
    const { maxTargets } = machine.node.config.parameters;
    if (known.length === 0 || searchers.some(({ targets }) => targets.size >= maxTargets)) return;
    this.checked++;
    const { spec } = world.machines[chosen];
    // A rejection counts according to its code. A timeout (code 0) is always a failure.
    if (note === kinds.NOTE_REJECTED && code !== 0) {
      const isBroken = BROKEN.includes(code) || (code === NO_CAPABLE_NODE && stage !== FEDERATION);
      const isHeld = ({ failures, ejections }: Target): boolean => failures + ejections > 0;
      const isWrong = known.every((target) => isHeld(target) !== isBroken);
      const holds = isBroken ? 'does not count a failure' : 'wrongly counts a failure';
      if (isWrong) this.violate(world, `${machine.spec.name} ${holds} for ${spec.name} after error ${code}`);
      return;
    }
    if (note === kinds.NOTE_REJECTED) {
      if (known.every(({ failures }) => failures === 0))
        this.violate(world, `${machine.spec.name} does not count the timeout of ${spec.name} as a failure`);
      return;
    }
    const monoUs = monoOf(world, machine);
    const due = known.find((target) => isJustOut(machine, target, monoUs));
    if (due === undefined) {
      this.violate(world, `${machine.spec.name} does not eject ${spec.name} for the correct time`);
      return;
    }
    // Requests sent before an ejection may fail during it, and must not extend it.
    if (due.ejections > 1 && monoUs < (this.outUntilUs.get(due) ?? 0))
      this.violate(world, `${machine.spec.name} ejects ${spec.name} again during an ejection`);
    this.outUntilUs.set(due, due.ejectedUntilUs);
  }

  override onTick(world: World): void {
    const [least, most] = parameterRangesOf(world);
    for (const machine of world.machines) {
      if (!machine.isUp || machine.wire !== null) continue;
      for (const { targets } of searchersOf(machine.node))
        for (const [peer, { failures, ejections }] of targets) {
          if (failures === 0 && ejections === 0) continue;
          this.checked++;
          const isTrue =
            ejections === 0
              ? failures < most.breakerFailures
              : failures >= least.breakerFailures + ejections - 1;
          if (!isTrue)
            this.violate(
              world,
              `${machine.spec.name} has ejected ${world.machines[peer].spec.name} ${ejections} times after ${failures} consecutive failures`,
            );
        }
    }
  }

  /** Checks that a node tracks each target, unless its table is full of recently used ones. */
  private checkRoom(
    world: World,
    { spec, node }: Machine,
    targets: Searcher['targets'],
    monoUs: number,
  ): void {
    const { maxTargets, targetForgetUs } = node.config.parameters;
    this.checked++;
    const isOld = ({ lastAskedUs }: Target): boolean => monoUs - lastAskedUs >= targetForgetUs;
    if (targets.size < maxTargets || [...targets.values()].some(isOld))
      this.violate(world, `${spec.name} does not track a target although its table has room`);
  }

  /** Checks that an ejected node is chosen only if there is no other candidate, or too many candidates are ejected. */
  private checkChoice(world: World, machine: Machine, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null || machine.adversary !== null) return;
    const { origin, originBoot, n, to } = envelope;
    const monoUs = monoOf(world, machine);
    for (const { searches, targets } of searchersOf(machine.node)) {
      const search = searches.get(origin, originBoot, n);
      const target = targets.get(to);
      if (search?.asked === to && target === undefined) this.checkRoom(world, machine, targets, monoUs);
      if (search?.asked !== to || search.candidates === null || target === undefined) continue;
      // The local stage has a single candidate, even for a request that has come back from another cluster.
      if (search.stage === LOCAL) return;
      // The target may have been chosen earlier in the step that ejected it.
      if (target.isOnTrial || target.ejectedUntilUs <= monoUs || isJustOut(machine, target, monoUs)) return;
      const earlier = search.tried.slice(0, -1);
      // A high-priority request may displace queued requests (R2-5).
      const mayDisplace = (search.priority ?? NO_ACCOUNT) < NO_ACCOUNT;
      // A retry excludes nodes that are known to be gone by then.
      const isThere = (peer: number): boolean => earlier.length === 0 || !isGone(world, machine, peer);
      const pool = search.candidates.filter(
        (one: kinds.Candidate) =>
          !earlier.includes(one.peer) &&
          isThere(one.peer) &&
          isEligible(world, machine, request, one, mayDisplace),
      );
      if (!pool.some(({ peer }) => peer === to)) return;
      const out = pool.filter(({ peer }) => (targets.get(peer)?.ejectedUntilUs ?? 0) > monoUs).length;
      const { breakerPool, breakerSharePpm } = machine.node.config.parameters;
      const most =
        pool.length < breakerPool ? Math.floor((pool.length * breakerSharePpm) / 1_000_000) : pool.length - 1;
      this.checked++;
      if (out < pool.length && out <= most)
        this.violate(
          world,
          `${machine.spec.name} calls the ejected node ${world.machines[to].spec.name} although others are available`,
        );
      return;
    }
  }
}

/** Returns true if the target was ejected in this step for the correct duration. */
function isJustOut({ node }: Machine, { ejections, ejectedUntilUs }: Target, monoUs: number): boolean {
  const { breakerLeastUs, breakerMostUs } = node.config.parameters;
  const lastsUs = Math.min(breakerLeastUs * 2 ** (ejections - 1), Math.max(breakerLeastUs, breakerMostUs));
  return ejections > 0 && ejectedUntilUs - monoUs === lastsUs;
}

function monoOf({ nowUs }: World, { clock }: Machine): number {
  const now = { monoUs: 0, wallUs: 0 };
  readClock(clock, nowUs, now);
  return now.monoUs;
}
