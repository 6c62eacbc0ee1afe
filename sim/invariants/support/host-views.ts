/** What each node has been told about the pod hosts since its boot, according to its messages and notes. */
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Leased } from '../../../core/schema/pod-records.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf } from './node-conditions.ts';
import { affiliationOnDisk } from './written-membership.ts';

/** A node's view of one pod host. Times are on the node's monotonic clock. */
class HostView {
  /** True once any role of the node has asked the host for its status. Only live members are asked. */
  isKnown = false;
  /** The boot, number and send time of the latest lease request of the node's pod host role. */
  askedBoot = 0;
  askedN = -1;
  askedUs = 0;
  reply: Leased | null = null;
  receivedUs = -Infinity;
  /** Send time of the last request that was answered with all policies. */
  grantedUs = -Infinity;
  /** True if the node asked for the same policies again, because it had no room for them. */
  isBehind = false;
  /** The note with which the node last reported the host as suspect or gone, until it is known to be alive again. */
  doubt: { readonly note: number; readonly untilUs: number } | null = null;
}

interface Views {
  readonly startCount: number;
  readonly hosts: Map<number, HostView>;
  /** The order to leave or drain that the node is following. */
  order: number | null;
}

const DOUBTS: readonly number[] = [
  kinds.NOTE_SUSPECTED,
  kinds.NOTE_DEAD,
  kinds.NOTE_LEFT,
  kinds.NOTE_EXPIRED,
];
const UNKNOWN = new HostView();
const views = new WeakMap<Machine, Views>();

function viewsOf(machine: Machine): Views {
  let known = views.get(machine);
  if (known?.startCount !== machine.startCount)
    views.set(machine, (known = { startCount: machine.startCount, hosts: new Map(), order: null }));
  return known;
}

function openView(machine: Machine, host: number): HostView {
  const { hosts } = viewsOf(machine);
  if (!hosts.has(host)) hosts.set(host, new HostView());
  return hosts.get(host)!;
}

/** The checker passes all messages and notes of a run with pods to these functions. */
export const hostViews = {
  onSent({ machines, stepper }: World, { kind, from, to, originBoot, n, body }: Envelope): void {
    if (kind === kinds.LEASE && from < machines.length) {
      const view = openView(machines[from], to);
      const { monoUs } = stepper.clockOf(machines[from]);
      view.isKnown = true;
      // A request after the longest suspicion shows that the host has refuted it.
      if (monoUs > (view.doubt?.untilUs ?? 0)) view.doubt = null;
      if (!body.wantsMetadata) return;
      view.isBehind = view.reply !== null && view.reply.seen !== body.seen;
      view.askedBoot = originBoot;
      view.askedN = n;
      view.askedUs = monoUs;
    } else if (kind === kinds.JOINED && to >= machines.length) {
      const own = viewsOf(machines[from]);
      if (own.order !== kinds.LEAVE) return;
      own.order = null;
      for (const view of own.hosts.values()) view.isKnown = false;
    }
  },

  onHandled({ machines, stepper }: World, { kind, from, to, originBoot, n, body }: Envelope): void {
    if (kind === kinds.LEAVE || kind === kinds.DRAIN) {
      const own = viewsOf(machines[to]);
      if (own.order !== kinds.LEAVE) own.order = kind;
    }
    if (kind !== kinds.LEASED) return;
    const view = to < machines.length ? viewOf(machines[to], from) : undefined;
    if (view?.askedN !== n || view.askedBoot !== originBoot) return;
    view.askedN = -1;
    view.reply = body;
    view.receivedUs = stepper.clockOf(machines[to]).monoUs;
    if (view.reply.isComplete && !view.isBehind) view.grantedUs = view.askedUs;
  },

  onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const { note, chosen } = body;
    if (!DOUBTS.includes(note)) return;
    const machine = world.machines[from];
    if (chosen === from) viewsOf(machine).hosts.clear();
    else if ((world.machines[chosen]?.spec.podStorage ?? null) !== null) {
      const [, { suspicionMult, suspicionMaxMult, probeUs }] = parameterRangesOf(world);
      // The timeout grows with the logarithm of the cluster's size, which the last factor exceeds.
      const mostUs = suspicionMult * suspicionMaxMult * probeUs * (1 + world.machines.length / 50);
      const untilUs = world.stepper.clockOf(machine).monoUs + (note === kinds.NOTE_SUSPECTED ? mostUs : 0);
      openView(machine, chosen).doubt = { note, untilUs };
    }
  },
};

export function viewOf(machine: Machine, host: number): HostView {
  return viewsOf(machine).hosts.get(host) ?? UNKNOWN;
}

/** Returns true if the node certainly regards the host as a live member. */
export function knowsAlive(machine: Machine, host: number): boolean {
  const { isKnown, doubt } = viewOf(machine, host);
  return isKnown && doubt === null && !isLeaving(machine);
}

/** Returns true if the node has reported that the host left or lost its admission. */
export function knowsGone(machine: Machine, host: number): boolean {
  const note = viewOf(machine, host).doubt?.note;
  return note === kinds.NOTE_LEFT || note === kinds.NOTE_EXPIRED;
}

/** Returns true from an order to leave until the node has joined again. */
export function isLeaving(machine: Machine): boolean {
  return viewsOf(machine).order === kinds.LEAVE || affiliationOnDisk(machine)?.hasLeft === true;
}

export function refusesRequests(machine: Machine): boolean {
  return viewsOf(machine).order !== null || isLeaving(machine);
}

/** Returns the pod hosts that a host has stored as known. */
export function knownHostsOn({ disk }: Machine): readonly number[] {
  return disk.records.get('pods')?.knownHosts?.hosts ?? [];
}
