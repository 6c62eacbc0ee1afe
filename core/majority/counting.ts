/** The rule that decides whether some hosts are a majority. reconfiguration.ts has its safety argument. */
import type { Peer } from '../kernel/peers.ts';
import { ALIVE, LEFT } from '../membership/member.ts';
import { hasDeparted, memberStateOf } from '../membership/members.ts';
import type { Node } from '../membership/node.ts';
import type { HostSet } from '../schema/host-sets.ts';
import { isRemoved } from '../trust/genesis.ts';
import { attendanceOf, hostsIn, isChanging, isRetired, type Attendance } from './host-set.ts';
import { diskOf, UNKNOWN_DISK, type Majority } from './state.ts';

/** Returns true if these hosts, with the disks that they last reported, are a majority whichever pending changes take effect. */
export function formsMajority(
  node: Node,
  majority: Majority,
  hosts: readonly Peer[],
  set = majority.current.set,
): boolean {
  return set !== null && isEnough(node, majority, set, countHosts(node, majority, hosts, set));
}

export function countHosts(node: Node, majority: Majority, hosts: readonly Peer[], set: HostSet): Attendance {
  return attendanceOf(set, ({ host, disk }) => hosts.includes(host) && disk === diskOf(node, majority, host));
}

/**
 * Returns true if these hosts would be a majority if they all ran, and the hosts in `removed` were removed. A silent host
 * is assumed to still have its disk.
 */
export function mayFormMajority(
  node: Node,
  majority: Majority,
  hosts: readonly Peer[],
  removed: readonly Peer[] = [],
): boolean {
  const { set } = majority.current;
  if (set === null) return true;
  const attendance = attendanceOf(
    set,
    ({ host }) => hosts.includes(host) && !hasLostDisk(node, majority, host),
  );
  return isEnough(node, majority, set, attendance, removed);
}

function isEnough(
  node: Node,
  majority: Majority,
  set: HostSet,
  { present, absent }: Attendance,
  removed: readonly Peer[] = [],
): boolean {
  if (absent.length === 0) return !set.disks.every(isRetired);
  if (present.length !== absent.length) return present.length > absent.length;
  if (majority.breaksTies) return node.pure.rank(present[0]) < node.pure.rank(absent[0]);
  return mayCountAlone(node, majority, { present, absent: absent.filter((host) => !removed.includes(host)) });
}

/**
 * Returns true if exactly half of the hosts are a majority without a tie-break: the other half has lost its disks or is
 * removed (R8.2-13).
 *
 * The only majority that shares no disk with this half is the other half, and it needs this same rule. The present disks
 * are not lost, so it would have to regard every present host as removed. A decision log that shows a removal also shows
 * all earlier ones, so one present host that was never removed rules that out. Without this condition, a readmitted host
 * could miss the revocations that the others confirmed while it was out.
 */
function mayCountAlone(node: Node, majority: Majority, { present, absent }: Attendance): boolean {
  const { genesis, decided } = node.config;
  return (
    absent.every((host) => hasLostDisk(node, majority, host) || isRemoved(genesis, host)) &&
    present.some((host) => decided?.removals.has(host) !== true)
  );
}

/** Returns true if the set still needs a disk that this host is known not to have. */
export function hasLostDisk(node: Node, majority: Majority, host: Peer): boolean {
  const disks = majority.current.set?.disks.filter((one) => one.host === host) ?? [];
  const reported = diskOf(node, majority, host);
  // Another host's last reply may be older than the replacement of its disk.
  const isOutdated = host !== node.self && disks.some((one) => one.disk === reported && isRetired(one));
  const isLost = (disk: number): boolean =>
    disk === UNKNOWN_DISK || (reported !== null && !isOutdated && disk !== reported);
  return disks.some((one) => !isRetired(one) && isLost(one.disk));
}

/** Returns true if another host has left the cluster, was removed from it, or has given up its role. */
export function isGoneHost(node: Node, { roles }: Majority, host: Peer): boolean {
  if (host === node.self) return false;
  if (isRemoved(node.config.genesis, host) || hasDeparted(node, host)) return true;
  const table = node.membership?.table;
  const row = table?.find(host) ?? -1;
  return row >= 0 && (table!.stateAt(row) === LEFT || (table!.typesAt(row) & roles) === 0);
}

/** The hosts as one host sees them. Both lists include that host. */
export interface HostView {
  /** Every host that may have data, as far as this one knows. */
  readonly known: readonly Peer[];
  /** The hosts that have recently sent all their data. */
  readonly reached: readonly Peer[];
}

/** The reason why the reached hosts are no majority. */
export interface Shortfall {
  /** The hosts that would count if they ran. */
  readonly silent: Peer[];
  /** The hosts that are needed, but have lost their records, left or been removed. */
  readonly lost: Peer[];
  /** True if starting the silent hosts would not be enough. */
  readonly needsReset: boolean;
}

/** Returns null if the reached hosts are a majority, or are about to found a set. */
export function findShortfall(
  node: Node,
  majority: Majority,
  { known, reached }: HostView,
): Shortfall | null {
  if (formsMajority(node, majority, reached)) return null;
  const { set } = majority.current;
  const hosts = set === null ? known : hostsIn(set);
  const lost = hosts.filter((host) => isGoneHost(node, majority, host) || hasLostDisk(node, majority, host));
  const intact = hosts.filter((host) => !lost.includes(host));
  const silent = intact.filter((host) => !reached.includes(host));
  if (set === null && silent.length === 0) return null;
  return { silent, lost, needsReset: !mayFormMajority(node, majority, intact) };
}

/**
 * Returns true while the running hosts are changing the set, or have yet to add one of them to it. Until they finish,
 * more than half of the hosts may be no majority. A change that these hosts cannot complete does not count.
 */
export function isSetChanging(node: Node, majority: Majority, known: readonly Peer[]): boolean {
  const running = listRunning(node, known);
  const { set } = majority.stored;
  if (set === null) return running.length > 1 && running.length === known.length;
  const isListed = (host: Peer): boolean => {
    const reported = diskOf(node, majority, host);
    return set.disks.some((one) => one.host === host && (reported === null || one.disk === reported));
  };
  return (set.disks.some(isChanging) || !running.every(isListed)) && mayFormMajority(node, majority, running);
}

/** Returns true if a host of the set is not running, and the running ones are a majority only with this one. */
export function isLastOfMajority(node: Node, majority: Majority): boolean {
  const hosts = hostsIn(majority.current.set);
  const running = listRunning(node, hosts);
  const others = running.filter((host) => host !== node.self);
  return (
    running.length < hosts.length &&
    mayFormMajority(node, majority, running) &&
    !mayFormMajority(node, majority, others)
  );
}

function listRunning(node: Node, hosts: readonly Peer[]): Peer[] {
  return hosts.filter((host) => host === node.self || memberStateOf(node, host) === ALIVE);
}
