import type { Envelope } from '../../core/kernel/envelope.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import type { Asked, Lineage } from '../checks/lineage.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { FaultKind } from '../scenario/faults/resolved-faults.ts';

/** The code on the wire of a request that ended well; all others are errors. */
export const OK = 0;
/** Codes after which there may be an answer all the same: who was in no cluster, or not ready, may be when a copy of the question comes. */
export const INDEFINITE: readonly number[] = [9, 10, 11, 12];

/** What an invariant wants to see. What nobody watches costs nothing. */
export interface Watches {
  /** Kinds of envelopes, when a node or a user is about to handle them. */
  readonly handled?: readonly number[];
  /** Kinds of envelopes, when a node or a user sends them, whether they arrive or not; devices are asked, too. */
  readonly sent?: readonly number[];
  /** What nodes note to their observer. */
  readonly notes?: readonly number[];
  /** Every step of every node, after it. */
  readonly steps?: true;
  /** Once a simulated second. */
  readonly ticks?: true;
}

/** Parts that many scenarios lack. `releases` are of models that move. */
export type Subject = 'pods' | 'agents' | 'releases' | 'decisions' | 'streams';

/**
 * A `guarantee` is a property that users and operators rely on. An `internal` check tests a mechanism of this
 * implementation, and finds bugs closer to their cause.
 */
export type Tier = 'guarantee' | 'internal';

/** Something that must not happen, and when it did. */
export interface Breach {
  /** When. */
  readonly atUs: number;
  /** In which event of the run. */
  readonly event: number;
  /** What happened, in words. */
  readonly what: string;
  /** Id of the user's request that it is about, if it is about one. */
  readonly request?: string;
}

/** How many breaches are kept in full. */
const MAX_KEPT = 20;

/**
 * One promise, judged by what the world knows. It never calls the code that it judges, and nothing in the world depends on
 * it. `checked` counts the occasions on which the promise could have been broken: none, and the run says nothing about it.
 */
export abstract class Invariant {
  abstract readonly name: string;
  abstract readonly tier: Tier;
  /** In a sentence. */
  abstract readonly promise: string;
  /** The same in every run. */
  abstract readonly watches: Watches;
  /** What a scenario must have for there to be anything to judge. Absent: it judges every run. */
  declare readonly subject?: Subject;
  checked = 0;
  violated = 0;
  readonly breaches: Breach[] = [];
  protected readonly lineage: Lineage;

  constructor(lineage: Lineage) {
    this.lineage = lineage;
  }

  /** @param cause the event whose handling sent the envelope */
  onHandled?(world: World, envelope: Envelope, cause: number): void;
  onSent?(world: World, envelope: Envelope): void;
  onNoted?(world: World, envelope: Envelope): void;
  /** @param monoUs what the node's steady clock showed */
  onStep?(world: World, machine: Machine, monoUs: number): void;
  onTick?(world: World): void;

  protected violate({ nowUs, events }: Pick<World, 'nowUs' | 'events'>, what: string, asked?: Asked): void {
    this.violated++;
    if (this.breaches.length >= MAX_KEPT) return;
    const request = asked === undefined || 'label' in asked ? {} : { request: idOf(asked) };
    this.breaches.push({ atUs: nowUs, event: events, what, ...request });
  }
}

/** Under which a run keeps what became of a request. */
function idOf({ index }: { readonly index: number }): string {
  return `r${index + 1}`;
}

/** How a request is called in reports. */
export function labelOf(asked: Asked): string {
  return 'label' in asked ? asked.label : `request ${idOf(asked)} for ${asked.want.model}`;
}

/** A selector covers a region, and all regions below it: `eu` covers `eu/fr`, not `europe`. */
export function isCovered(region: string, selectors: readonly string[]): boolean {
  for (const selector of selectors) {
    if (!region.startsWith(selector)) continue;
    if (region.length === selector.length || region[selector.length] === '/') return true;
  }
  return false;
}

/** Names of nodes, by what the faults of a run do to their disks. */
type HarmedDisks = Readonly<Record<'lying' | 'regressing' | 'forgetting' | 'full', ReadonlySet<string>>>;

const harmedDisks = new WeakMap<World['scenario'], HarmedDisks>();

function harmedDisksOf({ scenario }: World): HarmedDisks {
  let harmed = harmedDisks.get(scenario);
  if (harmed === undefined) harmedDisks.set(scenario, (harmed = findHarmedDisks(scenario)));
  return harmed;
}

function findHarmedDisks({ faults }: World['scenario']): HarmedDisks {
  const harmedBy = (...kinds: FaultKind[]): Set<string> =>
    new Set(faults.flatMap((fault) => (kinds.includes(fault.kind) && 'nodes' in fault ? fault.nodes : [])));
  return {
    lying: harmedBy('lostWrite'),
    regressing: harmedBy('lostWrite', 'restore'),
    forgetting: harmedBy('lostWrite', 'restore', 'bitRot', 'tornWrite'),
    full: harmedBy('fullDisk'),
  };
}

/** Whether the disk of a node, or of any, says somewhere in this run that it has synced what it has not. */
export function hasLied(world: World, name?: string): boolean {
  const { lying } = harmedDisksOf(world);
  return name === undefined ? lying.size > 0 : lying.has(name);
}

/** Whether the disk of a node may bring back what was: it lies about what it has synced, or a backup of it is put back. */
export function mayRegress(world: World, name: string): boolean {
  return harmedDisksOf(world).regressing.has(name);
}

/** Whether a disk was full at some time: it keeps nothing for the next start then. */
export function hadFullDisk(world: World, name: string): boolean {
  return harmedDisksOf(world).full.has(name);
}

/** Whether the disk of a node may lose what it has kept, or bring back what was. */
export function mayForget(world: World, name: string): boolean {
  return harmedDisksOf(world).forgetting.has(name);
}

/** Data of others are personal: a request with pods is for the community or more, whatever its user asks for (R8.1-2). */
export function trustFor({ minTrust, pods }: Pick<RequestSpec, 'minTrust' | 'pods'>): number {
  return pods.length > 0 ? Math.max(minTrust, COMMUNITY) : minTrust;
}
const COMMUNITY = 3;
