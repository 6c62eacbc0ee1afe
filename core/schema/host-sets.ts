/** The sets of hosts among which majorities are counted (R6.1-11). `core/majority/` explains how they change. */
import { flag, integer, list, optional, peer, record, text, type Of } from '../kernel/shape.ts';

/** The limit on a set's disks, including those that no longer count. */
export const MAX_SET_DISKS = 512;

const hostDiskShape = record({
  host: peer,
  /** A host takes a new number whenever it may have lost records. */
  disk: integer,
  /** Only grows. Modulo 4, it means joining, counted, leaving or retired. */
  stage: integer,
});
export type HostDisk = Of<typeof hostDiskShape>;

export const hostSetShape = record({
  /** The time of the operator's latest reset, or 0. */
  resetWallUs: integer,
  founder: peer,
  foundedWallUs: integer,
  disks: list(hostDiskShape, MAX_SET_DISKS),
});
export type HostSet = Of<typeof hostSetShape>;

export const setChecksum = text(32);

/** Accompanies every lease and every confirmation. A host ignores one that lacks it. */
export const hostReportShape = record({
  disk: integer,
  /** Identifies the set on the sender's disk; '' if there is none. */
  checksum: setChecksum,
  /** That set, unless the receiver is known to have it. */
  set: optional(hostSetShape),
  /** True if the sender has stored all the data of a majority of hosts that had stored this set. */
  isCaughtUp: flag,
});
export type HostReport = Of<typeof hostReportShape>;

/** `known` is the checksum in the receiver's last report. `hasNews` asks the receiver to fetch the sender's report. */
export const hostQueryShape = record({ known: setChecksum, hasNews: flag });

/** `disk` is valid only while the node still has this `epoch`. */
export const storedHostSetShape = record({ epoch: integer, disk: integer, set: optional(hostSetShape) });
export type StoredHostSet = Of<typeof storedHostSetShape>;

/** The operator's order to count only the reachable hosts. A preview changes nothing. */
export const resetMajorityBody = record({ isPreview: flag });
export type ResetMajority = Readonly<Of<typeof resetMajorityBody>>;

/** The numbers of hosts whose earlier disks the order gives up, or null where nothing changes and nothing is voided. */
export const majorityResetBody = record({
  podHosts: optional(integer),
  keyHosts: optional(integer),
});
export type MajorityReset = Readonly<Of<typeof majorityResetBody>>;
