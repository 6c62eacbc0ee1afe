/** Applies `core/majority/` to key hosts. */
import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US, type Now } from '../../kernel/time.ts';
import { formsMajority, hasLostDisk, isGoneHost, type HostView } from '../../majority/counting.ts';
import { hostsIn } from '../../majority/host-set.ts';
import { foundSet, reconfigure } from '../../majority/reconfiguration.ts';
import { isSetStored } from '../../majority/state.ts';
import { isCutOff, otherHostsOf } from './hosts.ts';
import { writeOwnRecord, type ApiKeys, type KeysStep } from './state.ts';

/** A host counts as reached for two rounds of replication and their delay. */
const REACHED_US = 12 * SECOND_US;

export function viewKeyHosts(node: Node, keys: ApiKeys, now: Now): HostView {
  const others = otherHostsOf(node, keys).filter((host) => !isGoneHost(node, host));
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
  const founders = foundersOf(node, keys, view);
  if (founders !== null) foundSet(step, majority, founders);
  adoptHorizon(step, keys, view);
  reconfigure(node, majority, view.reached, () => keys.storing.size === 0);
  if (!isSetStored(majority) && majority.writing.checksum !== majority.current.checksum) writeOwnRecord(step);
}

/**
 * Returns the hosts of a new set, or null. More than half of the known hosts found the first set. They may all be new
 * or wiped, but their horizons then keep them from accepting earlier keys. For the same reason, hosts that have all
 * been restored can start again.
 */
function foundersOf(node: Node, { majority }: ApiKeys, { known, reached }: HostView): readonly Peer[] | null {
  const { set } = majority.current;
  if (set === null) return 2 * reached.length > known.length && !isCutOff(node) ? known : null;
  const hosts = hostsIn(set);
  const areAllLost = hosts.every((host) => hasLostDisk(node, majority, host));
  return areAllLost && reached.length === known.length ? hosts : null;
}

/** Once this host has stored all the data of a majority, it can rule out what the hosts of that majority can. */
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
