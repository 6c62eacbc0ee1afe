import type { Envelope } from '../../core/kernel/envelope.ts';
import type { NOTED } from '../../core/schema/kinds.ts';
import type { Machine } from './machine.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { World } from './world.ts';
import type { Mark } from '../../core/kernel/marks.ts';

/** The reason why an envelope was dropped. */
export type Fate =
  | 'cut'
  | 'lost'
  | 'queue full'
  | 'down'
  | 'inbox full'
  /** The receiver uses a different wire format version. */
  | 'other version'
  /** The sender's identity was forged. */
  | 'forged'
  /** The adversary at a Byzantine receiver discarded it. */
  | 'withheld'
  /** The receiver had no room in memory for its pod data. */
  | 'buffer full'
  /** The sender could not read its pod data from disk. */
  | 'damaged';

/**
 * Observes a run. All callbacks are optional and must not modify the world. Envelope objects are reused, so copy any
 * that you keep.
 */
export interface Watcher {
  /** Called when a node or user handles an envelope. `cause` is the number of the event that sent it. */
  onHandled?(world: World, envelope: Envelope, event: number, cause: number): void;
  /** Called when a node or user sends an envelope, including to a device. The envelope may still be dropped. */
  onSent?(world: World, envelope: Envelope): void;
  /** Called after each node step. `monoUs` is the node's monotonic clock during the step. */
  onStep?(world: World, machine: Machine, monoUs: number): void;
  /** Called during a step for each assertion of the named invariant. `failure` is null if the assertion holds. */
  onAsserted?(world: World, machine: Machine, name: string, failure: string | null): void;
  /** Called when an honest node reaches a coverage mark in a checked run. */
  onMarked?(name: Mark): void;
  /** Called when an envelope is dropped. `sentEvent` is the number of the event that sent it. */
  onDropped?(world: World, envelope: Envelope, fate: Fate, sentEvent: number): void;
  onNoted?(world: World, envelope: Envelope<typeof NOTED>): void;
  onAnnounced?(world: World, event: WorldEvent, subject: string): void;
}

/** Forwards every callback to two watchers in order. */
export class WatcherPair implements Required<Watcher> {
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

  onAsserted(world: World, machine: Machine, name: string, failure: string | null): void {
    this.first.onAsserted?.(world, machine, name, failure);
    this.second.onAsserted?.(world, machine, name, failure);
  }

  onMarked(name: Mark): void {
    this.first.onMarked?.(name);
    this.second.onMarked?.(name);
  }

  onDropped(world: World, envelope: Envelope, fate: Fate, sentEvent: number): void {
    this.first.onDropped?.(world, envelope, fate, sentEvent);
    this.second.onDropped?.(world, envelope, fate, sentEvent);
  }

  onNoted(world: World, envelope: Envelope<typeof NOTED>): void {
    this.first.onNoted?.(world, envelope);
    this.second.onNoted?.(world, envelope);
  }

  onAnnounced(world: World, event: WorldEvent, subject: string): void {
    this.first.onAnnounced?.(world, event, subject);
    this.second.onAnnounced?.(world, event, subject);
  }
}
