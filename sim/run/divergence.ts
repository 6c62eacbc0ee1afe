/** Finds the first event at which the runs of two scenarios differ, by replaying both. It also runs in a browser. */
import type { Envelope } from '../../core/kernel/envelope.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { nameAccount } from '../base/names.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { Frame } from '../record/frame.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Fate, Watcher, World } from '../world/world.ts';
import { Simulation } from './simulate.ts';

export type Pair<T> = readonly [a: T, b: T];

/** A message that was delivered or dropped, or a node that stopped or became ready. */
export interface ComparedEvent {
  readonly timeUs: number;
  /** The number of the event in its run, as in trace.jsonl. It is not compared, because timers shift it. */
  readonly event: number;
  readonly what: 'delivered' | 'dropped' | 'node.down' | 'node.ready';
  /** The receiver of the message, or the node that stopped or became ready. */
  readonly to: string;
  readonly message?: {
    readonly kind: string;
    readonly from: string;
    /** The sequence number and the attempt of the message's request. */
    readonly n: number;
    readonly attempt: number;
    /** The request, agent or pod that the message belongs to, e.g. `request r108`. */
    readonly account: string | null;
    /** The body as JSON. */
    readonly body: string;
    readonly dropped: Fate | null;
  };
}

export interface FirstDifference {
  /** The time of the earlier of the two events. It is negative during the warm-up of a settled start. */
  readonly atUs: number;
  /** The number of equal events before the difference. */
  readonly equalEvents: number;
  /** Each run's next event, or null if it has none in the same simulated second. */
  readonly events: Pair<ComparedEvent | null>;
}

export interface ReplayStep {
  readonly nowUs: number;
  /** The frames of both replays for this second, so that the caller can check them against a recording. */
  readonly frames: Pair<Frame | null>;
}

/**
 * Replays two scenarios in lockstep up to `untilUs`, and yields after each simulated second. Returns their first
 * difference, or null if there is none.
 */
export function* replayToDivergence(
  scenarios: Pair<ResolvedScenario>,
  untilUs: number,
): Generator<ReplayStep, FirstDifference | null> {
  const [a, b] = scenarios.map((scenario) => new Replay(scenario, untilUs));
  let equalEvents = 0;
  for (let nowUs = 0; nowUs < untilUs && !a.simulation.isDone && !b.simulation.isDone;) {
    const left = a.nextSecond();
    const right = b.nextSecond();
    nowUs = Math.min(a.simulation.world.nowUs, b.simulation.world.nowUs);
    yield { nowUs, frames: [a.frame, b.frame] };
    for (let i = 0; i < Math.max(left.length, right.length); i++, equalEvents++) {
      const difference = differenceOf(left[i] ?? null, right[i] ?? null, equalEvents);
      if (difference !== null) return difference;
    }
  }
  return null;
}

/** Compares the events that follow `equalEvents` equal ones. Returns null if they are equal too. */
export function differenceOf(
  a: ComparedEvent | null,
  b: ComparedEvent | null,
  equalEvents: number,
): FirstDifference | null {
  if (a === b || (a !== null && b !== null && isSame(a, b))) return null;
  return { atUs: Math.min(a?.timeUs ?? Infinity, b?.timeUs ?? Infinity), equalEvents, events: [a, b] };
}

const MESSAGE_FIELDS = ['kind', 'from', 'n', 'attempt', 'account', 'body', 'dropped'] as const;

function isSame(a: ComparedEvent, b: ComparedEvent): boolean {
  if (a.timeUs !== b.timeUs || a.what !== b.what || a.to !== b.to) return false;
  return MESSAGE_FIELDS.every((field) => a.message?.[field] === b.message?.[field]);
}

const DEVICE_NAMES = ['', 'DISK', 'ACCELERATOR', 'OBSERVER', 'KEYS', 'NETWORK'];

class Replay implements Watcher {
  readonly simulation: Simulation;
  frame: Frame | null = null;
  private events: ComparedEvent[] = [];
  private readonly untilUs: number;

  constructor(scenario: ResolvedScenario, untilUs: number) {
    this.untilUs = untilUs;
    const reel = { frame: (frame: Frame) => (this.frame = frame), story: () => {}, fact: () => {} };
    this.simulation = new Simulation(scenario, {
      reel,
      watchers: [this],
      checks: 'guarantees',
      keepsRequests: false,
    });
  }

  /** Simulates one second and returns its events. The first call also returns the events of the warm-up. */
  nextSecond(): readonly ComparedEvent[] {
    this.simulation.advance();
    const { events } = this;
    this.events = [];
    return events;
  }

  onHandled(world: World, envelope: Envelope): void {
    this.addMessage(world, envelope, null);
  }

  onDropped(world: World, envelope: Envelope, fate: Fate): void {
    this.addMessage(world, envelope, fate);
  }

  onAnnounced({ nowUs, events }: World, what: WorldEvent, subject: string): void {
    if (nowUs <= this.untilUs && (what === 'node.down' || what === 'node.ready'))
      this.events.push({ timeUs: nowUs, event: events, what, to: subject });
  }

  private addMessage(world: World, envelope: Envelope, dropped: Fate | null): void {
    if (world.nowUs > this.untilUs) return;
    const nameOf = (peer: number): string =>
      peer < 0 ? DEVICE_NAMES[-peer] : (world.identities.names[peer] ?? `peer ${peer}`);
    const { kind, from, to, n, attempt, body } = envelope;
    this.events.push({
      timeUs: world.nowUs,
      event: world.events,
      what: dropped === null ? 'delivered' : 'dropped',
      to: nameOf(to),
      message: {
        kind: nameOfKind(kind),
        from: nameOf(from),
        n,
        attempt,
        account: nameAccount(world, envelope),
        body: JSON.stringify(body ?? null),
        dropped,
      },
    });
  }
}
