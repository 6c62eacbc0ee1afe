import type { Envelope } from '../../core/kernel/envelope.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { nameAccount } from '../base/names.ts';
import type { Fate, Watcher, World } from '../world/world.ts';
import { TopicFinder } from './message-topics.ts';

/** The number of recent events whose times are remembered. */
const RECENT_EVENTS = 1 << 20;
const DEVICE_NAMES = ['', 'DISK', 'ACCELERATOR', 'OBSERVER', 'KEYS', 'NETWORK'];

/** One line of trace.jsonl. */
export interface EnvelopeLine {
  /** The event that handled the envelope. Null if it was dropped. */
  readonly event: number | null;
  /** The event that sent the envelope or, if it was dropped, the event that dropped it. */
  readonly cause: number;
  /** Why the envelope was dropped. Null if it was handled. */
  readonly dropped: Fate | null;
  /** When the envelope was handled or dropped. */
  readonly timeUs: number;
  /** Message type and operation. */
  readonly kind: string;
  /** The sender: a node, a user or a device. */
  readonly from: string;
  /** The receiver: a node, a user or a device. */
  readonly to: string;
  /** The request id: its origin, the origin's boot number and a sequence number. */
  readonly request: readonly [origin: string, boot: number, n: number];
  /** The request, agent or pod that the envelope belongs to, e.g. `request r108`. Otherwise null. */
  readonly account: string | null;
  /** The request's attempt number. */
  readonly attempt: number;
  /** Encoded size. */
  readonly sizeBytes: number;
  /** The event that sent the envelope, even if it was dropped later. Absent in older runs. */
  readonly sentEvent?: number;
  /** When the envelope was sent. Absent in older runs, for a device's reply, and if more than a million events have passed since. */
  readonly sentUs?: number;
  /** The subjects of the envelope, e.g. `request:r108` or `deletion:france/pod-3`. Absent in older runs. */
  readonly topics?: readonly string[];
  /** Short descriptions of its documents or its error, if it has a topic. Absent in older runs. */
  readonly contents?: readonly string[];
  /** The message body. Nodes appear as numbers, which match `peer` in `nodes.csv`. */
  readonly body: unknown;
}

/** Describes each handled or dropped envelope as a line of trace.jsonl. */
export abstract class Tracer implements Watcher {
  /** Envelopes outside this range of times are skipped. */
  protected fromUs = -Infinity;
  protected untilUs = Infinity;
  private readonly topics = new TopicFinder();
  private readonly sendTimesUs = new Float64Array(RECENT_EVENTS).fill(NaN);

  protected abstract write(line: EnvelopeLine): void;

  onSent(world: World): void {
    this.sendTimesUs[world.events % RECENT_EVENTS] = world.nowUs;
  }

  onHandled(world: World, envelope: Envelope, event: number, cause: number): void {
    if (this.isWanted(world))
      this.write({ event, cause, dropped: null, ...this.describe(world, envelope, cause) });
  }

  onDropped(world: World, envelope: Envelope, dropped: Fate, sentEvent: number): void {
    if (this.isWanted(world))
      this.write({ event: null, cause: world.events, dropped, ...this.describe(world, envelope, sentEvent) });
  }

  private isWanted({ nowUs }: World): boolean {
    return nowUs >= this.fromUs && nowUs <= this.untilUs;
  }

  private describe(
    world: World,
    envelope: Envelope,
    sentEvent: number,
  ): Omit<EnvelopeLine, 'event' | 'dropped' | 'cause'> {
    const nameOf = (peer: number): string =>
      peer < 0 ? DEVICE_NAMES[-peer] : (world.identities.names[peer] ?? `peer ${peer}`);
    const { kind, from, to, origin, originBoot, n, attempt, sizeBytes, body } = envelope;
    // A device's own events, such as the one that produces a piece, do not pass through `onSent`.
    const isKnown = from >= 0 && world.events - sentEvent < RECENT_EVENTS;
    const sentUs = isKnown ? this.sendTimesUs[sentEvent % RECENT_EVENTS] : NaN;
    return {
      timeUs: world.nowUs,
      kind: nameOfKind(kind),
      from: nameOf(from),
      to: nameOf(to),
      request: [nameOf(origin), originBoot, n],
      account: nameAccount(world, envelope),
      attempt,
      sizeBytes,
      sentEvent,
      ...(Number.isNaN(sentUs) ? {} : { sentUs }),
      ...this.topics.of(world, envelope),
      body,
    };
  }
}
