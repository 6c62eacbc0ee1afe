/** A live node's event loop. It feeds envelopes and real time to the core, and contains no protocol logic. */
import type { Tables } from '../../core/feature/archive.ts';
import { NEVER_US, type Now } from '../../core/kernel/time.ts';
import { decodeEnvelope, sizeOfEnvelope, Encoder } from '../../core/node/codec.ts';
import { copyEnvelope, Envelope, Outbox, setPayload } from '../../core/kernel/envelope.ts';
import { classOfKind, Inbox, STEPS_PER_TURN } from '../../core/node/inbox.ts';
import { boot, receive, wake, type Boot } from '../../core/node/node.ts';
import type { Node } from '../../core/node/node-state.ts';
import { LOADED, NOTED } from '../../core/schema/kinds.ts';
import { Clocks } from '../base/clocks.ts';
import type { Device } from '../devices/device.ts';
import type { JournalStep } from '../devices/journal.ts';
import type { Release } from '../devices/pod-buffer.ts';
import type { PodBlobs } from './pod-blobs.ts';

/** The driver's connections to the journal, devices and network. */
export interface DriverHost {
  readonly journal: { append(step: JournalStep): void } | null;
  /** The tables behind the node's archive. */
  readonly tables: Tables;
  deviceOf(envelope: Envelope): Device;
  /** Sends an envelope to another node or a user. The envelope object is reused, so copy anything you keep. */
  send(envelope: Envelope, bytes: Uint8Array): void;
  /** Owns the pod data that envelopes refer to. */
  readonly blobs?: Pick<PodBlobs, 'claim' | 'loopBack'>;
  /** Called after each batch of steps. */
  onTurn?(): void;
  onNoted(envelope: Envelope<typeof NOTED>, wallUs: number): void;
  /** Called when a step throws. Its outputs are discarded and the node stops. */
  onBroken(error: unknown): void;
}

interface Arrival {
  readonly envelope: Envelope;
  readonly bytes: Uint8Array;
  release: Release | null | undefined;
}

const MAX_TIMER_MS = 2 ** 31 - 1;
/** A turn starts no further step after this time, because some steps read from the disk. */
const MAX_TURN_MS = 20;

export class Driver {
  readonly node: Node;
  steps = 0;
  /** Counts of undelivered messages from local devices and users, by reason. */
  readonly undelivered = new Map<string, number>();
  private readonly surroundings: DriverHost;
  private readonly encoder: Encoder;
  private readonly inbox = new Inbox<Arrival>();
  private readonly out = new Outbox();
  private readonly now: Now = { monoUs: 0, wallUs: 0 };
  private clocks = new Clocks();
  private turn: NodeJS.Immediate | null = null;
  private timer: NodeJS.Timeout | null = null;
  private alarmAtUs = NEVER_US;
  private isAlarmDue = false;
  private isRunning = false;
  /** What the current step has read from the archive. Null between steps, when reads are not inputs of the core. */
  private reads: Uint8Array[] | null = null;

  constructor(node: Node, surroundings: DriverHost) {
    this.node = node;
    this.surroundings = surroundings;
    this.encoder = new Encoder(node.pure);
    node.archive = {
      read: (shape, query) => {
        const result = query(surroundings.tables);
        this.reads?.push(this.encoder.document(shape, result));
        return result;
      },
    };
  }

  get waiting(): number {
    return this.inbox.size;
  }

  get dropped(): number {
    return this.inbox.dropped.reduce((sum, count) => sum + count, 0);
  }

  start(cause: Boot): void {
    this.isRunning = true;
    this.clocks = new Clocks();
    this.step('boot', null, () => boot(this.node, this.now, cause, this.out));
  }

  stop(): void {
    this.isRunning = false;
    if (this.timer !== null) clearTimeout(this.timer);
    if (this.turn !== null) clearImmediate(this.turn);
  }

  /** Queues an envelope from the network with its encoded bytes. Returns null, or the reason for rejecting it. */
  deliver(envelope: Envelope, bytes: Uint8Array): 'not running' | 'inbox full' | null {
    if (!this.isRunning) return 'not running';
    const arrival: Arrival = { envelope, bytes, release: null };
    if (!this.inbox.offer(classOfKind(envelope.kind), arrival)) return 'inbox full';
    arrival.release = this.surroundings.blobs?.claim(envelope);
    this.turn ??= setImmediate(() => this.takeTurn());
    return null;
  }

  /** Queues a local envelope, re-encoded so that the step sees exactly what is journaled. Returns an error or null. */
  deliverOwn(envelope: Envelope): string | null {
    const bytes = this.encoder.envelope(envelope);
    if (isPageOfPods(envelope)) return this.deliver(envelope, bytes);
    const arrived = new Envelope();
    const reason = decodeEnvelope(bytes, this.node.pure, arrived) ?? this.deliver(arrived, bytes);
    if (reason !== null) this.undelivered.set(reason, (this.undelivered.get(reason) ?? 0) + 1);
    return reason;
  }

  /** Returns the time that a step would see now. */
  readClocks(): Now {
    const now = { monoUs: 0, wallUs: 0 };
    this.clocks.read(now);
    return now;
  }

  /** Runs a bounded number of steps, so that sockets and timers are served between turns. */
  private takeTurn(): void {
    this.turn = null;
    const endMs = performance.now() + MAX_TURN_MS;
    for (let i = 0; i < STEPS_PER_TURN && this.isRunning; i++) {
      const arrival = this.inbox.take();
      if (arrival === undefined) break;
      const { envelope, bytes, release } = arrival;
      this.step('receive', bytes, () => receive(this.node, this.now, envelope, this.out));
      release?.();
      if (performance.now() > endMs) break;
    }
    // Queued envelopes go first, but a due timer runs in every turn so that it cannot starve.
    if (this.isAlarmDue && this.isRunning) {
      this.isAlarmDue = false;
      this.step('wake', null, () => wake(this.node, this.now, this.out));
    }
    this.surroundings.onTurn?.();
    if (this.inbox.size > 0 && this.isRunning) this.turn ??= setImmediate(() => this.takeTurn());
  }

  private step(cause: 'boot' | 'receive' | 'wake', input: Uint8Array | null, act: () => void): void {
    const { journal } = this.surroundings;
    this.clocks.read(this.now);
    this.steps++;
    const outputs: Uint8Array[] = [];
    const reads: Uint8Array[] = (this.reads = []);
    try {
      act();
      for (let i = 0; i < this.out.count; i++) outputs.push(this.encoder.envelope(this.out.at(i)));
    } catch (error) {
      this.isRunning = false;
      journal?.append({ cause, now: this.now, input, reads, outputs: [], broken: String(error) });
      this.surroundings.onBroken(error);
      return;
    } finally {
      this.reads = null;
    }
    journal?.append({ cause, now: this.now, input, reads, outputs, broken: null });
    outputs.forEach((bytes, i) => this.act(this.out.at(i), bytes));
    this.out.clear();
    this.setAlarm();
  }

  private act(envelope: Envelope, bytes: Uint8Array): void {
    envelope.sizeBytes = sizeOfEnvelope(envelope);
    if (envelope.kind === NOTED) this.surroundings.onNoted(envelope, this.now.wallUs);
    else if (envelope.to < 0) this.askDevice(copyEnvelope(envelope, new Envelope()));
    else if (envelope.to !== this.node.self) this.surroundings.send(envelope, bytes);
    else if (this.surroundings.blobs === undefined) this.deliverOwn(envelope);
    else this.surroundings.blobs.loopBack(envelope, (loaded) => this.deliverOwn(loaded));
  }

  private askDevice(asked: Envelope): void {
    this.surroundings.deviceOf(asked).handle(asked, (kind, body) => {
      const answer = copyEnvelope(asked, new Envelope());
      answer.from = asked.to;
      answer.to = this.node.self;
      this.deliverOwn(setPayload(answer, kind, body));
    });
  }

  private setAlarm(): void {
    const { wakeAtUs } = this.node;
    if (wakeAtUs === NEVER_US || wakeAtUs >= this.alarmAtUs || !this.isRunning) return;
    if (this.timer !== null) clearTimeout(this.timer);
    this.alarmAtUs = wakeAtUs;
    const delayMs = Math.min(MAX_TIMER_MS, Math.max(0, Math.ceil((wakeAtUs - this.now.monoUs) / 1_000)));
    this.timer = setTimeout(() => {
      this.timer = null;
      this.alarmAtUs = NEVER_US;
      this.isAlarmDue = true;
      this.turn ??= setImmediate(() => this.takeTurn());
    }, delayMs);
  }
}

/**
 * Returns true for loaded records of pods, which need no re-encoding: the disk has just decoded them, and the core never
 * mutates them. A copy would keep every pod in memory twice.
 */
function isPageOfPods({ kind, body }: Envelope): boolean {
  return (
    kind === LOADED && body.entries.every(({ record }) => record.pod !== null || record.podMetadata !== null)
  );
}
