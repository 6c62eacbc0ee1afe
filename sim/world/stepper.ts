import { assert, AssertionFailure } from '../../core/kernel/assert.ts';
import { Digest } from '../../core/kernel/digest.ts';
import { ACCELERATOR, DISK, KEYS, type Peer } from '../../core/kernel/peers.ts';
import { NEVER_US, type Now } from '../../core/kernel/time.ts';
import { nextBootNumber } from '../../core/node/boot-number.ts';
import { sizeOfHead } from '../../core/node/codec.ts';
import { Outbox, type Envelope, setPayload } from '../../core/kernel/envelope.ts';
import { classOfKind, Inbox, stepCostUs, STEPS_PER_TURN } from '../../core/node/inbox.ts';
import { CANCEL, INFERRED, STORED, TRANSFERRING, NOTED, INFER } from '../../core/schema/kinds.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { boot, receive, wake } from '../../core/node/node.ts';
import { DOWN, READY } from '../../core/node/node-state.ts';
import { readClock, restartClock, WALL_EPOCH_US, worldUsAt } from '../base/clocks.ts';
import { BodySizes, measureEnvelope } from '../base/body-sizes.ts';
import { disableAssertions, enableAssertions } from './assertions.ts';
import { BatchedAccelerators } from './batched-accelerators.ts';
import { answerOf } from '../devices/devices.ts';
import { completeWrite, losePower, mountDisk } from '../devices/disk.ts';
import { completeKeys } from '../devices/keys.ts';
import { admitPodData, carriesPodData } from '../devices/pod-buffer.ts';
import { dropIfDamaged } from '../devices/damaged-sends.ts';
import { haveSameVersion } from '../faults/node-faults.ts';
import { supplyGatewayList } from '../people/economy/gateway-list.ts';
import type { Machine } from './machine.ts';
import { seedWordsOf } from '../engine/seeds.ts';
import { ARRIVE, isConnectionRefused } from './transport.ts';
import { UnbatchedAccelerators } from './unbatched-accelerators.ts';
import type { Fate } from './watcher.ts';
import { countRefused } from '../base/tally.ts';
import type { World } from './world.ts';

/** Event kinds: a node's alarm is due, or its inbox should be served. */
export const ALARM = 1;
export const SERVE = 2;

/** Cost of handling an alarm at nominal speed, measured by `bench steps` and rounded up. */
const WAKE_COST_US = 10;

/** Runs node steps. A step takes simulated time, and envelopes that arrive meanwhile wait in the inbox. */
export class Stepper {
  private readonly world: World;
  private readonly now: Now = { monoUs: 0, wallUs: 0, jumpedUs: 0 };
  private readonly out = new Outbox();
  private readonly chain = new Digest();
  private readonly sizes = new BodySizes();
  /** The jobs of nodes without an accelerator profile. */
  readonly jobs: UnbatchedAccelerators;
  /** The jobs of nodes that have an accelerator profile. */
  readonly batches: BatchedAccelerators;

  constructor(world: World) {
    this.world = world;
    this.jobs = new UnbatchedAccelerators(world);
    this.batches = new BatchedAccelerators(world);
  }

  boot(machine: Machine): void {
    const { world } = this;
    assert(world.owns(machine), 'a node runs in one part of a world');
    machine.isUp = true;
    world.serving.setPowered(machine, true);
    countRefused(world.tally, machine.node.refusals);
    machine.startCount++;
    machine.bootEvent = world.events;
    restartClock(machine.clock, world.nowUs);
    machine.busyUntilUs = world.nowUs;
    this.setClock(machine);
    // A node that has lost its disk has no boot counter, so it derives one from the wall clock, as live nodes do.
    machine.bootCount =
      machine.diskLosses === 0 ? machine.bootCount + 1 : nextBootNumber(machine.bootCount, this.now.wallUs);
    const seedWords = seedWordsOf(world.roots.nodes, machine.key, machine.startCount);
    machine.keepChain(machine.copyChain(this.chain).word(0x600d).integer(machine.bootCount));
    mountDisk(machine);
    supplyGatewayList(world, machine);
    boot(machine.node, this.now, { bootCount: machine.bootCount, seedWords }, this.out);
    this.finishStep(machine, 0);
  }

  /** Cuts the power. Memory, the inbox and pending device work are lost. Synced data survives. */
  crash(machine: Machine): void {
    const { world } = this;
    machine.isUp = false;
    world.serving.setPowered(machine, false);
    machine.alarmAtUs = NEVER_US;
    machine.servesAtUs = NEVER_US;
    machine.node.phase = DOWN;
    for (let slot = machine.inbox?.take(); slot !== undefined; slot = machine.inbox?.take()) {
      world.drop(slot, 'down');
    }
    for (const slot of machine.disk.takeHeld()) world.drop(slot, 'down');
    losePower(machine, world.nowUs);
    this.jobs.onCrash(machine);
    this.batches.onCrash(machine);
    world.announce('node.down', machine.spec.name);
  }

  /** Resumes a paused node. Its inbox is served before overdue alarms. */
  resume(machine: Machine): void {
    if (!machine.isUp) return;
    machine.servesAtUs = NEVER_US;
    this.scheduleServing(machine);
    machine.alarmAtUs = NEVER_US;
    this.setAlarm(machine);
  }

  /** Delivers the disk replies that a stall delayed. */
  releaseHeld(machine: Machine): void {
    for (const slot of machine.disk.takeHeld())
      this.world.pushFrom(machine.peer, this.world.nowUs, ARRIVE, slot);
  }

  arrive(machine: Machine, slot: number): void {
    const { world } = this;
    const envelope = world.transport.pool.at(slot);
    if (envelope.from === ACCELERATOR && this.jobs.intercept(machine, slot)) return;
    // A refused connection or a transfer is reported to the current boot, even if an earlier boot sent the request.
    const isOfDevice = envelope.from < 0 && !isConnectionRefused(envelope) && envelope.kind !== TRANSFERRING;
    const isOfEarlierStartCount = isOfDevice && world.transport.pool.causeOf(slot) < machine.bootEvent;
    if (!machine.isUp || isOfEarlierStartCount) {
      if (envelope.from >= world.machines.length)
        world.roleOf(envelope.from, envelope).onConnectionRefused(envelope);
      else if (envelope.from >= 0) world.transport.refuseConnection(machine, envelope);
      world.drop(slot, 'down');
      return;
    }
    if (envelope.kind === TRANSFERRING && envelope.from < 0) world.transport.echoProgress(machine, envelope);
    const fate = this.refusalOf(machine, envelope);
    if (fate !== null) {
      world.drop(slot, fate);
      return;
    }
    const isBusy = machine.pauses > 0 || world.nowUs < machine.busyUntilUs;
    if (isBusy || (machine.inbox !== null && machine.inbox.size > 0)) {
      machine.inbox ??= new Inbox<number>();
      if (machine.inbox.offer(classOfKind(envelope.kind), slot)) this.scheduleServing(machine);
      else {
        if (carriesPodData(envelope)) machine.disk.podBuffer.release(envelope);
        world.drop(slot, 'inbox full');
      }
      return;
    }
    this.deliver(machine, slot);
  }

  /** Returns the reason to drop an arriving envelope, or null to accept it. */
  private refusalOf(machine: Machine, envelope: Envelope): Fate | null {
    const { world } = this;
    const { from, kind } = envelope;
    if (from === KEYS) return completeKeys(world, machine, envelope) ? null : 'down';
    if (from < 0)
      return from !== DISK || kind !== STORED || completeWrite(world, machine, envelope) ? null : 'down';
    const isOfNode = from < world.machines.length;
    if (isOfNode && !haveSameVersion(world.machines[from], machine)) return 'other version';
    if (machine.adversary !== null && !machine.adversary.letsIn(envelope)) return 'withheld';
    return !carriesPodData(envelope) || admitPodData(world, machine, envelope) ? null : 'buffer full';
  }

  /** Handles the next envelope in the inbox, unless this event is stale. */
  serve(machine: Machine): void {
    if (machine.servesAtUs !== this.world.nowUs) return;
    machine.servesAtUs = NEVER_US;
    if (machine.pauses > 0) return;
    const inbox = machine.inbox!;
    if (inbox.served >= STEPS_PER_TURN && machine.alarmAtUs === this.world.nowUs) this.wake(machine);
    else if (this.world.nowUs >= machine.busyUntilUs) {
      const slot = inbox.take();
      if (slot !== undefined) this.deliver(machine, slot);
    }
    if (inbox.size > 0) this.scheduleServing(machine);
  }

  private scheduleServing(machine: Machine): void {
    const waits = machine.inbox !== null && machine.inbox.size > 0;
    if (!waits || machine.pauses > 0 || machine.servesAtUs !== NEVER_US) return;
    machine.servesAtUs = Math.max(this.world.nowUs, machine.busyUntilUs);
    this.world.pushFrom(machine.peer, machine.servesAtUs, SERVE, machine.index);
  }

  private deliver(machine: Machine, slot: number): void {
    const { world } = this;
    const envelope = world.transport.pool.at(slot);
    const { kind, from, origin } = envelope;
    const fromRank = from < 0 ? from : world.identities.rank(from);
    const originRank = world.identities.rank(origin);
    const chain = machine.copyChain(this.chain);
    machine.keepChain(
      chain.pair(kind, envelope.sizeBytes).integer(fromRank).integer(originRank).integer(envelope.n),
    );
    world.noteHandled(envelope, slot);
    if (carriesPodData(envelope)) machine.disk.podBuffer.release(envelope);
    const wasStarting = from < 0 && machine.node.phase !== READY;
    this.setClock(machine);
    machine.wire?.inward(envelope);
    enableAssertions(world, machine);
    try {
      receive(machine.node, this.now, envelope, this.out);
    } catch (error) {
      throw this.withLocation(error, machine, envelope);
    } finally {
      disableAssertions();
    }
    world.transport.pool.release(slot);
    this.finishStep(machine, stepCostUs(kind, machine.speedPpm) + this.intakeUs(machine, from));
    if (wasStarting && machine.node.phase === READY) world.announce('node.ready', machine.spec.name);
  }

  /** Returns the overhead of receiving a message, in addition to the step cost. */
  private intakeUs(machine: Machine, from: Peer): number {
    const { messageUs, requestUs } = machine.costs;
    if (from < 0 || from === machine.peer) return 0;
    return scaleToSpeed(from < this.world.machines.length ? messageUs : requestUs, machine);
  }

  /** Wakes the node, unless this alarm is stale. */
  wake(machine: Machine): void {
    const { world } = this;
    if (machine.alarmAtUs !== world.nowUs) return;
    machine.alarmAtUs = NEVER_US;
    if (!machine.isUp || machine.pauses > 0) return;
    const { inbox } = machine;
    const isFirst = inbox === null || inbox.size === 0 || inbox.served >= STEPS_PER_TURN;
    if (!isFirst || world.nowUs < machine.busyUntilUs) {
      // The inbox has priority, so retry the alarm at least 1 µs later.
      this.armAt(machine, Math.max(world.nowUs + 1, machine.busyUntilUs));
      return;
    }
    if (inbox !== null) inbox.served = 0;
    this.setClock(machine);
    enableAssertions(world, machine);
    try {
      wake(machine.node, this.now, this.out);
    } catch (error) {
      throw this.withLocation(error, machine, null);
    } finally {
      disableAssertions();
    }
    this.finishStep(machine, scaleToSpeed(WAKE_COST_US, machine));
  }

  /** Dispatches a step's outbox, timed from the end of the step. */
  private finishStep(machine: Machine, costUs: number): void {
    const { world } = this;
    const { computer, wire } = machine;
    const sendUs = scaleToSpeed(machine.costs.messageUs, machine);
    let doneUs = (computer === null ? world.nowUs : computer.beginStep(world.nowUs)) + costUs;
    machine.busyUntilUs = doneUs;
    world.watcher?.onStep?.(world, machine, this.now.monoUs);
    for (let i = 0; i < this.out.count; i++) {
      const envelope = this.out.at(i);
      // Device requests do not cross the network, so only checking runs need their size.
      if (envelope.to >= 0 || wire !== null)
        envelope.sizeBytes = sizeOfHead(envelope) + this.sizes.of(machine.index, envelope);
      wire?.outward(envelope);
      if (envelope.kind === NOTED) world.watcher?.onNoted?.(world, envelope);
      else if (envelope.to < 0) this.sendToDevice(machine, envelope, doneUs);
      else if (machine.adversary === null || machine.adversary.letsOut(envelope)) {
        if (carriesPodData(envelope) && dropIfDamaged(world, machine, envelope, doneUs)) continue;
        if (envelope.to < world.machines.length && envelope.to !== machine.peer) doneUs += sendUs;
        world.transport.sendFromNode(machine, envelope, doneUs);
      }
    }
    this.out.clear();
    machine.busyUntilUs = doneUs;
    computer?.endStep(doneUs);
    this.setAlarm(machine);
  }

  private sendToDevice(machine: Machine, envelope: Envelope, atUs: number): void {
    const { world } = this;
    world.watcher?.onSent?.(world, envelope);
    if (envelope.kind === CANCEL) {
      this.jobs.stop(machine, envelope.n, atUs);
      this.batches.stop(machine, envelope.n, atUs);
      return;
    }
    const answer = answerOf(world, machine, envelope);
    if (answer === null) return;
    const isWork = envelope.kind === INFER && answer.kind === INFERRED && answer.body.error === '';
    if (isWork && machine.spec.profile !== undefined) {
      this.batches.start(machine, envelope, answer.body, atUs);
      return;
    }
    const slot = world.transport.pool.take(envelope, world.events);
    const sent = world.transport.pool.at(slot);
    setPayload(sent, answer.kind, answer.body);
    sent.from = envelope.to;
    sent.to = machine.peer;
    sent.sizeBytes = measureEnvelope(sent);
    if (isWork) this.jobs.start(machine, envelope.body, slot, atUs);
    else if (answer.delayUs === NEVER_US) machine.disk.held = [...machine.disk.held, slot];
    else world.pushFrom(machine.peer, atUs + answer.delayUs, ARRIVE, slot);
  }

  clockOf(machine: Machine): Now {
    const now: Now = { monoUs: 0, wallUs: 0, jumpedUs: 0 };
    readClock(machine.clock, this.world.nowUs, now);
    return now;
  }

  /** Schedules the node's next alarm, converting from its clock to world time. */
  setAlarm(machine: Machine): void {
    const { wakeAtUs } = machine.node;
    if (wakeAtUs === NEVER_US || !machine.isUp) return;
    const atUs = Math.max(
      this.world.nowUs,
      machine.busyUntilUs,
      machine.isOdd ? worldUsAt(machine.clock, wakeAtUs) : machine.anchorUs + wakeAtUs,
    );
    if (atUs < machine.alarmAtUs) this.armAt(machine, atUs);
  }

  private armAt(machine: Machine, atUs: number): void {
    machine.alarmAtUs = atUs;
    this.world.pushFrom(machine.peer, atUs, ALARM, machine.index);
  }

  private setClock(machine: Machine): void {
    if (machine.isOdd) readClock(machine.clock, this.world.nowUs, this.now);
    else {
      this.now.monoUs = this.world.nowUs - machine.anchorUs;
      this.now.jumpedUs = 0;
      this.now.wallUs = WALL_EPOCH_US + this.world.nowUs;
    }
  }

  private withLocation(error: unknown, machine: Machine, envelope: Envelope | null): unknown {
    if (!(error instanceof AssertionFailure)) return error;
    const doing = envelope === null ? 'an alarm' : `${nameOfKind(envelope.kind)} from peer ${envelope.from}`;
    error.message += `\n  at ${machine.spec.name}, handling ${doing}; ${this.world.whereabouts()}`;
    return error;
  }
}

function scaleToSpeed(us: number, { speedPpm }: Machine): number {
  return us === 0 ? 0 : Math.ceil((us * 1_000_000) / speedPpm);
}
