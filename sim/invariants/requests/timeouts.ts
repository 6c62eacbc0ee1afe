import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  CROSS,
  DIALLED,
  NOTE_REJECTED,
  PIECE,
  RUN,
  WORKING,
  type Dialled,
  type Noted,
} from '../../../core/schema/kinds.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { easeUs, LATE_US, SECOND_US, searchersOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** Clocks differ: so much of a time is surely not over. */
const PROMPT = 0.99;

/** Whom a search waits for, and when it has asked that one or last heard of it. */
interface Wait {
  readonly search: Search;
  readonly machine: Machine;
  readonly life: number;
  readonly asked: number;
  readonly attempt: number;
  heardUs: number;
  /** When it was told that nobody listens there; Infinity: never; −Infinity: it has heard of it since. */
  refusedUs: number;
}

/** R5.3-3. */
export class SilencesTimed extends Invariant {
  readonly name = 'silences-timed';
  readonly tier = 'internal';
  readonly promise =
    'who holds a request waits for whom it has asked as long as that one says that it is at work, and goes on once it is silent or nobody listens there';
  readonly watches = {
    handled: [WORKING, PIECE, DIALLED],
    sent: [RUN, CROSS],
    notes: [NOTE_REJECTED],
    ticks: true,
  } as const;
  /** By the node that waits. */
  private readonly waits = new Map<number, Wait[]>();

  override onSent(world: World, { from, to, origin, originBoot, n, attempt }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.wire !== null || machine.adversary !== null) return;
    for (const { searches } of searchersOf(machine.node)) {
      const search = searches.get(origin, originBoot, n);
      if (search?.asked !== to || search.attempt !== attempt) continue;
      const life = machine.lives;
      const wait = { search, machine, life, asked: to, attempt, heardUs: world.nowUs, refusedUs: Infinity };
      const own = this.waits.get(from);
      if (own === undefined) this.waits.set(from, [wait]);
      else own.push(wait);
    }
  }

  override onHandled({ nowUs }: World, { kind, from, to, origin, n, attempt, body }: Envelope): void {
    const own = this.waits.get(to);
    if (own === undefined) return;
    for (const wait of own) {
      const { search, asked } = wait;
      if (kind === DIALLED) {
        if (n === 0 && (body as Dialled).peer === asked) wait.refusedUs = Math.min(wait.refusedUs, nowUs);
      } else if (asked === from && search.n === n && search.origin === origin && wait.attempt === attempt) {
        wait.heardUs = nowUs;
        // What it had said before it went may come later.
        if (wait.refusedUs < Infinity) wait.refusedUs = -Infinity;
      }
    }
  }

  /** Without a code it is for silence that somebody is passed over. */
  override onNoted(world: World, { from, origin, n, body }: Envelope): void {
    const { chosen, code } = body as Noted;
    if (code !== 0) return;
    const wait = this.waits
      .get(from)
      ?.findLast(({ search, asked }) => asked === chosen && search.n === n && search.origin === origin);
    if (wait === undefined || wait.refusedUs < Infinity) return;
    this.checked++;
    const { spec, node } = wait.machine;
    const silentUs = world.nowUs - wait.heardUs;
    if (silentUs < PROMPT * node.config.parameters.silenceUs)
      this.violate(
        world,
        `${spec.name} passes ${world.machines[chosen].spec.name} over after ${silentUs} µs of silence`,
      );
  }

  override onTick(world: World): void {
    for (const [peer, own] of this.waits) {
      const open = own.filter((wait) => isOpen(wait) && !this.isOverdue(world, wait));
      if (open.length === 0) this.waits.delete(peer);
      else this.waits.set(peer, open);
    }
  }

  private isOverdue(world: World, { machine, asked, heardUs, refusedUs }: Wait): boolean {
    this.checked++;
    const silentUs = heardUs + machine.node.config.parameters.silenceUs;
    const dueUs = refusedUs < 0 ? silentUs : Math.min(silentUs, refusedUs);
    if (world.nowUs < dueUs + SECOND_US || easeUs(world, machine) <= LATE_US) return false;
    this.violate(
      world,
      `${machine.spec.name} goes on waiting for ${world.machines[asked].spec.name}, which is silent`,
    );
    return true;
  }
}

function isOpen({ search, machine, life, asked, attempt }: Wait): boolean {
  return machine.isUp && machine.lives === life && search.asked === asked && search.attempt === attempt;
}
