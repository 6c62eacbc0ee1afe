/**
 * Changes the set of hosts so that majorities keep overlapping (R6.1-11). Pod metadata and API keys both rely on it: a
 * change is confirmed once a majority has stored it, and a host grants access only after reading from a majority.
 *
 * The method is joint majorities, as in Raft's joint consensus. The data and the set are both CRDTs, so there is no
 * leader: concurrent proposals are merged, as in reconfigurable lattice agreement. The members of a set are disks. A
 * host that was wiped, restored or damaged takes a new disk number, and its earlier disk is absent until it is retired.
 *
 * 1. Propose. A host marks disks as joining or leaving. While changes are pending, a majority must be a majority in
 *    every set that some of them could produce (counting.ts).
 * 2. Catch up. A host reads all data from a majority that has stored exactly this proposal, and stores that data.
 * 3. Commit. Once a majority has caught up, any host turns joining into counted, and leaving into retired.
 *
 * Every lease and confirmation carries the sender's stored set, and the receiver merges it before counting. Safety:
 *
 * - Commits form a chain. The majorities that stored two proposals share a disk of the set from which both started.
 *   That disk's stored set only grows, so one proposal contains the other.
 * - Confirmed data reaches every later set. The majority that confirmed a change shares a disk with each majority read
 *   in step 2. If that disk stored the change before it was read, the reader copied it, so step 3 leaves it on a majority
 *   of the new set. Otherwise its confirmation carried the proposal, so the writer also waited for a majority of the new set.
 * - A host with an outdated set cannot use it. Each of its majorities includes a disk that stored the next proposal.
 *
 * The argument starts when a set is founded, and an operator's reset starts it again.
 */
import type { Holding } from '../base/holding.ts';
import { mark } from '../kernel/marks.ts';
import type { Peer } from '../kernel/peers.ts';
import { isDeparting } from '../membership/affiliation.ts';
import type { Node, Step } from '../membership/node.ts';
import type { HostDisk, HostSet } from '../schema/host-sets.ts';
import type { NodeType } from '../schema/manifest.ts';
import { because } from '../wording/reason.ts';
import { formsMajority, isGoneHost, mayFormMajority } from './counting.ts';
import {
  commitChanges,
  COUNTED,
  hostsIn,
  isChanging,
  isCounted,
  isStaying,
  JOINING,
  proposeHost,
  withDisks,
} from './host-set.ts';
import { adoptSet, diskOf, isSetStored, OLDER_DISK, UNKNOWN_DISK, type Majority } from './state.ts';
import { SECOND_US } from '../kernel/time.ts';
import { hasDeparted } from '../membership/members.ts';

/** The time in which a leaving host learns which others are leaving too. */
const LEAVERS_US = SECOND_US;
/** The shortest interval at which a host undoes its own retirement. */
const REJOIN_US = SECOND_US;

/**
 * Chooses this host's disk number after its records are loaded. `olderHosts` is the list over which it counted if its
 * records have no set of hosts, or null if it has no such list or was restored since. The caller stores the result.
 */
export function startMajority(step: Step, majority: Majority, olderHosts: readonly Peer[] | null): void {
  const { node } = step;
  if (majority.epoch === 0 && olderHosts !== null && !majority.hasLostRecords) {
    const hosts = olderHosts.filter((host) => !hasDeparted(node, host));
    const disks = hosts.map((host) => ({ host, disk: OLDER_DISK, stage: COUNTED }));
    replaceSet(node, majority, disks, step.now.wallUs, 0);
  } else if (majority.epoch !== node.epoch || node.manifestVersion === 1 || majority.hasLostRecords)
    majority.disk = Math.max(node.bootCount, majority.disk + 1);
  majority.epoch = node.epoch;
}

/** Starts a set in which these hosts count at once. The caller must know that there is no earlier majority to learn from. */
export function foundSet(
  { node, now }: Step,
  majority: Majority,
  hosts: readonly Peer[],
  wallUs = now.wallUs,
): void {
  const disks = hosts.map((host) => ({
    host,
    disk: diskOf(node, majority, host) ?? UNKNOWN_DISK,
    stage: COUNTED,
  }));
  replaceSet(node, majority, disks, wallUs, majority.current.set?.resetWallUs ?? 0);
}

/** Replaces the set on an operator's order. The reached hosts count once they all have each other's data. */
export function resetSet({ node, now }: Step, majority: Majority, reached: readonly Peer[]): void {
  mark('majority-reset');
  const disks = reached.map((host) => ({ host, disk: diskOf(node, majority, host)!, stage: JOINING }));
  const resetWallUs = Math.max(now.wallUs, (majority.current.set?.resetWallUs ?? 0) + 1);
  replaceSet(node, majority, disks, now.wallUs, resetWallUs);
}

function replaceSet(
  node: Node,
  majority: Majority,
  disks: readonly HostDisk[],
  foundedWallUs: number,
  resetWallUs: number,
): void {
  const empty: HostSet = { resetWallUs, founder: node.self, foundedWallUs, disks: [] };
  adoptSet(node, majority, withDisks(node.pure, empty, disks));
}

/**
 * Takes the steps that are possible now. `reached` are the hosts that have recently sent all their data, and this one.
 * The caller then stores the set if it has changed, and tells the other hosts if `hasNews` is set.
 */
export function reconfigure(
  step: Step,
  majority: Majority,
  reached: readonly Peer[],
  isDataStored: () => boolean,
): void {
  const { node, now } = step;
  majority.leavingSinceUs = isDeparting(node) ? (majority.leavingSinceUs ?? now.monoUs) : null;
  if (majority.current.set === null) return;
  propose(step, majority, reached);
  const { set, checksum } = majority.current;
  if (!set.disks.some(isChanging) || !set.disks.some(isStaying) || !isSetStored(majority)) return;

  const agreeing = [...majority.heard].filter(([, report]) => report.checksum === checksum);
  if (majority.caughtUp !== checksum) {
    const read = agreeing.map(([host]) => host);
    if (!formsMajority(node, majority, [node.self, ...read]) || !isDataStored()) return;
    majority.caughtUp = checksum;
    majority.hasNews = true;
  }
  const caughtUp = agreeing.filter(([, report]) => report.isCaughtUp).map(([host]) => host);
  if (mark('hosts-changed', formsMajority(node, majority, [node.self, ...caughtUp])))
    adoptSet(node, majority, commitChanges(set));
}

function propose(step: Step, majority: Majority, reached: readonly Peer[]): void {
  const { node, now } = step;
  const { pure, self } = node;
  let set = majority.current.set!;
  // A proposal is always safe, but one that cannot be committed only makes majorities harder to reach.
  if (formsMajority(node, majority, reached)) {
    for (const host of hostsIn(set))
      if (isGoneHost(node, majority, host)) set = proposeHost(pure, set, host, null);
    // While a host is down, two departures that are each possible may be impossible together.
    const knowsLeavers =
      hostsIn(set).every((host) => reached.includes(host)) ||
      now.monoUs >= (majority.leavingSinceUs ?? 0) + LEAVERS_US;
    if (!isDeparting(node)) set = proposeSelf(step, majority, set);
    else if (knowsLeavers && canRetire(node, majority, reached)) set = proposeHost(pure, set, self, null);
  } else mark('host-uncounted', !set.disks.some(({ host, disk }) => host === self && disk === majority.disk));
  adoptSet(node, majority, set);
}

/** Members that have not heard of a host's return keep retiring it, so undoing that at once would cause a message storm. */
function proposeSelf({ node, now }: Step, majority: Majority, set: HostSet): HostSet {
  const own = set.disks.find(({ host, disk }) => host === node.self && disk === majority.disk);
  if (own !== undefined && !isStaying(own)) {
    if (now.monoUs < majority.nextRejoinUs) return set;
    majority.nextRejoinUs = now.monoUs + REJOIN_US;
  }
  return proposeHost(node.pure, set, node.self, majority.disk);
}

/** Returns true if the reached hosts can commit all known departures, and are still a majority afterwards. */
function canRetire(node: Node, majority: Majority, reached: readonly Peer[]): boolean {
  let set = majority.current.set!;
  for (const host of leaversOf(node)) set = proposeHost(node.pure, set, host, null);
  return set.disks.some(isCounted) && formsMajority(node, majority, reached, set);
}

/** Keeps a leaving host in the cluster until the others no longer need it for a majority (R5.1-3). */
export function majorityHolding(
  node: Node,
  majority: Majority,
  reached: readonly Peer[],
  heirs: readonly NodeType[],
): Holding {
  return { what: because('unmoved-majority'), heirs, unmoved: Number(isNeeded(node, majority, reached)) };
}

function isNeeded(node: Node, majority: Majority, reached: readonly Peer[]): boolean {
  const { set, checksum } = majority.current;
  const leavers = leaversOf(node);
  const stays = (host: Peer): boolean => !isGoneHost(node, majority, host) && !leavers.includes(host);
  const hosts = hostsIn(set);
  const staying = hosts.filter(stays);
  if (set === null || (staying.length === 0 && !reached.some(stays))) return false;
  if (!hosts.includes(node.self)) {
    // Until another host has stored the commit, the others may still count this one.
    const others = staying.flatMap((host) => majority.heard.get(host) ?? []);
    return others.length > 0 && !others.some((report) => report.checksum === checksum);
  }
  if (canRetire(node, majority, reached)) return true;
  // Hosts that are down can retire this one later, unless they are too few without it.
  return (
    !mayFormMajority(node, majority, staying) &&
    mayFormMajority(node, majority, [
      ...leavers.filter((host) => !isGoneHost(node, majority, host)),
      ...staying,
    ])
  );
}

/** Returns this leaving host, and the others that it knows to be leaving. */
function leaversOf({ self, affiliation }: Node): Peer[] {
  return [self, ...(affiliation?.leaving?.leavers ?? [])];
}
