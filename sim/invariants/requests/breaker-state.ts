import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  ANSWER,
  CROSS,
  NOTE_EJECTED,
  NOTE_REJECTED,
  RUN,
  type Candidate,
  type Noted,
} from '../../../core/schema/kinds.ts';
import type { Target } from '../../../core/requests/breaker.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { rangesOf, searchersOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';
import { NO_ACCOUNT } from '../economy/usage/accounts.ts';
import { isEligible, isGone } from './rejection-cause.ts';

/** Refusals of a node that cannot do its work, NOT_READY and INTERNAL: others say that it is full, or may not. On the wire. */
const BROKEN: readonly number[] = [10, 12];
/** As good as these, unless it is another cluster that has nobody. */
const NO_CAPABLE_NODE = 1;
/** Stages of a search. */
const [LOCAL, FEDERATION] = [0, 2];

/** R5.3-3. */
export class BreakersTrue extends Invariant {
  readonly name = 'breakers-true';
  readonly tier = 'internal';
  readonly promise =
    'whoever fails so many times in a row, and nobody else, is passed over for the time that is due, and no more once it has answered';
  readonly watches = {
    handled: [ANSWER],
    sent: [ANSWER, RUN, CROSS],
    notes: [NOTE_EJECTED, NOTE_REJECTED],
    ticks: true,
  } as const;
  /** Until when each was last passed over. */
  private readonly outUntilUs = new WeakMap<Target, number>();
  /** Who has answered whom in this event, and from which search. */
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
    if (kind !== ANSWER) {
      this.judgeChoice(world, machine, envelope);
      return;
    }
    const { answered } = this;
    if (answered?.event !== world.events || answered.node !== from) return;
    this.answered = null;
    this.checked++;
    const { failures, ejections, ejectedUntilUs, isOnTrial } = answered.target;
    if (failures + ejections + ejectedUntilUs > 0 || isOnTrial)
      this.violate(world, `${machine.spec.name} still holds failures against a node that has just answered`);
  }

  override onNoted(world: World, { from, body }: Envelope): void {
    const machine = world.machines[from];
    const { note, chosen, code, stage } = body as Noted;
    if (machine.wire !== null) return;
    const searchers = searchersOf(machine.node);
    const known = searchers.flatMap(({ targets }) => targets.get(chosen) ?? []);
    // Whom a full table has no place for is not judged.
    const { maxTargets } = machine.node.config.parameters;
    if (known.length === 0 || searchers.some(({ targets }) => targets.size >= maxTargets)) return;
    this.checked++;
    const { spec } = world.machines[chosen];
    // A refusal is judged by its code; silence is always a failure.
    if (note === NOTE_REJECTED && code !== 0) {
      const isBroken = BROKEN.includes(code) || (code === NO_CAPABLE_NODE && stage !== FEDERATION);
      const isHeld = ({ failures, ejections }: Target): boolean => failures + ejections > 0;
      const isWrong = known.every((target) => isHeld(target) !== isBroken);
      const holds = isBroken ? 'does not hold it' : 'holds it';
      if (isWrong)
        this.violate(
          world,
          `${machine.spec.name} ${holds} against ${spec.name} that it has refused with code ${code}`,
        );
      return;
    }
    if (note === NOTE_REJECTED) {
      if (known.every(({ failures }) => failures === 0))
        this.violate(world, `${machine.spec.name} does not hold it against ${spec.name} that it was silent`);
      return;
    }
    const monoUs = monoOf(world, machine);
    const due = known.find((target) => isJustOut(machine, target, monoUs));
    if (due === undefined) {
      this.violate(world, `${machine.spec.name} does not pass ${spec.name} over for the time that is due`);
      return;
    }
    // What was asked of it before it was passed over fails then, too.
    if (due.ejections > 1 && monoUs < (this.outUntilUs.get(due) ?? 0))
      this.violate(world, `${machine.spec.name} passes ${spec.name} over anew while it does so already`);
    this.outUntilUs.set(due, due.ejectedUntilUs);
  }

  /** Failures and the times that somebody was passed over go together. */
  override onTick(world: World): void {
    const [least, most] = rangesOf(world);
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
              `${machine.spec.name} has passed ${world.machines[peer].spec.name} over ${ejections} times after ${failures} failures in a row`,
            );
        }
    }
  }

  /** Who is asked is judged by how it does, unless all places are taken by others who were asked lately. */
  private judgeRoom(
    world: World,
    { spec, node }: Machine,
    targets: Searcher['targets'],
    monoUs: number,
  ): void {
    const { maxTargets, targetForgetUs } = node.config.parameters;
    this.checked++;
    const isOld = ({ lastAskedUs }: Target): boolean => monoUs - lastAskedUs >= targetForgetUs;
    if (targets.size < maxTargets || [...targets.values()].some(isOld))
      this.violate(world, `${spec.name} does not note how those do whom it asks, and has room for it`);
  }

  /** One that is passed over is asked only if there is nobody else, or too many would be. */
  private judgeChoice(world: World, machine: Machine, envelope: Envelope): void {
    const request = world.users.requestOf(envelope);
    if (request === null || machine.adversary !== null) return;
    const { origin, originBoot, n, to } = envelope;
    const monoUs = monoOf(world, machine);
    for (const { searches, targets } of searchersOf(machine.node)) {
      const search = searches.get(origin, originBoot, n);
      const target = targets.get(to);
      if (search?.asked === to && target === undefined) this.judgeRoom(world, machine, targets, monoUs);
      if (search?.asked !== to || search.candidates === null || target === undefined) continue;
      // Who asks itself first has no others to choose from, also when a request comes home.
      if (search.stage === LOCAL) return;
      // It may have been asked in the same step, and before.
      if (target.isOnTrial || target.ejectedUntilUs <= monoUs || isJustOut(machine, target, monoUs)) return;
      const earlier = search.tried.slice(0, -1);
      // Whoever is protected may take the place of others that wait (R2-5).
      const mayDisplace = (search.priority ?? NO_ACCOUNT) < NO_ACCOUNT;
      // Who asks a second node leaves out whom it knows to be gone by then.
      const isThere = (peer: number): boolean => earlier.length === 0 || !isGone(world, machine, peer);
      const pool = search.candidates.filter(
        (one: Candidate) =>
          !earlier.includes(one.peer) && isThere(one.peer) && isEligible(world, request, one, mayDisplace),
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
          `${machine.spec.name} asks ${world.machines[to].spec.name}, which it is to pass over, and others are there`,
        );
      return;
    }
  }
}

/** Whether it is passed over from this step on, for as long as is due. */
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
