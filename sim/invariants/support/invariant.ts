/**
 * The base class of all invariants. Each feature folder has one invariant per file, next to the models that they share.
 * `support/` has code for all features, and `all.ts` is the registration list.
 */
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import type { NOTED } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { ContentOrigin, Lineage } from '../../checks/lineage.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Promised } from '../fault-model/fault-model.ts';
import type { Holds } from '../fault-model/limits.ts';
import { COMMUNITY } from './constants.ts';

/** The wire code for success. All other codes are errors. */
export const OK = 0;
/** Errors after which a request may still be answered: a node that was not admitted or ready may accept a duplicate later. */
export const INDEFINITE: readonly number[] = [9, 10, 11, 12];

/** The events that an invariant subscribes to. Events without subscribers cost nothing. */
export interface Watches {
  /** Message kinds, observed just before a node or user handles them. */
  readonly handled?: readonly Kind[];
  /** Message kinds, observed when sent, whether or not they arrive. Includes requests to devices. */
  readonly sent?: readonly Kind[];
  /** Notes that nodes emit to their observer. */
  readonly notes?: readonly number[];
  /** Observe the end of every step of every node. */
  readonly steps?: true;
  /** Run once per simulated second. */
  readonly ticks?: true;
}

/** The envelopes that a check's `onSent` gets, according to its `watches`. */
export type Sent<Check extends { readonly watches: { readonly sent: readonly Kind[] } }> = Envelope<
  Check['watches']['sent'][number]
>;

/** The envelopes that a check's `onHandled` gets, according to its `watches`. */
export type Handled<Check extends { readonly watches: { readonly handled: readonly Kind[] } }> = Envelope<
  Check['watches']['handled'][number]
>;

/** Optional features of a scenario. `releases` means models that are distributed during the run. */
export type Subject = 'pods' | 'agents' | 'releases' | 'decisions' | 'streams';

/** See `Guarantee` and `InternalCheck`. */
export type Tier = 'guarantee' | 'internal';

/** One violation of an invariant. */
export interface Violation {
  /** Simulated time of the violation. */
  readonly atUs: number;
  /** Number of the event in which it was detected. */
  readonly event: number;
  /** Description of the violation. */
  readonly what: string;
  /** Id of the user request involved, if any. */
  readonly request?: string;
}

/** Maximum number of violations stored per invariant. The rest are only counted. */
const MAX_KEPT = 20;

/**
 * A property that is checked throughout a run.
 *
 * An invariant observes messages, disks and node state, and must not change them. It computes expected values without
 * the core's logic, so that the two do not share bugs. `checked` counts the opportunities for a violation; zero means
 * that the run did not exercise the invariant.
 */
export abstract class Invariant {
  abstract readonly name: string;
  abstract readonly tier: Tier;
  /** The property, as one sentence. */
  abstract readonly promise: string;
  /** When the property must hold. If its parts differ, this is the weakest, and the others use `violateAlways`. */
  abstract readonly holds: Holds;
  /** Must be the same in every run. */
  abstract readonly watches: Watches;
  /** The feature that a scenario needs for this invariant to apply. If absent, the invariant applies to every run. */
  declare readonly subject?: Subject;
  checked = 0;
  violated = 0;
  readonly breaches: Violation[] = [];
  /** The first few different ways in which the property was broken beyond the fault model. */
  readonly losses: Violation[] = [];
  protected readonly lineage: Lineage;

  constructor(lineage: Lineage) {
    this.lineage = lineage;
  }

  /** @param cause the event whose handling sent the envelope */
  onHandled?(world: World, envelope: Envelope, cause: number): void;
  onSent?(world: World, envelope: Envelope): void;
  onNoted?(world: World, envelope: Envelope<typeof NOTED>): void;
  /** @param monoUs the node's monotonic clock during the step */
  onStep?(world: World, machine: Machine, monoUs: number): void;
  onTick?(world: World): void;
  /** Discards the state of the first `requests` requests, which ended long ago. `nodes` is the number of nodes. */
  onReleased?(requests: number, nodes: number): void;

  /** Reports a violation, or a loss if the run has exceeded a limit that the property relies on. */
  protected violate(world: World, what: string, asked?: ContentOrigin): void {
    this.violateFor({}, world, what, asked);
  }

  /** Like `violate`, but ignores the limits that were exceeded before the promise was made, or elsewhere. */
  protected violateFor(promised: Promised, world: World, what: string, asked?: ContentOrigin): void {
    const { limits } = this.holds;
    if (limits.length === 0 || !world.faultModel.isExceeded(limits, promised))
      this.violateAlways(world, what, asked);
    else if (this.losses.length < MAX_KEPT && this.losses.every((loss) => loss.what !== what))
      this.losses.push({ atUs: world.nowUs, event: world.events, what });
  }

  protected violateAlways(
    { nowUs, events }: Pick<World, 'nowUs' | 'events'>,
    what: string,
    asked?: ContentOrigin,
  ): void {
    this.violated++;
    if (this.breaches.length >= MAX_KEPT) return;
    const request = asked === undefined || 'label' in asked ? {} : { request: idOf(asked) };
    this.breaches.push({ atUs: nowUs, event: events, what, ...request });
  }
}

/** An invariant that users and operators rely on. Lint keeps it and its helpers out of the nodes' memory. */
export abstract class Guarantee extends Invariant {
  readonly tier = 'guarantee';
}

/** An invariant that tests a mechanism of this implementation, and so finds bugs closer to their cause. */
export abstract class InternalCheck extends Invariant {
  readonly tier = 'internal';
}

export function deleteKeysBelow(limit: number, ...tables: (Map<number, unknown> | Set<number>)[]): void {
  for (const table of tables) for (const key of table.keys()) if (key < limit) table.delete(key);
}

function idOf({ index }: { readonly index: number }): string {
  return `r${index + 1}`;
}

export function labelOf(asked: ContentOrigin): string {
  return 'label' in asked ? asked.label : `request ${idOf(asked)} for ${asked.want.model}`;
}

/** A selector covers a region and its subregions: `eu` covers `eu/fr`, but not `europe`. */
export function isCovered(region: string, selectors: readonly string[]): boolean {
  for (const selector of selectors) {
    if (!region.startsWith(selector)) continue;
    if (region.length === selector.length || region[selector.length] === '/') return true;
  }
  return false;
}

/** Returns the trust level that a request needs. Pods hold personal data, so they need at least `community` (R8.1-2). */
export function trustFor({ minTrust, pods }: Pick<RequestSpec, 'minTrust' | 'pods'>): number {
  return pods.length > 0 ? Math.max(minTrust, COMMUNITY) : minTrust;
}
