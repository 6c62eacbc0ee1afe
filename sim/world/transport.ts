import { reportTransfer, FRAME_BLOB_BYTES, TRANSFER_REPORT_US } from '../../core/base/transfer-reports.ts';
import { assert } from '../../core/kernel/assert.ts';
import { NETWORK, type Peer } from '../../core/kernel/peers.ts';
import { measureEnvelope } from '../base/body-sizes.ts';
import { Envelope, createEnvelope } from '../../core/kernel/envelope.ts';
import { classOfKind } from '../../core/node/inbox.ts';
import { ASK, DIALLED, TRANSFERRING, TYPES, typeOfKind, WORKING } from '../../core/schema/kinds.ts';
import { CLASSES } from '../../core/node/message-classes.ts';
import { refsIn } from '../base/contents.ts';
import { EnvelopePool } from './envelope-pool.ts';
import type { Machine } from './machine.ts';
import { CUT, HELD, LOST } from './network.ts';
import type { Part } from './partition.ts';
import type { Schedule } from '../engine/schedule.ts';
import { countTraffic, type PendingCounts } from '../base/tally.ts';
import type { World } from './world.ts';

/** Event kinds: an envelope arrives, or a held envelope re-enters its link. */
export const ARRIVE = 0;
export const ENTER = 6;

const REQUESTS = CLASSES.indexOf('requests');
const RESPONSE = TYPES.indexOf('RESPONSE');

/** Carries envelopes from sender to receiver through the network and its faults. */
export class Transport {
  /** All envelopes that have not been handled or dropped yet. */
  readonly pool = new EnvelopePool();
  private readonly world: World;
  private readonly part: Part | null;
  /** The random number that was sampled for each envelope released from a hold, by slot. */
  private readonly letGo = new Map<number, number>();

  constructor(world: World, part: Part | null) {
    this.world = world;
    this.part = part;
  }

  sendFromUser(user: Peer, region: number, to: Machine, envelope: Envelope): void {
    const { world } = this;
    envelope.sizeBytes = measureEnvelope(envelope);
    world.noteSent(envelope);
    const key = world.keyOf(user);
    const word = world.network.wordOf(envelope, key, to.key, key, world.nowUs);
    const atUs = world.nowUs + world.network.delayUs(region, to.region, word);
    this.pushArrival(user, atUs, envelope);
    // Only inference requests are duplicated. A late duplicate of a pod request could run under a different policy.
    const againUs = envelope.kind === ASK ? world.network.secondOfPersonUs(word) : -1;
    if (againUs < 0) return;
    world.tally.duplicated++;
    this.pushArrival(user, atUs + againUs, envelope);
  }

  sendFromNode(machine: Machine, envelope: Envelope, atUs: number): void {
    const { world } = this;
    const { network, machines, tally } = world;
    const { to } = envelope;
    world.noteSent(envelope);
    if (to === machine.peer) {
      this.pushArrival(to, atUs, envelope);
      return;
    }
    const originKey = envelope.origin === machine.peer ? machine.key : world.keyOf(envelope.origin);
    const word = network.wordOf(envelope, machine.key, world.keyOf(to), originKey, world.nowUs);
    const framingBytes = to < machines.length ? machine.costs.framingBytes : 0;
    const leftUs = atUs + transferUs(machine, bytesOf(envelope) + framingBytes);
    if (to >= machines.length) {
      const delayUs = network.delayUs(machine.region, world.people(to).regionOf(to), word);
      this.pushArrival(machine.peer, leftUs + delayUs, envelope);
      return;
    }
    const { cluster, region } = machines[to];
    countTraffic(tally.traffic, tally, machine.cluster, cluster);
    if (!network.isClear(network.link(machine.cluster, cluster))) {
      this.cross(machine, envelope, word, leftUs, world.events, leftUs - atUs);
      return;
    }
    const arrivalUs = leftUs + network.delayUs(machine.region, region, word);
    this.reportProgress(envelope, arrivalUs, leftUs - atUs);
    this.pushArrival(machine.peer, arrivalUs, envelope);
  }

  /** Passes a running receiver's report on to the sender, which cannot see its transfer's progress itself. */
  echoProgress(machine: Machine, report: Envelope<typeof TRANSFERRING>): void {
    const { network, machines, nowUs } = this.world;
    if (!report.body.isIncoming || machine.pauses > 0) return;
    const sender = machines[report.body.peer];
    const body = { ...report.body, peer: machine.peer, isIncoming: false };
    const echo = createEnvelope({ ...report, to: sender.peer }, TRANSFERRING, body);
    echo.sizeBytes = measureEnvelope(echo);
    const word = network.wordOf(echo, machine.key, sender.key, this.world.keyOf(report.origin), nowUs);
    this.pushArrival(machine.peer, nowUs + network.delayUs(machine.region, sender.region, word), echo);
  }

  /**
   * Simulates "connection refused" from a stopped node. The caller learns of it after one round trip, unless the link
   * is faulty. So does a node that is still working for the stopped one.
   */
  refuseConnection(machine: Machine, { kind, from, origin }: Envelope): void {
    const { network, machines, nowUs } = this.world;
    const asker = machines[from];
    if (!(isQuestion(kind) || kind === WORKING)) return;
    if (network.link(machine.cluster, asker.cluster).harms.length > 0) return;
    const header = { from: NETWORK, to: from, origin: from };
    const notice = createEnvelope(header, DIALLED, { peer: machine.peer, isReached: false, detail: '' });
    notice.sizeBytes = measureEnvelope(notice);
    const word = network.wordOf(notice, machine.key, asker.key, this.world.keyOf(origin), nowUs);
    this.pushArrival(machine.peer, nowUs + network.delayUs(machine.region, asker.region, word), notice);
  }

  /** Schedules an envelope from another part under its original ordering key. */
  accept(envelope: Envelope, atUs: number, source: Peer, counter: number): void {
    const slot = this.pool.take(envelope, this.world.events);
    this.world.push(atUs, source, counter, ARRIVE, slot);
  }

  /** Releases a held envelope 1 µs from now, after all other faults that end at the same time. */
  sendOn(slot: number, word: number): void {
    this.letGo.set(slot, word);
    this.world.pushFrom(this.pool.at(slot).from, this.world.nowUs + 1, ENTER, slot);
  }

  /** Puts a released envelope back on its link, where other faults may apply. */
  enter(slot: number): void {
    const envelope = this.pool.at(slot);
    const word = this.letGo.get(slot)!;
    this.letGo.delete(slot);
    const from = this.world.machines[envelope.from];
    this.cross(from, envelope, word, this.world.nowUs, this.pool.causeOf(slot));
    this.pool.release(slot);
  }

  /** Sends an envelope over a faulty or lossy link. */
  private cross(
    from: Machine,
    envelope: Envelope,
    word: number,
    atUs: number,
    cause: number,
    sendingUs = 0,
  ): void {
    const { network, tally, machines } = this.world;
    const to = machines[envelope.to];
    const usualUs = network.delayUs(from.region, to.region, word);
    const secondUsualUs = network.delayUs(from.region, to.region, ~word);
    const link = network.link(from.cluster, to.cluster);
    const sizeBytes = bytesOf(envelope) + from.costs.framingBytes;
    const delayUs = network.pass(link, envelope, word, atUs, sizeBytes, usualUs, secondUsualUs);
    if (delayUs === HELD) {
      network.holder!.held.push({ slot: this.pool.take(envelope, cause), word });
      return;
    }
    if (delayUs < 0) {
      countTraffic(tally.untransmitted, tally, from.cluster, to.cluster);
      this.world.countDrop(
        envelope,
        delayUs === CUT ? 'cut' : delayUs === LOST ? 'lost' : 'queue full',
        cause,
      );
      return;
    }
    if (network.secondUs >= 0) {
      tally.duplicated++;
      this.pushArrival(from.peer, atUs + network.secondUs, envelope, cause);
    }
    this.reportProgress(envelope, atUs + delayUs, sendingUs + network.queuedUs);
    this.pushArrival(from.peer, atUs + delayUs, envelope, cause);
  }

  /** Tells the receiver periodically that an envelope's blobs are arriving, during the last `movingUs` of their way. */
  private reportProgress(envelope: Envelope, arrivalUs: number, movingUs: number): void {
    if (movingUs <= TRANSFER_REPORT_US || bytesOf(envelope) - envelope.sizeBytes <= FRAME_BLOB_BYTES) return;
    const report = reportTransfer(envelope, true);
    report.sizeBytes = measureEnvelope(report);
    for (let leftUs = movingUs - TRANSFER_REPORT_US; leftUs > 0; leftUs -= TRANSFER_REPORT_US)
      this.pushArrival(envelope.from, arrivalUs - leftUs, report);
  }

  private pushArrival(source: Peer, atUs: number, envelope: Envelope, cause = this.world.events): void {
    const { world, part } = this;
    if (part === null || part.owns(this.clusterOf(envelope.to)))
      world.pushFrom(source, atUs, ARRIVE, this.pool.take(envelope, cause));
    else part.handOver(this.clusterOf(envelope.to), envelope, atUs, source, world.nextCount(source));
  }

  private clusterOf(peer: Peer): number {
    const { machines } = this.world;
    return peer < machines.length ? machines[peer].cluster : this.world.people(peer).clusterOf(peer);
  }

  census(schedule: Schedule): PendingCounts {
    const { network, machines } = this.world;
    const found = { travelling: 0, held: 0, waiting: 0 };
    const elsewhere = new Set<number>();
    const isCounted = (slot: number): boolean => this.pool.at(slot).from >= 0;
    schedule.forEach((_time, _source, _counter, kind, slot) => {
      if (kind !== ARRIVE && kind !== ENTER) return;
      elsewhere.add(slot);
      if (isCounted(slot)) found.travelling++;
    });
    for (const slot of network.heldSlots()) {
      elsewhere.add(slot);
      found.held++;
    }
    // Replies held by a stalled disk are in the pool too, but are not network traffic.
    for (const { disk } of machines) for (const slot of disk.held) elsewhere.add(slot);
    let waiting = 0;
    this.pool.forEachTaken((slot) => {
      if (elsewhere.has(slot)) return;
      waiting++;
      if (isCounted(slot)) found.waiting++;
    });
    const inInboxes = machines.reduce((sum, { inbox }) => sum + (inbox?.size ?? 0), 0);
    assert(waiting === inInboxes, 'an envelope that is kept is on its way, held by a fault, or in an inbox');
    return found;
  }
}

/** Returns true for a "connection refused" notice, as opposed to the reply to a dial request. */
export function isConnectionRefused({ kind, from, n }: Envelope): boolean {
  return kind === DIALLED && from === NETWORK && n === 0;
}

/** Returns true if the sender of this kind of message expects a reply. */
function isQuestion(kind: number): boolean {
  return classOfKind(kind) === REQUESTS && typeOfKind(kind) !== RESPONSE;
}

function transferUs({ bandwidthBytesPerSecond }: Machine, sizeBytes: number): number {
  return Math.ceil((sizeBytes * 1_000_000) / bandwidthBytesPerSecond);
}

/** Returns an envelope's size including the blobs that it references. */
function bytesOf(envelope: Envelope): number {
  let { sizeBytes } = envelope;
  for (const content of refsIn(envelope.kind, envelope.body)) sizeBytes += content.sizeBytes;
  return sizeBytes;
}
