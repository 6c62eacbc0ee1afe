import { compareTexts } from '../../core/kernel/texts.ts';
import type { Payload } from '../../core/kernel/payload.ts';
import { DISK, KEYS } from '../../core/kernel/peers.ts';
import { Envelope, Outbox, createEnvelope } from '../../core/kernel/envelope.ts';
import { boot, receive, wake } from '../../core/node/node.ts';
import { createNode, READY, type Node } from '../../core/node/node-state.ts';
import { LOAD, SIGN, SIGNED, STORE, STORED } from '../../core/schema/kinds.ts';
import { DISK_FINE } from '../../core/schema/disk-conditions.ts';
import { SET } from '../../core/settings/settings.ts';
import { load } from '../devices/disk.ts';
import { hasLostPart, hadFullDisk } from '../invariants/fault-model/history.ts';
import { onceSettled } from '../invariants/fault-model/limits.ts';
import { healthyForUs } from '../invariants/fault-model/settled.ts';
import { CLOCKS_APART_US } from '../invariants/support/node-conditions.ts';
import { InternalCheck } from '../invariants/support/invariant.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { persistentFacts, PARTLY_DOWNLOADED } from './persistent-facts.ts';

/** Seconds between checks. Each check takes the next node in turn. */
const EVERY = 10;
/** Time after which a healthy disk has completed its writes. */
const FLUSH_US = 10_000_000;
/** Nodes with more records are skipped, because they boot slowly. */
const MAX_RECORDS = 200;
const MAX_DEVICE_CALLS = 1_000;
/** Facts with more words than this are abbreviated in reports. */
const MAX_WORDS = 6;

/**
 * Boots a second node from a running node's disk, outside the simulation, and compares their state. This tests many
 * more crash points than random faults do. Unlike the checks in `sim/invariants/`, it runs the core.
 */
export class RestartConsistency extends InternalCheck {
  readonly name = 'restarts-alike';
  readonly holds = onceSettled();
  readonly promise =
    'a node restarted from its disk has the same persistent state, except for pending writes';
  readonly watches = { handled: [SET], ticks: true } as const;
  private turn = 0;
  /** Nodes whose parameters changed since their last check. They are checked first, because such changes are rare. */
  private readonly reported = new Set<Machine>();

  override onHandled({ machines }: World, { to }: Envelope): void {
    this.reported.add(machines[to]);
  }

  override onTick(world: World): void {
    if (++this.turn % EVERY !== 0) return;
    const next = world.machines[(this.turn / EVERY) % world.machines.length];
    const machine = [...this.reported, next].find((one) => isQuiescent(world, one));
    if (machine === undefined) return;
    this.reported.delete(machine);
    const again = bootFromDisk(world, machine);
    if (again === null) return;
    this.checked++;
    const now = persistentFacts(machine.node);
    const then = persistentFacts(again);
    for (const what of [...new Set([...now.keys(), ...then.keys()])].sort(compareTexts)) {
      const known = now.get(what);
      const remembered = then.get(what);
      if (known === remembered || known === null || remembered === null) continue;
      if (known === PARTLY_DOWNLOADED || (known === undefined && remembered === PARTLY_DOWNLOADED)) continue;
      this.violate(
        world,
        `after a restart of ${machine.spec.name}, ${what} would change from ${onlyIn(known, remembered)} to ${onlyIn(remembered, known)}`,
      );
    }
    if (isShutOut(world, machine, again))
      this.violate(world, `${machine.spec.name} would lose its membership after a restart`);
  }
}

/** Abbreviates a long fact to the words that `other` lacks. */
function onlyIn(fact: string | undefined, other: string | undefined): string {
  const words = fact?.split(' ') ?? [];
  if (words.length <= MAX_WORDS) return fact ?? 'nothing';
  const others = new Set(other?.split(' '));
  const own = words.filter((word) => !others.has(word));
  return [...own, `(${words.length - own.length} unchanged)`].join(' ');
}

/** Returns true if the rebooted copy wrongly regards itself as expelled. Its first alarm rechecks admission, so fire that too. */
function isShutOut(world: World, machine: Machine, again: Node): boolean {
  const now = world.stepper.clockOf(machine);
  const untilWallUs = machine.node.membership?.table.untilWallUsAt(0) ?? 0;
  if (again.membership !== null || now.wallUs >= untilWallUs) return false;
  wake(again, now, new Outbox());
  return again.membership === null && !world.settlements.wasRemoved(machine, world.nowUs + CLOCKS_APART_US);
}

function isQuiescent(world: World, machine: Machine): boolean {
  const { node, disk, wire, adversary } = machine;
  if (wire !== null || adversary !== null || node.phase !== READY || healthyForUs(world, machine) < FLUSH_US)
    return false;
  if (disk.writes.length > 0 || disk.hasRotten || disk.records.size > MAX_RECORDS) return false;
  return node.features.writes === null && !hasLostPart(machine) && !hadFullDisk(world, machine);
}

/** Returns null if the node does not become ready. */
function bootFromDisk(world: World, machine: Machine): Node | null {
  const { self, given, pure } = machine.node;
  const now = world.stepper.clockOf(machine);
  const node = createNode(self, given, pure);
  node.archive = machine.node.archive;
  const out = new Outbox();
  const bootCount = machine.bootCount + 1;
  boot(node, now, { bootCount, seedWords: [1, 2, 3, 4] }, out);
  for (let asked = 0; asked < MAX_DEVICE_CALLS && node.phase !== READY; asked++) {
    const question = findQuestion(out);
    if (question === null) return null;
    const { kind, body } = answerTo(machine, question);
    const answer = createEnvelope({ ...question, from: question.to, to: self }, kind, body);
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

/** Answers a device request without writing to the disk. */
function answerTo(machine: Machine, { kind, body }: Envelope): Payload {
  if (kind === LOAD) return load(machine, body);
  return kind === STORE
    ? { kind: STORED, body: { condition: DISK_FINE } }
    : { kind: SIGNED, body: { signature: 'again' } };
}
