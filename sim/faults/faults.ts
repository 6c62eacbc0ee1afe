import { READY } from '../../core/node/node-state.ts';
import { endInstantFault, type ArmedFault, type FaultHandler, type FaultHandlers } from './fault-handler.ts';
import { LINK_HANDLERS } from './link-faults.ts';
import { NODE_HANDLERS } from './node-faults.ts';
import type { ResolvedFault, ResolvedFlap } from '../scenario/faults/resolved-faults.ts';
import { drawKeyed, keyOfName, valueAtQuantile } from '../engine/seeds.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { World } from '../world/world.ts';
import type { Machine } from '../world/machine.ts';

/** The handlers for all fault kinds. A new kind needs an entry in one of these tables and in the scenario language. */
const HANDLERS: FaultHandlers<ResolvedFault> = { ...LINK_HANDLERS, ...NODE_HANDLERS };

/** The cast is needed because TypeScript cannot correlate a fault with the handler for its kind. */
function handlerOf(fault: ResolvedFault): FaultHandler<ResolvedFault> {
  return HANDLERS[fault.kind] as FaultHandler<ResolvedFault>;
}

/** Fault actions. The schedule slot is `4 * index + action`. */
const BEGIN = 0;
const END = 1;
/** Toggles a flapping fault. */
const TURN = 2;

/** Injects a scenario's faults: schedules them, calls their handlers and keeps their statistics. */
export class Faults {
  readonly counts: readonly ArmedFault[];
  /** The faults, and the planned outages of scaled nodes. To other nodes, such an outage looks like a crash. */
  readonly disruptions: ArmedFault[];
  /** The salvaged machines, with the time in the world and by their own clocks. */
  readonly salvages: { readonly machine: number; readonly atUs: number; readonly wallUs: number }[] = [];
  /** The forward jumps of wall clocks that monotonic clocks have followed. */
  readonly clockJumps: { readonly machine: Machine; readonly atUs: number; readonly byUs: number }[] = [];
  private readonly world: World;
  /** For each event type, maps each fault that it triggers to the number of occurrences left before the fault starts. */
  private readonly waiting = new Map<string, Map<ArmedFault, number>>();

  constructor(world: World) {
    this.world = world;
    const keys = new Set<number>();
    this.counts = world.scenario.faults.map((fault, index) => arm(fault, index, keyOf(fault, keys)));
    this.disruptions = [...this.counts];
  }

  start(): void {
    for (const armed of this.counts) {
      const { fault } = armed;
      if (fault.after === undefined) {
        this.schedule(armed, fault.atUs, BEGIN);
        if ('untilUs' in fault && fault.untilUs !== null) this.schedule(armed, fault.untilUs, END);
        continue;
      }
      const { event, nth } = fault.after;
      const others = this.waiting.get(event);
      if (others === undefined) this.waiting.set(event, new Map([[armed, nth]]));
      else others.set(armed, nth);
    }
  }

  act(slot: number): void {
    const armed = this.counts[slot >> 2];
    switch (slot & 3) {
      case BEGIN:
        this.begin(armed);
        return;
      case END:
        if (armed.isActing) this.end(armed);
        return;
      case TURN:
        if (armed.isActing) this.turn(armed);
    }
  }

  /** Creates the record of one node's planned outages. The caller stops and starts the node. */
  addPlannedOutage(node: string): ArmedFault {
    const outage = arm({ kind: 'crash', nodes: [node], atUs: 0, untilUs: null }, this.disruptions.length, 0);
    this.disruptions.push({ ...outage, label: 'stopped by the scaling policy' });
    return this.disruptions.at(-1)!;
  }

  setPlannedOutage(outage: ArmedFault, isOn: boolean): void {
    if (outage.isOn === isOn) return;
    outage.isOn = outage.isActing = isOn;
    if (!isOn) outage.endedUs = this.world.nowUs;
    else if (outage.fired++ === 0) outage.beganUs = this.world.nowUs;
  }

  /** Ends the matching active faults and returns their number. */
  endAll(isMeant: (armed: ArmedFault) => boolean): number {
    const meant = this.counts.filter((armed) => armed.isActing && isMeant(armed));
    for (const armed of meant) this.end(armed);
    return meant.length;
  }

  onAnnounced(event: WorldEvent, subject: string): void {
    if (event === 'node.ready') this.noteReady(subject);
    const waiting = this.waiting.get(event);
    if (waiting === undefined) return;
    const { nowUs } = this.world;
    for (const [armed, left] of waiting) {
      const { atUs, after } = armed.fault;
      const { of, delayUs, forUs } = after!;
      if (nowUs < atUs || (of.length > 0 && !of.includes(subject))) continue;
      if (left > 1) {
        waiting.set(armed, left - 1);
        continue;
      }
      waiting.delete(armed);
      // Wait at least 1 µs, because faults run first among simultaneous events and this instant has already begun.
      const beginsUs = nowUs + Math.max(1, delayUs);
      this.schedule(armed, beginsUs, BEGIN);
      if (forUs !== null) this.schedule(armed, beginsUs + forUs, END);
    }
  }

  private schedule({ index }: ArmedFault, atUs: number, what: number): void {
    this.world.scheduleFault(atUs, 4 * index + what);
  }

  private begin(armed: ArmedFault): void {
    armed.isActing = handlerOf(armed.fault).end !== endInstantFault;
    armed.beganUs = this.world.nowUs;
    this.world.users.totals.onFaultBegun();
    this.world.users.measured.onFaultBegun();
    if (!armed.isActing) armed.endedUs = this.world.nowUs;
    this.announce('fault.begun', armed);
    this.turn(armed);
    if (armed.isActing) return;
    this.setOn(armed, false);
    this.noteStopped(armed);
  }

  /** Toggles a fault. If it flaps, schedules the next toggle. */
  private turn(armed: ArmedFault): void {
    const { fault } = armed;
    this.setOn(armed, !armed.isOn);
    if (armed.isOn) {
      armed.fired++;
      handlerOf(fault).begin(this.world, armed);
    } else handlerOf(fault).end(this.world, armed);
    if (!('flap' in fault) || fault.flap === undefined) return;
    const turnUs = this.world.nowUs + this.turnUs(armed, fault.flap);
    armed.turns++;
    this.schedule(armed, turnUs, TURN);
  }

  private setOn(armed: ArmedFault, isOn: boolean): void {
    if (armed.isOn !== isOn) armed.turnedUs.push(this.world.nowUs);
    armed.isOn = isOn;
  }

  private turnUs({ isOn, key, turns }: ArmedFault, { onUs, offUs }: ResolvedFlap): number {
    return valueAtQuantile(isOn ? onUs : offUs, drawKeyed(this.world.roots.nemesis, key, turns));
  }

  private end(armed: ArmedFault): void {
    armed.isActing = false;
    armed.endedUs = this.world.nowUs;
    if (armed.isOn) handlerOf(armed.fault).end(this.world, armed);
    this.setOn(armed, false);
    this.noteStopped(armed);
    this.announce('fault.ended', armed);
  }

  private noteStopped(armed: ArmedFault): void {
    const { fault } = armed;
    armed.healedUs = this.world.nowUs;
    if (!('nodes' in fault)) return;
    armed.stopped = this.world.machines
      .filter(({ spec, isUp, node }) => fault.nodes.includes(spec.name) && !(isUp && node.phase === READY))
      .map(({ spec }) => spec.name);
  }

  private noteReady(name: string): void {
    for (const armed of this.counts) {
      if (!armed.stopped.includes(name)) continue;
      armed.stopped = armed.stopped.filter((other) => other !== name);
      armed.healedUs = this.world.nowUs;
    }
  }

  private announce(event: 'fault.begun' | 'fault.ended', { fault }: ArmedFault): void {
    if (fault.name !== undefined) this.world.announce(event, fault.name);
  }
}

function arm(fault: ResolvedFault, index: number, key: number): ArmedFault {
  return {
    index,
    fault,
    key,
    label: labelOfFault(fault),
    kind: fault.kind,
    mustFire: fault.mustFire === true,
    armed: 1,
    fired: 0,
    beganUs: -1,
    endedUs: -1,
    affected: 0,
    isActing: false,
    isOn: false,
    turns: 0,
    turnedUs: [],
    congestedUs: -1,
    overflowedUs: -1,
    stopped: [],
    healedUs: -1,
  };
}

/** Fields that are excluded from a fault's random key. */
const TIMES: readonly string[] = ['untilUs', 'flap', 'after', 'name', 'mustFire'];

/**
 * Returns the key for a fault's random samples. The key ignores other faults and the end time, so adding or extending a
 * fault leaves other samples unchanged. Identical faults still get different keys.
 */
function keyOf(fault: ResolvedFault, taken: Set<number>): number {
  const fields = Object.entries(fault)
    .filter(([name]) => !TIMES.includes(name))
    .sort(([left], [right]) => (left < right ? -1 : 1));
  let text = JSON.stringify(fields);
  while (taken.has(keyOfName(text))) text += '+';
  taken.add(keyOfName(text));
  return keyOfName(text);
}

export function labelOfFault(fault: ResolvedFault): string {
  const label = handlerOf(fault).label(fault);
  return fault.name === undefined ? label : `${fault.name}: ${label}`;
}
