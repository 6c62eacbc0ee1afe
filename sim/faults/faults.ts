import { READY } from '../../core/node/node-state.ts';
import { endNothing, type ArmedFault, type Harm, type Harms } from './fault-handler.ts';
import { LINK_HARMS } from './link-faults.ts';
import { NODE_HARMS } from './node-faults.ts';
import type { ResolvedFault, ResolvedFlap } from '../scenario/faults/resolved-faults.ts';
import { drawKeyed, keyOfName, valueAtQuantile } from '../engine/seeds.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { World } from '../world/world.ts';

/** Every kind of harm there is. A new kind is an entry in one of these, and in the scenario language. */
const HARMS: Harms<ResolvedFault> = { ...LINK_HARMS, ...NODE_HARMS };

/** The harm of one fault: a kind and its fault always go together, which a type cannot tell here. */
function harmOf(fault: ResolvedFault): Harm<ResolvedFault> {
  return HARMS[fault.kind] as Harm<ResolvedFault>;
}

/** What is to be done with a fault; its slot in the schedule is four times its number, and this. */
const BEGIN = 0;
const END = 1;
/** It flaps: on if it is off, off if it is on. */
const TURN = 2;

/** The harm that a scenario plans, carried out: each fault is counted as armed, fired, and by what it touched. */
export class Faults {
  readonly counts: readonly ArmedFault[];
  private readonly world: World;
  /** Faults that wait for an event, by its kind, and how many of those that they wait for each has still to see. */
  private readonly waiting = new Map<string, Map<ArmedFault, number>>();

  constructor(world: World) {
    this.world = world;
    const keys = new Set<number>();
    this.counts = world.scenario.faults.map((fault, index) => ({
      index,
      fault,
      key: keyOf(fault, keys),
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
      stopped: [],
      healedUs: -1,
    }));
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

  /** Ends those that act and are meant. Returns how many they are. */
  endAll(isMeant: (armed: ArmedFault) => boolean): number {
    const meant = this.counts.filter((armed) => armed.isActing && isMeant(armed));
    for (const armed of meant) this.end(armed);
    return meant.length;
  }

  /** An event of the world has come, for which faults may wait. */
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
      // At least one µs later: faults go first at their time, and events of this time have already begun.
      const beginsUs = nowUs + Math.max(1, delayUs);
      this.schedule(armed, beginsUs, BEGIN);
      if (forUs !== null) this.schedule(armed, beginsUs + forUs, END);
    }
  }

  private schedule({ index }: ArmedFault, atUs: number, what: number): void {
    this.world.scheduleFault(atUs, 4 * index + what);
  }

  private begin(armed: ArmedFault): void {
    armed.isActing = harmOf(armed.fault).end !== endNothing;
    armed.beganUs = this.world.nowUs;
    if (!armed.isActing) armed.endedUs = this.world.nowUs;
    this.announce('fault.begun', armed);
    this.turn(armed);
    if (armed.isActing) return;
    this.setOn(armed, false);
    this.noteStopped(armed);
  }

  /** Turns it on or off; one that flaps will turn again. */
  private turn(armed: ArmedFault): void {
    const { fault } = armed;
    this.setOn(armed, !armed.isOn);
    if (armed.isOn) {
      armed.fired++;
      harmOf(fault).begin(this.world, armed);
    } else harmOf(fault).end(this.world, armed);
    if (!('flap' in fault) || fault.flap === undefined) return;
    const turnUs = this.world.nowUs + this.turnUs(armed, fault.flap);
    armed.turns++;
    this.schedule(armed, turnUs, TURN);
  }

  private setOn(armed: ArmedFault, isOn: boolean): void {
    if (armed.isOn !== isOn) armed.turnedUs.push(this.world.nowUs);
    armed.isOn = isOn;
  }

  /** How long it stays as it is. */
  private turnUs({ isOn, key, turns }: ArmedFault, { onUs, offUs }: ResolvedFlap): number {
    return valueAtQuantile(isOn ? onUs : offUs, drawKeyed(this.world.roots.nemesis, key, turns));
  }

  private end(armed: ArmedFault): void {
    armed.isActing = false;
    armed.endedUs = this.world.nowUs;
    if (armed.isOn) harmOf(armed.fault).end(this.world, armed);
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

/** What does not change what a fault does while it acts. */
const TIMES: readonly string[] = ['untilUs', 'flap', 'after', 'name', 'mustFire'];

/**
 * Identifies a fault in random draws. It depends neither on the other faults nor on the fault's end, so that adding or
 * prolonging one leaves all other draws as they are. Equal faults get different keys.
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

/** A fault in a few words, for people. */
export function labelOfFault(fault: ResolvedFault): string {
  const label = harmOf(fault).label(fault);
  return fault.name === undefined ? label : `${fault.name}: ${label}`;
}
