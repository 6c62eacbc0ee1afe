/** A host's state for counting majorities. Pod hosts and key hosts each have their own. */
import type { Peer } from '../kernel/peers.ts';
import { flag, integer, optional, peer, record, shared, table, type Of } from '../kernel/shape.ts';
import type { Node } from '../membership/node.ts';
import {
  hostSetShape,
  MAX_SET_DISKS,
  setChecksum,
  type HostReport,
  type HostSet,
  type StoredHostSet,
} from '../schema/host-sets.ts';
import type { NodeType } from '../schema/manifest.ts';
import { checksumOf, mergeSets } from './host-set.ts';
import { bitOfType } from '../membership/member.ts';

/** The latest report of another host. */
const receivedReportShape = record({
  disk: integer,
  /** The set that the host had stored when it last sent all its data. Null until it has done so. */
  checksum: optional(setChecksum),
  isCaughtUp: flag,
});

const versionShape = record({ set: optional(shared(hostSetShape)), checksum: setChecksum });

export const majorityShape = record({
  /** The node types that make a member a host, as the bits of the member table. */
  roles: integer,
  /** True if exactly half of the hosts are enough when they include the lowest-ranked one. */
  breaksTies: flag,
  disk: integer,
  /** The node epoch in which `disk` was chosen, or 0. */
  epoch: integer,
  /** True if a record that this host may have confirmed was unreadable at this boot. */
  hasLostRecords: flag,
  /** This host counts over `current`, but reports only `stored`, which it cannot forget in a crash. */
  current: shared(versionShape),
  writing: shared(versionShape),
  stored: shared(versionShape),
  /** The checksum of the latest set for which this host has caught up. */
  caughtUp: optional(setChecksum),
  /** True if this host's report has changed since it last told the others. */
  hasNews: flag,
  /** The monotonic time since which this host has been leaving, or null. */
  leavingSinceUs: optional(integer),
  /** The monotonic time from which this host may again undo its own retirement. */
  nextRejoinUs: integer,
  heard: table(peer, receivedReportShape),
});
export type Majority = Of<typeof majorityShape>;

/** The disk of a host whose records have a list of hosts, but no set with disk numbers. */
export const OLDER_DISK = 0;
/** Stands for the disk of a host that was absent at the founding. No host reports it, so it never counts. */
export const UNKNOWN_DISK = Number.MAX_SAFE_INTEGER;

export function createMajority(roles: readonly NodeType[], breaksTies: boolean): Majority {
  const none = { set: null, checksum: '' };
  return {
    roles: roles.reduce((bits, role) => bits | bitOfType(role), 0),
    breaksTies,
    disk: OLDER_DISK,
    epoch: 0,
    hasLostRecords: false,
    current: none,
    writing: none,
    stored: none,
    caughtUp: null,
    hasNews: false,
    leavingSinceUs: null,
    nextRejoinUs: 0,
    heard: new Map(),
  };
}

/** Returns false, and changes nothing, if the set is too large. */
export function adoptSet({ pure }: Node, majority: Majority, set: HostSet | null): boolean {
  if (set !== null && set.disks.length > MAX_SET_DISKS) return false;
  if (set !== majority.current.set) majority.current = { set, checksum: checksumOf(pure, set) };
  return true;
}

export function restoreMajority(node: Node, majority: Majority, { epoch, disk, set }: StoredHostSet): void {
  majority.epoch = epoch;
  majority.disk = disk;
  adoptSet(node, majority, set);
  majority.stored = majority.current;
}

export function isSetStored({ current, stored }: Majority): boolean {
  return current.checksum === stored.checksum;
}

/** Returns the record to write. Call `onSetStored` if the write succeeds and no later one has begun. */
export function beginSetWrite(majority: Majority): StoredHostSet {
  majority.writing = majority.current;
  return { epoch: majority.epoch, disk: majority.disk, set: majority.current.set };
}

export function onSetStored(majority: Majority): void {
  majority.hasNews ||= majority.stored.checksum !== majority.writing.checksum;
  majority.stored = majority.writing;
}

/** `known` is the checksum of a set that the receiver already has. */
export function reportOf({ disk, stored, caughtUp }: Majority, known = ''): HostReport {
  const { set, checksum } = stored;
  return { disk, checksum, set: checksum === known ? null : set, isCaughtUp: caughtUp === checksum };
}

/** Returns true if a report names another disk than the last one. The host's earlier leases and confirmations are then void. */
export function isOtherDisk({ heard: received }: Majority, from: Peer, report: HostReport): boolean {
  return received.has(from) && received.get(from)!.disk !== report.disk;
}

/**
 * Merges another host's report. Call it before counting the lease or confirmation that came with it. If it returns
 * false, the merged set is too large, and the message must be ignored.
 */
export function mergeReport(node: Node, majority: Majority, from: Peer, report: HostReport): boolean {
  const own = majority.current.set;
  const { disk, set: reportedSet } = report;
  if (reportedSet !== null && reportedSet.disks.some(({ host }) => host < 0)) return false;
  if (
    reportedSet !== null &&
    !adoptSet(node, majority, own === null ? reportedSet : mergeSets(node.pure, own, reportedSet))
  )
    return false;
  if (majority.heard.get(from)?.disk !== disk)
    majority.heard.set(from, { disk, checksum: null, isCaughtUp: false });
  return true;
}

/** Records that the host whose report was just merged has also sent all its data. */
export function noteAllData({ heard: received }: Majority, from: Peer, report: HostReport): void {
  const host = received.get(from)!;
  host.checksum = report.checksum;
  host.isCaughtUp = report.isCaughtUp;
}

export function hasSentAll({ heard: received }: Majority, host: Peer): boolean {
  return (received.get(host)?.checksum ?? null) !== null;
}

/** Returns the disk with which a host last replied, or null. */
export function diskOf({ self }: Node, { disk, heard: received }: Majority, host: Peer): number | null {
  return host === self ? disk : (received.get(host)?.disk ?? null);
}
