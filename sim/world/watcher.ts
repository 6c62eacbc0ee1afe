import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Machine } from './machine.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { World } from './world.ts';

/** Why an envelope was not handled. */
export type Fate =
  | 'cut'
  | 'lost'
  | 'queue full'
  | 'down'
  | 'inbox full'
  /** The receiver speaks another version of the wire format. */
  | 'other version'
  /** Sent in the name of another, whose signature it cannot bear. */
  | 'forged'
  /** A malicious receiver keeps it from its own node. */
  | 'withheld';

/** Who wants to see a run as it happens. All times are the world's, µs. Nothing in the world depends on it. */
export interface Watcher {
  /** An envelope was handled by a node or a user; `cause` is the event whose handling sent it. */
  onHandled?(world: World, envelope: Envelope, event: number, cause: number): void;
  /** A node or a user sends an envelope, or a node asks a device; nothing is said yet of whether it arrives. */
  onSent?(world: World, envelope: Envelope): void;
  /** A step is over; the node's steady clock showed `monoUs`. */
  onStep?(world: World, machine: Machine, monoUs: number): void;
  onDropped?(world: World, envelope: Envelope, fate: Fate): void;
  onNoted?(world: World, envelope: Envelope): void;
  onAnnounced?(world: World, event: WorldEvent, subject: string): void;
}

/** Two watchers as one, the first told first. */
export class BothWatchers implements Required<Watcher> {
  private readonly first: Watcher;
  private readonly second: Watcher;

  constructor(first: Watcher, second: Watcher) {
    this.first = first;
    this.second = second;
  }

  onHandled(world: World, envelope: Envelope, event: number, cause: number): void {
    this.first.onHandled?.(world, envelope, event, cause);
    this.second.onHandled?.(world, envelope, event, cause);
  }

  onSent(world: World, envelope: Envelope): void {
    this.first.onSent?.(world, envelope);
    this.second.onSent?.(world, envelope);
  }

  onStep(world: World, machine: Machine, monoUs: number): void {
    this.first.onStep?.(world, machine, monoUs);
    this.second.onStep?.(world, machine, monoUs);
  }

  onDropped(world: World, envelope: Envelope, fate: Fate): void {
    this.first.onDropped?.(world, envelope, fate);
    this.second.onDropped?.(world, envelope, fate);
  }

  onNoted(world: World, envelope: Envelope): void {
    this.first.onNoted?.(world, envelope);
    this.second.onNoted?.(world, envelope);
  }

  onAnnounced(world: World, event: WorldEvent, subject: string): void {
    this.first.onAnnounced?.(world, event, subject);
    this.second.onAnnounced?.(world, event, subject);
  }
}
