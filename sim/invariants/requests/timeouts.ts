import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { LATE_US, SECOND_US, searchersOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled } from '../support/invariant.ts';
import { callsIn } from '../support/open-work.ts';
import { SURELY_UNEXPIRED } from '../support/constants.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** A call in progress. `receivedUs` is the time of the call or its last keep-alive. */
interface Wait {
  readonly search: Search;
  readonly machine: Machine;
  readonly startCount: number;
  readonly asked: number;
  readonly attempt: number;
  receivedUs: number;
  /** When the connection was refused. Infinity: never. -Infinity: a message has arrived since. */
  refusedUs: number;
}

/** Checks that a caller waits while keep-alives arrive, and moves on after a timeout (R5.3-3). */
export class TimeoutsCheck extends InternalCheck {
  readonly name = 'request-timeouts';
  readonly holds = onceSettled();
  readonly promise =
    'a caller waits while keep-alives arrive, and moves on after a timeout or a refused connection';
  readonly watches = {
    handled: [kinds.WORKING, kinds.PIECE, kinds.DIALLED, kinds.TRANSFERRING],
    sent: [kinds.RUN, kinds.CROSS],
    notes: [kinds.NOTE_REJECTED],
    ticks: true,
  } as const;
  /** Grouped by `keyOf`. */
  private readonly waits = new Map<number, Wait[]>();

  override onSent(world: World, { from, to, origin, originBoot, n, attempt }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.wire !== null || machine.adversary !== null) return;
    for (const { searches } of searchersOf(machine.node)) {
      const search = searches.get(origin, originBoot, n);
      if (search?.asked !== to || search.attempt !== attempt) continue;
      const startCount = machine.startCount;
      const wait = {
        search,
        machine,
        startCount,
        asked: to,
        attempt,
        receivedUs: world.nowUs,
        refusedUs: Infinity,
      };
      const key = keyOf(world, from, origin, n);
      const own = this.waits.get(key);
      if (own === undefined) this.waits.set(key, [wait]);
      else own.push(wait);
    }
  }

  override onHandled(world: World, envelope: Handled<TimeoutsCheck>): void {
    const { kind, from, to, body } = envelope;
    const { nowUs, machines } = world;
    if (to >= machines.length) return;
    if (kind === kinds.DIALLED) {
      for (const own of envelope.n === 0 ? this.waits.values() : [])
        for (const wait of own)
          if (wait.machine.peer === to && wait.asked === body.peer)
            wait.refusedUs = Math.min(wait.refusedUs, nowUs);
      return;
    }
    const callee = kind === kinds.TRANSFERRING ? body.peer : from;
    for (const { origin, n, attempt } of callsIn(envelope))
      for (const wait of this.waits.get(keyOf(world, to, origin, n)) ?? []) {
        const { search, asked } = wait;
        if (asked === callee && search.n === n && search.origin === origin && wait.attempt === attempt) {
          wait.receivedUs = nowUs;
          // A message sent before the node went down may arrive after the refusal.
          if (wait.refusedUs < Infinity) wait.refusedUs = -Infinity;
        }
      }
  }

  /** Checks a timeout, which is noted as a rejection with code 0. */
  override onNoted(world: World, { from, origin, n, body }: Envelope<typeof kinds.NOTED>): void {
    const { chosen, code } = body;
    if (code !== 0) return;
    const wait = this.waits
      .get(keyOf(world, from, origin, n))
      ?.findLast(({ search, asked }) => asked === chosen && search.n === n && search.origin === origin);
    if (wait === undefined || wait.refusedUs < Infinity) return;
    this.checked++;
    const { spec, node } = wait.machine;
    const silentUs = countedSinceUs(world, wait.machine, wait.receivedUs);
    if (silentUs < SURELY_UNEXPIRED * node.config.parameters.silenceUs)
      this.violate(
        world,
        `${spec.name} times out ${world.machines[chosen].spec.name} after only ${silentUs} µs`,
      );
  }

  override onTick(world: World): void {
    for (const [key, own] of this.waits) {
      const open = own.filter((wait) => isOpen(wait) && !this.isOverdue(world, wait));
      if (open.length === 0) this.waits.delete(key);
      else if (open.length < own.length) this.waits.set(key, open);
    }
  }

  private isOverdue(world: World, { machine, asked, receivedUs, refusedUs }: Wait): boolean {
    this.checked++;
    const silentUs = receivedUs + machine.node.config.parameters.silenceUs;
    const dueUs = refusedUs < 0 ? silentUs : Math.min(silentUs, refusedUs);
    if (world.nowUs < dueUs + SECOND_US || healthyForUs(world, machine) <= LATE_US) return false;
    this.violate(
      world,
      `${machine.spec.name} keeps waiting for ${world.machines[asked].spec.name} after a timeout`,
    );
    return true;
  }
}

/** Returns a small integer that differs between callers, and usually between requests. */
function keyOf({ machines }: World, caller: number, origin: number, n: number): number {
  return ((origin * 31 + n) & 0x3ff) * machines.length + caller;
}

function isOpen({ search, machine, startCount, asked, attempt }: Wait): boolean {
  return (
    machine.isUp && machine.startCount === startCount && search.asked === asked && search.attempt === attempt
  );
}
