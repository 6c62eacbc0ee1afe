/** Applies `core/majority/` to key hosts. */
import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US, type Now } from '../../kernel/time.ts';
import {
  formsMajority,
  hasLostDisk,
  isGoneHost,
  type HostView,
  type Shortfall,
} from '../../majority/counting.ts';
import { hostsIn } from '../../majority/host-set.ts';
import { foundSet, reconfigure } from '../../majority/reconfiguration.ts';
import { isSetStored } from '../../majority/state.ts';
import { DEAD, isLiveState, LEFT } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { isRemoved } from '../../trust/genesis.ts';
import type { HostSet } from '../../schema/host-sets.ts';
import { isCutOff, otherHostsOf } from './hosts.ts';
import { writeOwnRecord, type ApiKeys, type KeysStep } from './state.ts';

/** A host counts as reached for two rounds of replication and their delay. */
const REACHED_US = 12 * SECOND_US;
/** The time after a boot in which a node gets its board and its first list of members. */
const DISCOVERY_US = 3 * SECOND_US;

export function viewKeyHosts(node: Node, keys: ApiKeys, now: Now): HostView {
  const others = otherHostsOf(node, keys).filter((host) => !isGoneHost(node, keys.majority, host));
  const reached = others.filter(
    (host) => now.monoUs < (keys.links.get(host)?.synced?.askedUs ?? -Infinity) + REACHED_US,
  );
  return { known: [node.self, ...others], reached: [node.self, ...reached] };
}

/** Returns the time from which a host can rule out that it has lost a revocation. */
export function horizonOf({ self }: Node, keys: ApiKeys, host: Peer): number {
  return host === self ? keys.horizonWallUs : (keys.links.get(host)?.synced?.horizonWallUs ?? Infinity);
}

export function reconfigureKeyHosts(step: KeysStep, keys: ApiKeys): void {
  const { node, now } = step;
  const { majority } = keys;
  const view = viewKeyHosts(node, keys, now);
  const { set } = majority.current;
  if (set === null && mayFound(node, view)) foundSet(step, majority, view.known);
  // The time is constant, so that a host which still reports the earlier set causes no further writes.
  else if (set !== null && areAllRestored(step, keys, set, view))
    foundSet(step, majority, hostsIn(set), keys.horizonWallUs);
  adoptHorizon(step, keys, view);
  reconfigure(step, majority, view.reached, () => keys.storing.size === 0);
  if (!isSetStored(majority) && majority.writing.checksum !== majority.current.checksum) writeOwnRecord(step);
}

/** More than half of the known hosts found the first set. If they are all new or wiped, their horizons exclude earlier keys. */
function mayFound(node: Node, { known, reached }: HostView): boolean {
  return 2 * reached.length > known.length && !isCutOff(node);
}

/** For a node that has never heard of a key: returns null if enough hosts are running to found the first set. */
export function findFoundingShortfall(node: Node): Shortfall | null {
  const { keyHosts = [], genesis } = node.config;
  const known = keyHosts.filter((host) => !isRemoved(genesis, host) && memberStateOf(node, host) !== LEFT);
  const reached = known.filter(
    (host) => host === node.self || isLiveState(memberStateOf(node, host) ?? DEAD),
  );
  if (!known.includes(node.self) || mayFound(node, { known, reached })) return null;
  return { silent: known.filter((host) => !reached.includes(host)), lost: [], needsReset: false };
}

/** Returns true if no disk of the set is left. The hosts can then start again, because their horizons exclude its keys. */
function areAllRestored(
  { node, now }: KeysStep,
  keys: ApiKeys,
  set: HostSet,
  { known, reached }: HostView,
): boolean {
  const { majority } = keys;
  const isRestored = (host: Peer): boolean =>
    hasLostDisk(node, majority, host) && horizonOf(node, keys, host) > set.foundedWallUs;
  // The backup may be older than other hosts, which only the board or the members name.
  const possible = [...known, ...(node.config.keyHosts ?? [])];
  return (
    now.monoUs >= DISCOVERY_US &&
    hostsIn(set).every(isRestored) &&
    possible.every((host) => reached.includes(host) || isGoneHost(node, majority, host))
  );
}

/** A majority has every confirmed revocation. A host that has stored all its data takes the earliest of its horizons. */
function adoptHorizon(step: KeysStep, keys: ApiKeys, { reached }: HostView): void {
  const { node } = step;
  const { majority } = keys;
  if (!formsMajority(node, majority, reached)) return;
  const sources = hostsIn(majority.current.set).filter((host) => reached.includes(host));
  const horizonWallUs = Math.min(...sources.map((host) => horizonOf(node, keys, host)));
  if (horizonWallUs === keys.horizonWallUs) return;
  if (horizonWallUs < keys.horizonWallUs && keys.storing.size > 0) return;
  keys.horizonWallUs = horizonWallUs;
  writeOwnRecord(step);
}
