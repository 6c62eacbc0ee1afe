import type { FaultKind, ResolvedFault } from '../scenario/faults/resolved-faults.ts';
import type { World } from '../world/world.ts';

/** Statistics of a fault: how often it was scheduled (armed) and started (fired), and what it affected. */
interface FaultCount {
  readonly label: string;
  readonly kind: FaultKind;
  /** If true, the verdict is `vacuous` unless the fault fires and affects something. */
  readonly mustFire: boolean;
  armed: number;
  fired: number;
  /** Time of the first start and the last end, or −1. An instantaneous fault ends when it starts. */
  beganUs: number;
  endedUs: number;
  /** Number of envelopes, nodes or other targets affected. */
  affected: number;
}

export interface ArmedFault<F extends ResolvedFault = ResolvedFault> extends FaultCount {
  readonly index: number;
  readonly fault: F;
  /** The key for this fault's random samples. It does not depend on the other faults. */
  readonly key: number;
  /** True between the fault's start and end. Never true for an instantaneous fault. */
  isActing: boolean;
  /** True while the fault has an effect. A flapping fault alternates between on and off while it is acting. */
  isOn: boolean;
  /** Number of times that a flapping fault has switched. */
  turns: number;
  /** The times at which the fault switched on and off, alternately. */
  readonly turnedUs: number[];
  /** For a `bandwidth` fault: when its last backlog of bulk data ends, and when its queue last dropped an envelope, or −1. */
  congestedUs: number;
  overflowedUs: number;
  /** Nodes that have not restarted since the fault ended. */
  stopped: readonly string[];
  /** The time at which the fault had ended and all the nodes that it stopped were ready again. */
  healedUs: number;
}

/** Implements one kind of fault. A handler updates only `affected`; `Faults` keeps the other counters. */
export interface FaultHandler<F extends ResolvedFault> {
  label(fault: F): string;
  begin(world: World, armed: ArmedFault<F>): void;
  /** Undoes `begin`. Instantaneous faults use `endInstantFault`. For a flapping fault, `begin` and `end` are called repeatedly. */
  end(world: World, armed: ArmedFault<F>): void;
}

export type FaultHandlers<F extends ResolvedFault> = {
  readonly [K in F['kind']]: FaultHandler<Extract<F, { readonly kind: K }>>;
};

/** Marks a fault as instantaneous. */
export function endInstantFault(): void {}
