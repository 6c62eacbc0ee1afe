import { Digest } from '../../core/kernel/digest.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import type { Inbox } from '../../core/node/inbox.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Clock } from '../base/clocks.ts';
import type { Computer } from './computer.ts';
import { SimulatedDisk, type Backup } from '../devices/disk.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';
import type { NetworkFilter } from '../adversaries/behaviour.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import type { Wire } from '../base/wire.ts';
import type { ResolvedCosts, ResolvedNode } from '../scenario/resolved.ts';
import { PROTOCOL } from '../../core/node/version.ts';

type LossKind = 'wipe' | 'restore' | 'corruption' | 'lost-writes';
const NO_LOSSES: readonly LossKind[] = [];

/** Layout of a machine's hot fields: eight 8-byte numbers, or one cache line. `CHAIN` holds the two words of its running hash. */
const BUSY_UNTIL = 0;
const ALARM_AT = 1;
const SERVES_AT = 2;
const ANCHOR = 3;
const BANDWIDTH = 4;
const COUNTER = 5;
const BOOT_EVENT = 6;
const CHAIN = 7;
const NUMBERS = 8;

/** The hot fields of all machines, in one typed array. */
export class MachineRows {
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

  takeCount(index: number): number {
    return this.numbers[index * NUMBERS + COUNTER]++;
  }

  /** Prefetches a machine's row, which is one cache line. */
  touch(index: number): number {
    return this.numbers[index * NUMBERS];
  }

  /** Checkpoints need a custom copy, because both views share one buffer. */
  clone(): MachineRows {
    const copy = new MachineRows(0);
    const numbers = this.numbers.slice();
    return Object.assign(copy, { numbers, words: new Int32Array(numbers.buffer) });
  }
}

const NO_COSTS: ResolvedCosts = Object.freeze({ messageUs: 0, requestUs: 0, framingBytes: 0 });

/** State that few machines need, created on first use, since there may be a million of them. */
class RareState {
  adversary: NetworkFilter | null = null;
  wire: Wire | null = null;
  wireVersion = PROTOCOL;
  offBy: Set<ArmedFault> | null = null;
  faults: ArmedFault<ResolvedNodeFault>[] = [];
  backups = new Map<ArmedFault, Backup>();
  driftPpm = 0;
  anchorMonoUs = 0;
  wallOffsetUs = 0;
  jumpedUs = 0;
  diskLosses = 0;
  diskLostUs = -1;
  lossKinds = NO_LOSSES;
  costs = NO_COSTS;
  computer: Computer | null = null;
}

/** The simulated host of one node. Rarely used state is created lazily, because a world may have a million machines. */
export class Machine {
  // The fields that every event reads are declared first, for cache locality.
  /** @internal */
  readonly node: Node;
  private readonly rows: MachineRows;
  /** @internal */
  readonly index: number;
  private odd: RareState | null = null;
  isUp = false;
  /** @internal Number of active pause faults. The node handles nothing while this is positive. */
  pauses = 0;
  /** @internal */
  inbox: Inbox<number> | null = null;
  /** @internal Current speed, where 1,000,000 is nominal. */
  speedPpm: number;
  readonly cluster: number;
  /** @internal */
  readonly region: number;
  /** @internal Identifies the node in keyed random sampling. */
  readonly key: number;
  readonly spec: ResolvedNode;
  /** @internal The boot number that the node was last given. It can differ from `startCount` after a disk loss. */
  bootCount = 0;
  /** @internal The true number of boots. */
  startCount = 0;
  private ownDisk: SimulatedDisk | null = null;

  /** @internal */
  constructor(
    index: number,
    rows: MachineRows,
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

  /** @internal */
  get busyUntilUs(): number {
    return this.rows.numbers[this.index * NUMBERS + BUSY_UNTIL];
  }

  /** @internal */
  set busyUntilUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + BUSY_UNTIL] = us;
  }

  /** @internal The time of the valid alarm. Any other alarms in the schedule are stale. */
  get alarmAtUs(): number {
    return this.rows.numbers[this.index * NUMBERS + ALARM_AT];
  }

  /** @internal */
  set alarmAtUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + ALARM_AT] = us;
  }

  /** @internal When the inbox will be served next; NEVER_US if that is not scheduled. */
  get servesAtUs(): number {
    return this.rows.numbers[this.index * NUMBERS + SERVES_AT];
  }

  /** @internal */
  set servesAtUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + SERVES_AT] = us;
  }

  /** @internal The event number of the last boot. Replies to earlier device requests are dropped. */
  get bootEvent(): number {
    return this.rows.numbers[this.index * NUMBERS + BOOT_EVENT];
  }

  /** @internal */
  set bootEvent(event: number) {
    this.rows.numbers[this.index * NUMBERS + BOOT_EVENT] = event;
  }

  /** The node's peer number in the world. In checking runs it differs from `node.self`. */
  get peer(): Peer {
    return this.index;
  }

  /** @internal */
  get bandwidthBytesPerSecond(): number {
    return this.rows.numbers[this.index * NUMBERS + BANDWIDTH];
  }

  /** @internal Copies out the running hash of all the node's inputs, across boots. `keepChain` stores it back. */
  copyChain(into: Digest): Digest {
    const { words } = this.rows;
    const at = 2 * (this.index * NUMBERS + CHAIN);
    into.high = words[at];
    into.low = words[at + 1];
    return into;
  }

  /** @internal */
  keepChain({ high, low }: Digest): void {
    const { words } = this.rows;
    const at = 2 * (this.index * NUMBERS + CHAIN);
    words[at] = high;
    words[at + 1] = low;
  }

  /** @internal */
  get clock(): Clock {
    return this;
  }

  /** @internal */
  get anchorUs(): number {
    return this.rows.numbers[this.index * NUMBERS + ANCHOR];
  }

  /** @internal */
  set anchorUs(us: number) {
    this.rows.numbers[this.index * NUMBERS + ANCHOR] = us;
  }

  /** @internal */
  get driftPpm(): number {
    return this.odd === null ? 0 : this.odd.driftPpm;
  }

  /** @internal */
  set driftPpm(ppm: number) {
    if (ppm !== this.driftPpm) this.oddities.driftPpm = ppm;
  }

  /** @internal */
  get anchorMonoUs(): number {
    return this.odd === null ? 0 : this.odd.anchorMonoUs;
  }

  /** @internal */
  set anchorMonoUs(us: number) {
    if (us !== this.anchorMonoUs) this.oddities.anchorMonoUs = us;
  }

  /** @internal */
  get wallOffsetUs(): number {
    return this.odd === null ? 0 : this.odd.wallOffsetUs;
  }

  /** @internal */
  set wallOffsetUs(us: number) {
    if (us !== this.wallOffsetUs) this.oddities.wallOffsetUs = us;
  }

  /** @internal */
  get jumpedUs(): number {
    return this.odd === null ? 0 : this.odd.jumpedUs;
  }

  /** @internal */
  set jumpedUs(us: number) {
    if (us !== this.jumpedUs) this.oddities.jumpedUs = us;
  }

  /** @internal The adversary that intercepts this node's traffic, if any. */
  get adversary(): NetworkFilter | null {
    return this.odd === null ? null : this.odd.adversary;
  }

  /** @internal */
  set adversary(adversary: NetworkFilter) {
    this.oddities.adversary = adversary;
  }

  /** @internal The serialization boundary in checking runs, otherwise null. */
  get wire(): Wire | null {
    return this.odd === null ? null : this.odd.wire;
  }

  /** @internal The node's wire format version. It rejects all other versions. */
  get wireVersion(): number {
    return this.odd === null ? PROTOCOL : this.odd.wireVersion;
  }

  /** @internal */
  set wireVersion(version: number) {
    if (version !== this.wireVersion) this.oddities.wireVersion = version;
  }

  /** @internal Overheads per message and request, in addition to the step cost. */
  get costs(): ResolvedCosts {
    return this.odd === null ? NO_COSTS : this.odd.costs;
  }

  /** @internal The computer shared with other nodes, or null if the node has unlimited cores of its own. */
  get computer(): Computer | null {
    return this.odd === null ? null : this.odd.computer;
  }

  /** @internal */
  set computer(computer: Computer) {
    this.oddities.computer = computer;
  }

  /** @internal Active faults, oldest first. */
  get faults(): ArmedFault<ResolvedNodeFault>[] {
    return this.oddities.faults;
  }

  /** @internal Disk backups, keyed by the fault that restores the backup when it ends. */
  get backups(): Map<ArmedFault, Backup> {
    return this.oddities.backups;
  }

  /** @internal */
  get isHarmed(): boolean {
    return this.odd !== null && this.odd.faults.length > 0;
  }

  /** @internal */
  get disk(): SimulatedDisk {
    return (this.ownDisk ??= new SimulatedDisk());
  }

  /** @internal The faults that keep the machine powered off. */
  get offBy(): Set<ArmedFault> {
    return (this.oddities.offBy ??= new Set());
  }

  /** @internal Number of times that the disk was wiped or restored from a backup. */
  get diskLosses(): number {
    return this.odd === null ? 0 : this.odd.diskLosses;
  }

  /** @internal When the disk last lost any data, or −1 if never. */
  get diskLostUs(): number {
    return this.odd === null ? -1 : this.odd.diskLostUs;
  }

  /** @internal The ways in which the disk has lost data. */
  get lossKinds(): readonly LossKind[] {
    return this.odd === null ? NO_LOSSES : this.odd.lossKinds;
  }

  /** @internal */
  loseDisk(nowUs: number, kind: LossKind): void {
    this.oddities.diskLostUs = nowUs;
    if (!this.lossKinds.includes(kind)) this.oddities.lossKinds = [...this.lossKinds, kind];
    if (kind === 'wipe' || kind === 'restore') this.oddities.diskLosses++;
  }

  /** @internal True if the machine has any rare state, such as an adversary, a fault or a skewed clock. */
  get isOdd(): boolean {
    return this.odd !== null;
  }

  private get oddities(): RareState {
    return (this.odd ??= new RareState());
  }
}

/** Returns a run's digest: the sum of the running hashes of its nodes and users, each mixed with its key. */
export function sumChains(machines: Iterable<Machine>, users: Digest): string {
  return addChain(sumOfNodes(machines), USERS, users).hex();
}

export function sumOfNodes(machines: Iterable<Machine>): Digest {
  const sum = new Digest();
  const chain = new Digest();
  for (const machine of machines) addChain(sum, machine.key, machine.copyChain(chain));
  return sum;
}

/** The key for the combined hash of all users. */
export const USERS = 0;
const mixed = new Digest();

export function addChain(sum: Digest, key: number, { high, low }: Digest): Digest {
  mixed.clear().word(key).pair(high, low);
  return sum.add(mixed.high, mixed.low);
}
