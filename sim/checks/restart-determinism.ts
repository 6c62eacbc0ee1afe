import { compareTexts } from '../../core/kernel/texts.ts';
import { DISK, KEYS } from '../../core/kernel/peers.ts';
import { copyEnvelope, Envelope, Outbox } from '../../core/kernel/envelope.ts';
import { boot, receive, wake } from '../../core/node/node.ts';
import { createNode, READY, type Node } from '../../core/node/node-state.ts';
import { LOAD, LOADED, SIGN, SIGNED, STORE, STORED, type Load } from '../../core/schema/kinds.ts';
import { DISK_FINE } from '../../core/schema/disk-conditions.ts';
import { SET } from '../../core/settings/settings.ts';
import { load } from '../devices/disk.ts';
import { CLOCKS_APART_US, easeUs } from '../invariants/support/node-conditions.ts';
import { hadFullDisk, Invariant, mayForget } from '../invariants/invariant.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { lastingFacts, PARTLY } from './persistent-facts.ts';

/** A node is looked at once in so many seconds, one after the other. */
const EVERY = 10;
/** By then a disk that nothing harms has what it was asked to keep. */
const KEPT_US = 10_000_000;
/** Who has more takes long to start. */
const MOST_RECORDS = 200;
/** Pages of a disk, and what else is asked of devices until a node is ready. */
const MOST_QUESTIONS = 1_000;
/** Words of a fact that is told in full. */
const MOST_TOLD = 6;

/**
 * Starts a second node from the disk of the first, outside the simulated world, and compares their state: a crash may come at any moment, and
 * storms bring few. Unlike the judges in `sim/invariants/` it runs the core.
 */
export class RestartsAlike extends Invariant {
  readonly name = 'restarts-alike';
  readonly promise =
    'a node that crashes now knows afterwards what it knows now, but for what its disk is yet to have';
  readonly watches = { handled: [SET], ticks: true } as const;
  private turn = 0;
  /** Who has been told other parameters since it was last looked at: that is rare, and would seldom meet its turn. */
  private readonly told = new Set<Machine>();

  override onHandled({ machines }: World, { to }: Envelope): void {
    this.told.add(machines[to]);
  }

  override onTick(world: World): void {
    if (++this.turn % EVERY !== 0) return;
    const next = world.machines[(this.turn / EVERY) % world.machines.length];
    const machine = [...this.told, next].find((one) => isAtRest(world, one));
    if (machine === undefined) return;
    this.told.delete(machine);
    const again = startAgain(world, machine);
    if (again === null) return;
    this.checked++;
    const [now, then] = [lastingFacts(machine.node), lastingFacts(again)];
    for (const what of [...new Set([...now.keys(), ...then.keys()])].sort(compareTexts)) {
      const [known, remembered] = [now.get(what), then.get(what)];
      if (known === remembered || known === null || remembered === null) continue;
      if (known === PARTLY || (known === undefined && remembered === PARTLY)) continue;
      this.violate(
        world,
        `${machine.spec.name} would know ${what} otherwise after a restart: ${onlyIn(known, remembered)}, and then ${onlyIn(remembered, known)}`,
      );
    }
    if (isShutOut(world, machine, again))
      this.violate(world, `${machine.spec.name} is a member, and would be none after a restart`);
  }
}

/** Of long lists a reader needs only what differs. */
function onlyIn(fact: string | undefined, other: string | undefined): string {
  const words = fact?.split(' ') ?? [];
  if (words.length <= MOST_TOLD) return fact ?? 'nothing';
  const others = new Set(other?.split(' '));
  const own = words.filter((word) => !others.has(word));
  return [...own, `(${words.length - own.length} alike)`].join(' ');
}

/** A member checks its own admission only when it starts, and again at its first alarm, by all that has been decided. */
function isShutOut(world: World, machine: Machine, again: Node): boolean {
  const now = world.stepper.clockOf(machine);
  const untilWallUs = machine.node.membership?.table.untilWallUsAt(0) ?? 0;
  if (again.membership !== null || now.wallUs >= untilWallUs) return false;
  wake(again, now, new Outbox());
  return again.membership === null && !world.settlements.wasRemoved(machine, world.nowUs + CLOCKS_APART_US);
}

function isAtRest(world: World, machine: Machine): boolean {
  const { node, platter, wire, adversary, spec } = machine;
  if (wire !== null || adversary !== null || node.phase !== READY || easeUs(world, machine) < KEPT_US)
    return false;
  if (platter.writes.length > 0 || platter.hasRotten || platter.records.size > MOST_RECORDS) return false;
  return node.features.writes === null && !mayForget(world, spec.name) && !hadFullDisk(world, spec.name);
}

/** Null: it does not get ready. */
function startAgain(world: World, machine: Machine): Node | null {
  const { self, given, pure } = machine.node;
  const now = world.stepper.clockOf(machine);
  const node = createNode(self, given, pure);
  const out = new Outbox();
  const bootCount = machine.bootCount + 1;
  boot(node, now, { bootCount, seedWords: [1, 2, 3, 4] }, out);
  for (let asked = 0; asked < MOST_QUESTIONS && node.phase !== READY; asked++) {
    const question = findQuestion(out);
    if (question === null) return null;
    const answer = Object.assign(copyEnvelope(question, new Envelope()), {
      from: question.to,
      to: self,
      ...answerTo(machine, question),
    });
    out.clear();
    receive(node, now, answer, out);
  }
  return node.phase === READY ? node : null;
}

function findQuestion(out: Outbox): Envelope | null {
  for (let i = 0; i < out.count; i++) {
    const { to, kind } = out.at(i);
    if ((to === DISK && (kind === LOAD || kind === STORE)) || (to === KEYS && kind === SIGN))
      return out.at(i);
  }
  return null;
}

/** Nothing is written. */
function answerTo(machine: Machine, { kind, body }: Envelope): { kind: number; body: unknown } {
  if (kind === LOAD) return { kind: LOADED, body: load(machine, body as Load).body };
  return kind === STORE
    ? { kind: STORED, body: { condition: DISK_FINE } }
    : { kind: SIGNED, body: { signature: 'again' } };
}
