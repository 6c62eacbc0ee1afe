import { Digest } from '../../core/kernel/digest.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { WIRE_VERSION } from '../../core/node/codec.ts';
import type { Inbox } from '../../core/node/inbox.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Clock } from '../base/clocks.ts';
import type { Computer } from './computer.ts';
import { Platter, type Backup } from '../devices/disk.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';
import type { Guise } from '../malice/malice.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import type { Wire } from '../base/wire.ts';
import type { ResolvedCosts, ResolvedNode } from '../scenario/resolved.ts';

/**
 * Numbers that every event of a machine reads and writes, side by side: eight of eight bytes, a line of the processor's cache. The
 * last holds two words, its chain.
 */
const BUSY_UNTIL = 0;
const ALARM_AT = 1;
const SERVES_AT = 2;
const ANCHOR = 3;
const BANDWIDTH = 4;
const COUNTER = 5;
const BOOT_EVENT = 6;
const CHAIN = 7;
const NUMBERS = 8;

/** The rows of numbers of so many machines. */
export class Rows {
  readonly numbers: Float64Array;
  readonly words: Int32Array;

  constructor(machines: number) {
    this.numbers = new Float64Array(NUMBERS * machines);
    this.words = new Int32Array(this.numbers.buffer);
    const { high, low } = new Digest();
    for (let i = 0; i < machines; i++) {
      this.numbers[i * NUMBERS + ALARM_AT] = NEVER_US;
      this.numbers[i * NUMBERS + SERVES_AT] = NEVER_US;
      this.words[2 * (i * NUMBERS + CHAIN)] = high;
      this.words[2 * (i * NUMBERS + CHAIN) + 1] = low;
    }
  }

  /** The counter of a machine's next event, which is one more than the last. */
  takeCount(index: number): number {
    return this.numbers[index * NUMBERS + COUNTER]++;
  }

  /** Prefetches a machine's row, which is one cache line. */
  touch(index: number): number {
    return this.numbers[index * NUMBERS];
  }

  /** What the copier of checkpoints asks for: both views are of one memory. */
  clone(): Rows {
    const copy = new Rows(0);
    const numbers = this.numbers.slice();
    return Object.assign(copy, { numbers, words: new Int32Array(numbers.buffer) });
  }
}

const NO_COSTS: ResolvedCosts = Object.freeze({ messageUs: 0, requestUs: 0, framingBytes: 0 });

/** State that few machines need, created on first use, since there may be a million of them. */
class Oddities {
  adversary: Guise | null = null;
  wire: Wire | null = null;
  wireVersion = WIRE_VERSION;
  offBy: Set<ArmedFault> | null = null;
  faults: ArmedFault<ResolvedNodeFault>[] = [];
  /** Of its disk, by the fault at whose end it is put back. */
  backups = new Map<ArmedFault, Backup>();
  driftPpm = 0;
  anchorMonoUs = 0;
  wallOffsetUs = 0;
  diskLosses = 0;
  diskLostUs = -1;
  costs = NO_COSTS;
  computer: Computer | null = null;
}

/**
 * What the world keeps for one node: the computer that it runs on. There may be a million, most of them idle, so rarely
 * needed parts are created on first use.
 */
export class Machine implements Clock {
  // First what every event reads, side by side.
  readonly node: Node;
  private readonly rows: Rows;
  readonly index: number;
  private odd: Oddities | null = null;
  isUp = false;
  /** Faults that freeze it; it handles nothing while there is one. */
  pauses = 0;
  inbox: Inbox<number> | null = null;
  /** How fast it is now, ppm. */
  speedPpm: number;
  readonly cluster: number;
  readonly region: number;
  /** Stands for the node in draws. */
  readonly key: number;
  readonly spec: ResolvedNode;
  /** The number of its last boot. */
  bootCount = 0;
  /** All boots there were. */
  lives = 0;
  private ownPlatter: Platter | null = null;

  /** @param rows of all machines, this one's in the place of its index */
  constructor(
    index: number,
    rows: Rows,
    wire: Wire | null,
    spec: ResolvedNode,
    cluster: number,
    region: number,
    key: number,
    node: Node,
  ) {
    this.node = node;
    this.rows = rows;
    this.index = index;
    rows.numbers[index * NUMBERS + BANDWIDTH] = spec.bandwidthBytesPerSecond;
    if (wire !== null) this.oddities.wire = wire;
    if (spec.costs !== undefined) this.oddities.costs = spec.costs;
    this.speedPpm = spec.speedPpm;
    this.cluster = cluster;
    this.region = region;
    this.key = key;
    this.spec = spec;
  }

  /** The step at work ends then. */
  get busyUntilUs(): number {
    return this.rows.numbers[this.index * NUMBERS + BUSY_UNTIL];
  }

  set busyUntilUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + BUSY_UNTIL] = us;
  }

  /** The alarm that will be heeded; others that lie in the schedule are stale. */
  get alarmAtUs(): number {
    return this.rows.numbers[this.index * NUMBERS + ALARM_AT];
  }

  set alarmAtUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + ALARM_AT] = us;
  }

  /** When the inbox will be served next; NEVER_US if that is not scheduled. */
  get servesAtUs(): number {
    return this.rows.numbers[this.index * NUMBERS + SERVES_AT];
  }

  set servesAtUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + SERVES_AT] = us;
  }

  /** The event of its last boot: what a device was asked before it is answered to nobody. */
  get bootEvent(): number {
    return this.rows.numbers[this.index * NUMBERS + BOOT_EVENT];
  }

  set bootEvent(event: number) {
    this.rows.numbers[this.index * NUMBERS + BOOT_EVENT] = event;
  }

  /** Its number in the world, which numbers nodes first; `node.self` is its own, which differs in runs that check. */
  get peer(): Peer {
    return this.index;
  }

  get bandwidthBytesPerSecond(): number {
    return this.rows.numbers[this.index * NUMBERS + BANDWIDTH];
  }

  /**
   * One number for everything that the node was ever told, over all its boots: copied into a digest, for `keepChain` to
   * put back.
   */
  copyChain(into: Digest): Digest {
    const { words } = this.rows;
    const at = 2 * (this.index * NUMBERS + CHAIN);
    into.high = words[at];
    into.low = words[at + 1];
    return into;
  }

  keepChain({ high, low }: Digest): void {
    const { words } = this.rows;
    const at = 2 * (this.index * NUMBERS + CHAIN);
    words[at] = high;
    words[at + 1] = low;
  }

  get clock(): Clock {
    return this;
  }

  get anchorUs(): number {
    return this.rows.numbers[this.index * NUMBERS + ANCHOR];
  }

  set anchorUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + ANCHOR] = us;
  }

  get driftPpm(): number {
    return this.odd === null ? 0 : this.odd.driftPpm;
  }

  set driftPpm(ppm: number) {
    if (ppm !== this.driftPpm) this.oddities.driftPpm = ppm;
  }

  get anchorMonoUs(): number {
    return this.odd === null ? 0 : this.odd.anchorMonoUs;
  }

  set anchorMonoUs(us: number) {
    if (us !== this.anchorMonoUs) this.oddities.anchorMonoUs = us;
  }

  get wallOffsetUs(): number {
    return this.odd === null ? 0 : this.odd.wallOffsetUs;
  }

  set wallOffsetUs(us: number) {
    if (us !== this.wallOffsetUs) this.oddities.wallOffsetUs = us;
  }

  /** Who sits between the node and the network, if anybody does. */
  get adversary(): Guise | null {
    return this.odd === null ? null : this.odd.adversary;
  }

  set adversary(adversary: Guise) {
    this.oddities.adversary = adversary;
  }

  /** @deprecated Use `adversary`. */
  get villain(): Guise | null {
    return this.adversary;
  }

  set villain(adversary: Guise) {
    this.adversary = adversary;
  }

  /** Between the node and the world in runs that check. */
  get wire(): Wire | null {
    return this.odd === null ? null : this.odd.wire;
  }

  /** The version of the wire format that it speaks: it refuses all others. */
  get wireVersion(): number {
    return this.odd === null ? WIRE_VERSION : this.odd.wireVersion;
  }

  set wireVersion(version: number) {
    if (version !== this.wireVersion) this.oddities.wireVersion = version;
  }

  /** What messages and requests cost it besides its steps. */
  get costs(): ResolvedCosts {
    return this.odd === null ? NO_COSTS : this.odd.costs;
  }

  /** The computer that it shares with other nodes; null: it has one of its own, with a core for whatever it does. */
  get computer(): Computer | null {
    return this.odd === null ? null : this.odd.computer;
  }

  set computer(computer: Computer) {
    this.oddities.computer = computer;
  }

  /** Faults that act on it, in the order in which they began. */
  get faults(): ArmedFault<ResolvedNodeFault>[] {
    return this.oddities.faults;
  }

  /** Backups of its disk, each by the fault at whose end it is put back. */
  get backups(): Map<ArmedFault, Backup> {
    return this.oddities.backups;
  }

  /** Whether any does. */
  get isHarmed(): boolean {
    return this.odd !== null && this.odd.faults.length > 0;
  }

  /** Its disk. */
  get platter(): Platter {
    return (this.ownPlatter ??= new Platter());
  }

  /** Faults that keep it without power; it can boot when there is none. */
  get offBy(): Set<ArmedFault> {
    return (this.oddities.offBy ??= new Set());
  }

  /** How often its disk has lost all that it had, or all since a backup. */
  get diskLosses(): number {
    return this.odd === null ? 0 : this.odd.diskLosses;
  }

  /** When its disk last lost anything that was on it; −1: never. */
  get diskLostUs(): number {
    return this.odd === null ? -1 : this.odd.diskLostUs;
  }

  /** @param isAll whether nothing is left, or only a backup */
  loseDisk(nowUs: number, isAll: boolean): void {
    this.oddities.diskLostUs = nowUs;
    if (isAll) this.oddities.diskLosses++;
  }

  /** Whether there is anything odd about it: an adversary, a fault, a clock that is not a true one. */
  get isOdd(): boolean {
    return this.odd !== null;
  }

  private get oddities(): Oddities {
    return (this.odd ??= new Oddities());
  }
}

/** The digest of a run: the chains of its nodes, and that of its users, mixed with who they are. */
export function sumChains(machines: Iterable<Machine>, users: Digest): string {
  return addChain(sumOfNodes(machines), USERS, users).hex();
}

/** What the nodes of a world, or of a part of one, add to its digest. */
export function sumOfNodes(machines: Iterable<Machine>): Digest {
  const sum = new Digest();
  const chain = new Digest();
  for (const machine of machines) addChain(sum, machine.key, machine.copyChain(chain));
  return sum;
}

/** The key of all users together. */
export const USERS = 0;
const mixed = new Digest();

export function addChain(sum: Digest, key: number, { high, low }: Digest): Digest {
  mixed.clear().word(key).pair(high, low);
  return sum.add(mixed.high, mixed.low);
}
