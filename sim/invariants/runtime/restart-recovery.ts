import type { Peer } from '../../../core/kernel/peers.ts';
import type { DiskRecord } from '../../../core/schema/disk-records.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { JOINED, LOADED, NOTE_READY, STORE, type NOTED } from '../../../core/schema/kinds.ts';
import type { Joined } from '../../../core/membership/affiliation-bodies.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { readClock } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostPart, wasDiskReplaced } from '../fault-model/history.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { GONE } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { NEVER_US } from '../support/constants.ts';

/** A healthy disk completes a write within this time. */
const LATE_US = 5_000_000;

/** Time for a stalled write to fail (10 s), be retried (5 s) and complete, plus 1 s because `healthyForUs` may start early. */
const AGAIN_US = 17_000_000;

/** Disk keys. */
const AFFILIATION = 'affiliation';
const CONDUCT = 'conduct/0';

/** The last value that a feature wrote under a key, and when. Null means a deletion. */
interface Kept {
  readonly document: string | null;
  readonly askedUs: number;
}

/** The records that a node has read from disk during startup. */
interface Reading {
  readonly startCount: number;
  records: DiskRecord[];
  isOver: boolean;
}

/** Checks that membership, admissions, evidence and uptime records survive a restart (R5.1-1, R4-3, R8.1-3). */
export class RestartRecoveryCheck extends InternalCheck {
  readonly name = 'restarts-remembered';
  readonly holds = onceSettled();
  readonly promise =
    'a node stores the cluster state that it must not forget, restores that state on restart, and never reuses a boot number';
  readonly watches = { handled: [LOADED], sent: [STORE, JOINED], notes: [NOTE_READY], ticks: true } as const;
  private readonly readings = new Map<Peer, Reading>();
  private readonly boots = new Map<Peer, { readonly startCount: number; readonly number: number }>();
  /** The `hasLeft` flag that each node last wrote to disk. */
  private readonly left = new Map<Peer, { readonly startCount: number; readonly hasLeft: boolean }>();

  /** For each node and boot: the last write number of each feature key, and the writes not yet seen on disk. */
  private readonly kept = new Map<
    Peer,
    { readonly startCount: number; readonly keys: Map<string, number>; readonly asked: Map<string, Kept> }
  >();

  override onHandled(world: World, { to, body }: Handled<RestartRecoveryCheck>): void {
    const { entries, next, condition } = body;
    const before = this.readings.get(to);
    const { startCount } = world.machines[to];
    const isFirst = before?.startCount !== startCount || before.isOver || condition !== 0;
    const records = condition === 0 ? entries.map(({ record }) => record) : [];
    this.readings.set(to, {
      startCount,
      records: isFirst ? records : [...before.records, ...records],
      isOver: next === '' || condition !== 0,
    });
  }

  override onNoted(world: World, { from }: Envelope<typeof NOTED>): void {
    const machine = world.machines[from];
    this.checkBoot(world, machine);
    const reading = this.readings.get(from);
    this.readings.delete(from);
    if (reading === undefined || machine.wire !== null) return;
    const now = { monoUs: 0, wallUs: 0 };
    readClock(machine.clock, world.nowUs, now);
    for (const record of reading.records) {
      this.checked++;
      const lost = findLost(machine.node, record, now.wallUs);
      if (lost !== null) this.violate(world, `${machine.spec.name} has restarted without restoring ${lost}`);
    }
  }

  /** Boot numbers must increase, because other nodes use them to detect that a node has lost its state. */
  private checkBoot(world: World, { peer, startCount, bootCount, spec }: Machine): void {
    const before = this.boots.get(peer);
    if (before?.startCount === startCount) return;
    this.boots.set(peer, { startCount, number: bootCount });
    if (before !== undefined && bootCount <= before.number)
      this.violate(world, `${spec.name} reuses boot number ${bootCount}`);
  }

  /** Records disk writes. A node that has left must still be gone after a restart. */
  override onSent(world: World, { kind, from, to, n, body }: Sent<RestartRecoveryCheck>): void {
    if (kind === JOINED) {
      if (to >= world.machines.length) this.checkJoined(world, world.machines[from], body);
      return;
    }
    const { startCount } = world.machines[from];
    for (const { key, record } of body.writes) {
      const document = record?.feature?.document ?? null;
      let kept = this.kept.get(from);
      if (document !== null && kept?.startCount !== startCount)
        this.kept.set(from, (kept = { startCount, keys: new Map(), asked: new Map() }));
      if (document !== null || kept?.keys.has(key) === true) {
        kept!.keys.set(key, n);
        kept!.asked.set(key, { document, askedUs: world.nowUs });
      }
      const affiliation = key === AFFILIATION ? (record?.affiliation ?? null) : null;
      if (affiliation !== null) this.left.set(from, { startCount, hasLeft: affiliation.hasLeft });
    }
  }

  /** An admission must be on disk before it is confirmed, because operators take no further action after that. */
  private checkJoined(world: World, machine: Machine, { certificate }: Joined): void {
    const { node, spec, disk, wire, adversary } = machine;
    const { subject, untilWallUs } = certificate;
    if (subject !== machine.peer || wire !== null || adversary !== null || hasLostPart(machine)) return;
    const kept = disk.records.get(AFFILIATION)?.affiliation?.certificate;
    this.checked++;
    if (Math.max(node.config.certificate?.untilWallUs ?? 0, kept?.untilWallUs ?? 0) < untilWallUs)
      this.violate(world, `${spec.name} confirms an admission that is not on its disk`);
  }

  override onTick(world: World): void {
    this.checkFeatureWrites(world);
    for (const [peer, { startCount, hasLeft }] of this.left) {
      const { isUp, startCount: currentStartCount, node, spec } = world.machines[peer];
      if (!isUp || currentStartCount !== startCount) continue;
      this.checked++;
      this.checkAffiliation(world, world.machines[peer]);
      const isGone = node.affiliation?.leaving?.stage === GONE;
      if (isGone !== hasLeft)
        this.violate(
          world,
          `${spec.name} ${isGone ? 'has left' : 'is a member'} but wrote the opposite to its disk`,
        );
    }
    for (const machine of world.machines) {
      const { index } = machine.node;
      if (index !== null && index.trustLog !== null) this.checkConduct(world, machine);
      if (index === null || index.evidence.size === 0 || machine.wire !== null) continue;
      if (healthyForUs(world, machine) < LATE_US || wasDiskReplaced(machine)) continue;
      if (hasLostPart(machine)) continue;
      const { unsaved, flying } = index.keepsakes;
      for (const culprit of index.evidence.keys()) {
        this.checked++;
        const isKept = machine.disk.records.get(`evidence/${world.identities.idOf(culprit)}`) !== undefined;
        if (isKept || unsaved.includes(culprit) || flying.includes(culprit)) continue;
        const { name } = world.machines[culprit].spec;
        this.violate(world, `${machine.spec.name} has not stored its proof against ${name}`);
      }
    }
  }

  /** Checks that a failed write of the membership status is retried. */
  private checkAffiliation(world: World, machine: Machine): void {
    const { node, disk, spec } = machine;
    const { storing, storeAtUs, leaving, certificate } = node.affiliation ?? {};
    if (storing !== 0 || storeAtUs! < NEVER_US || hasLostPart(machine)) return;
    const kept = disk.records.get(AFFILIATION)?.affiliation;
    if (
      kept?.hasLeft !== (leaving?.stage === GONE) ||
      kept.certificate?.untilWallUs !== certificate?.untilWallUs
    )
      this.violate(world, `${spec.name} does not retry storing its membership status`);
  }

  /** Checks that uptime records are saved, because they take days to collect. */
  private checkConduct(world: World, machine: Machine): void {
    const { node, disk, spec } = machine;
    const everyUs = node.config.parameters.conductSaveUs + LATE_US;
    if (healthyForUs(world, machine) < everyUs + AGAIN_US || hasLostPart(machine)) return;
    if (![...node.index!.trustLog!.conduct.values()].some(({ observedUs }) => observedUs > LATE_US)) return;
    this.checked++;
    const keptWallUs = disk.records.get(CONDUCT)?.conduct?.atWallUs ?? -Infinity;
    if (world.stepper.clockOf(machine).wallUs - keptWallUs > everyUs)
      this.violate(world, `${spec.name} does not store the uptime of vouched nodes`);
  }

  /** Checks that the retry of a failed write cannot overwrite a newer value. */
  private checkRefused(world: World, { node, spec }: Machine, keys: ReadonlyMap<string, number>): void {
    for (const [n, { key, hasFailed }] of node.features.writes ?? []) {
      if (!hasFailed) continue;
      this.checked++;
      if ((keys.get(key) ?? n) !== n)
        this.violate(world, `${spec.name} would overwrite ${key} with an older value`);
    }
  }

  private checkFeatureWrites(world: World): void {
    for (const [peer, { startCount, keys, asked }] of this.kept) {
      const machine = world.machines[peer];
      const { startCount: currentStartCount, disk, spec } = machine;
      if (machine.isUp && currentStartCount === startCount) this.checkRefused(world, machine, keys);
      if (asked.size === 0) continue;
      if (
        currentStartCount !== startCount ||
        wasDiskReplaced(machine) ||
        healthyForUs(world, machine) < AGAIN_US
      )
        continue;
      if (hasLostPart(machine)) continue;
      for (const [key, { document, askedUs }] of asked) {
        if (world.nowUs - askedUs < LATE_US) continue;
        // A disk that was stalled may still have the write queued.
        const isAsked = disk.writes.some(({ writes }) => writes.some((write) => write.key === key));
        if (isAsked) continue;
        this.checked++;
        const found = disk.records.get(key)?.feature?.document ?? null;
        if (found !== document)
          this.violate(world, `${spec.name} wrote ${key}, but its disk has another value`);
        else asked.delete(key);
      }
    }
  }
}

/** Describes something in a disk record that the node did not restore, or returns null. */
function findLost(node: Node, { membership, affiliation, evidence, conduct }: DiskRecord, wallUs: number) {
  if (membership !== null) {
    if (node.incarnation < membership.incarnation) return 'its incarnation';
    const known = new Set(node.known.map(({ peer }) => peer));
    if (membership.known.some(({ peer }) => !known.has(peer))) return 'its known members';
  }
  if (affiliation !== null) {
    if (affiliation.hasLeft !== ((node.affiliation?.leaving ?? null) !== null)) return 'whether it has left';
    const untilWallUs = affiliation.certificate?.untilWallUs ?? 0;
    if (untilWallUs > (node.affiliation?.certificate?.untilWallUs ?? 0)) return 'its own admission';
  }
  if (node.index === null) return null;
  const { maxEvidence, conductKeptUs } = node.config.parameters;
  if (evidence !== null && node.index.evidence.size < maxEvidence)
    if (!node.index.evidence.has(evidence.first.manifest.id)) return 'its proofs of equivocation';
  if (conduct === null || wallUs - conduct.atWallUs > conductKeptUs / 2) return null;
  const isLost = conduct.subjects.some(({ subject, observedUs, awayUs }) => {
    const now = node.index!.trustLog?.conduct.get(subject);
    return now === undefined || now.observedUs < observedUs || now.awayUs < awayUs;
  });
  return isLost ? 'the uptime of vouched nodes' : null;
}
