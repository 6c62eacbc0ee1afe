/** Pure operations on a set of hosts, which is a CRDT. reconfiguration.ts decides when to apply them. */
import { Digest } from '../kernel/digest.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import type { HostDisk, HostSet } from '../schema/host-sets.ts';

export const JOINING = 0;
export const COUNTED = 1;
const LEAVING = 2;
const RETIRED = 3;
const STAGES = 4;

export function isCounted({ stage }: HostDisk): boolean {
  return stage % STAGES === COUNTED;
}

export function isRetired({ stage }: HostDisk): boolean {
  return stage % STAGES === RETIRED;
}

export function isChanging(one: HostDisk): boolean {
  return !isCounted(one) && !isRetired(one);
}

/** Returns true if the disk counts once the pending changes are committed. */
export function isStaying({ stage }: HostDisk): boolean {
  return stage % STAGES <= COUNTED;
}

/** Returns the hosts that count or are changing, by rank. */
export function hostsIn(set: HostSet | null): Peer[] {
  return [...new Set(set?.disks.filter((one) => !isRetired(one)).map(({ host }) => host))];
}

export function checksumOf(pure: Pure, set: HostSet | null): string {
  if (set === null) return '';
  const digest = new Digest().integer(set.resetWallUs).integer(set.foundedWallUs);
  digest.text(pure.idOf(set.founder));
  for (const { host, disk, stage } of set.disks) digest.text(pure.idOf(host)).integer(disk).integer(stage);
  return digest.hex();
}

/** Adds disks to a set, or raises their stages. Returns the same set if nothing changes. */
export function withDisks(pure: Pure, set: HostSet, added: readonly HostDisk[]): HostSet {
  const disks = [...set.disks];
  for (const one of added) {
    const at = disks.findIndex(({ host, disk }) => host === one.host && disk === one.disk);
    if (at < 0) disks.push(one);
    else if (one.stage > disks[at].stage) disks[at] = one;
  }
  if (disks.every((one, i) => one === set.disks[i])) return set;
  disks.sort((left, right) => pure.rank(left.host) - pure.rank(right.host) || left.disk - right.disk);
  return { ...set, disks };
}

/** Proposes that a host counts with this disk and no other. With null, it proposes that the host no longer counts. */
export function proposeHost(pure: Pure, set: HostSet, host: Peer, disk: number | null): HostSet {
  const changed = set.disks
    .filter((one) => one.host === host && isStaying(one) !== (one.disk === disk))
    .map((one) => advanceTo(one, one.disk === disk ? JOINING : LEAVING));
  return withDisks(pure, set, disk === null ? changed : [...changed, { host, disk, stage: JOINING }]);
}

export function commitChanges(set: HostSet): HostSet {
  return { ...set, disks: set.disks.map((one) => advanceTo(one, isStaying(one) ? COUNTED : RETIRED)) };
}

function advanceTo({ host, disk, stage }: HostDisk, wanted: number): HostDisk {
  return { host, disk, stage: stage + ((wanted + STAGES - (stage % STAGES)) % STAGES) };
}

/**
 * A later reset replaces a set. Of two sets that were founded separately, the earlier one prevails. The other one's
 * hosts join it, so that its majorities must include their data from then on.
 */
export function mergeSets(pure: Pure, left: HostSet, right: HostSet): HostSet {
  if (left.resetWallUs !== right.resetWallUs) return left.resetWallUs > right.resetWallUs ? left : right;
  const order =
    left.foundedWallUs - right.foundedWallUs || pure.rank(left.founder) - pure.rank(right.founder);
  if (order === 0) return withDisks(pure, left, right.disks);
  const earlier = order < 0 ? left : right;
  const later = order < 0 ? right : left;
  const joining = later.disks
    .filter((one) => isStaying(one) && earlier.disks.every(({ host }) => host !== one.host))
    .map(({ host, disk }) => ({ host, disk, stage: JOINING }));
  return withDisks(pure, earlier, joining);
}

/** Each list is sorted by rank. */
export interface Attendance {
  readonly present: readonly Peer[];
  readonly absent: readonly Peer[];
}

/**
 * Counts a set's hosts in the least favourable outcome of its pending changes: a changing host counts if it is absent,
 * and does not count if it is present. A majority in that outcome is a majority in every other one.
 */
export function attendanceOf(set: HostSet, isPresent: (one: HostDisk) => boolean): Attendance {
  const absent = new Set<Peer>();
  const present = new Set<Peer>();
  for (const one of set.disks) if (!isRetired(one) && !isPresent(one)) absent.add(one.host);
  for (const one of set.disks) if (isCounted(one) && !absent.has(one.host)) present.add(one.host);
  return { present: [...present], absent: [...absent] };
}
