import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { agreementWith } from '../peering/agreements.ts';
import { doesExport, otherSideOf, sideOf } from '../peering/peering.ts';
import { isSessionLive, sessionWith, type SessionState } from '../peering/sessions.ts';
import { hasMemberType } from '../membership/members.ts';
import { HOLDER } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { ownTrust } from '../trust/attestation.ts';
import { isPermitted } from '../trust/permissions.ts';
import type { ModelEntry } from '../schema/model-documents.ts';
import { deleteLocalCopy, hasCompleteCopy } from './local-copies.ts';
import type { Holder } from '../schema/model-bodies.ts';
import { entryOf, keysInOrder, MAX_ASKERS, type ModelHost } from './model-state.ts';
import { stopPull } from './pull.ts';
import { send } from '../base/send.ts';
import { TEST_MODEL, testNodesOf } from '../membership/testers.ts';

/**
 * Relays model versions between clusters, and enforces export rules (R5.2-4, R7.2-1, R8.1-2).
 *
 * Only bridges communicate across clusters. If a bridge lacks a requested version, it fetches the version from its own
 * cluster. If the requester is in that cluster, the bridge may also fetch from a peered cluster's bridge. The bridge
 * caches the version until requests for it stop, so a version is sent between two clusters only once, however many
 * nodes want it. Every receiver verifies each chunk against the publisher's signed hashes.
 */

const MAX_RELAYED_VERSIONS = 64;

/** Returns true if `to` may receive a copy: always within the cluster, and across a border only if the peering exports it. */
export function maySendCopy(node: Node, host: ModelHost, now: Now, to: Peer, id: string): boolean {
  const session = sessionOver(node, to);
  return session === null || isVersionExported(node, host, now, session, id);
}

/** Returns the session with a foreign bridge, or null for a local peer. Unknown senders were rejected earlier. */
function sessionOver({ bridge, membership }: Node, peer: Peer): SessionState | null {
  if (bridge === null || (membership !== null && membership.table.find(peer) >= 0)) return null;
  return sessionWith(bridge.sessions, peer);
}

function isVersionExported(
  node: Node,
  host: ModelHost,
  now: Now,
  { genesis, region }: SessionState,
  id: string,
): boolean {
  const entry = entryOf(host, id);
  const agreement = agreementWith(node, node.bridge!.agreements, genesis, now);
  if (entry === null || agreement === null || !isRegionAllowed(entry.regions, region)) return false;
  return doesExport(sideOf(agreement.peering, node.bridge!.agreements.own)!, entry.name);
}

/** Starts or extends the relaying of a version that this bridge was asked for. */
export function requestRelay(node: Node, host: ModelHost, now: Now, from: Peer, id: string): void {
  if (node.bridge === null || entryOf(host, id) === null) return;
  if (!maySendCopy(node, host, now, from, id) || !isPermitted(ownTrust(node, now), 'seed-model')) return;
  const known = host.passing.get(id);
  if (known === undefined && (hasCompleteCopy(host, id) || host.passing.size >= MAX_RELAYED_VERSIONS)) return;
  const isForOwn = known?.isForOwn === true || sessionOver(node, from) === null;
  const askers = known?.askers ?? [];
  if (!hasCompleteCopy(host, id) && !askers.includes(from) && askers.length < MAX_ASKERS) askers.push(from);
  host.passing.set(id, { untilUs: now.monoUs + node.config.parameters.passModelUs, isForOwn, askers });
  if (known === undefined || known.isForOwn !== isForOwn) host.nextLookUs = now.monoUs;
}

/** Extends the life of a relayed copy, so that it does not expire during a long download. */
export function extendRelay(node: Node, host: ModelHost, now: Now, id: string): void {
  const passing = host.passing.get(id);
  if (passing !== undefined) passing.untilUs = now.monoUs + node.config.parameters.passModelUs;
}

/** Notifies the waiting nodes that the copy is complete, so that they need not poll again. */
export function notifyWaiters(step: Step, host: ModelHost, id: string): void {
  const { node, now } = step;
  const passing = host.passing.get(id);
  if (passing === undefined) return;
  const { region } = node.config.manifest;
  const body: Holder = { id, region, isWhole: true, keeps: false, busy: host.handed };
  // Skip a foreign bridge whose session has ended, because its export rules can no longer be checked.
  const isKnown = (peer: Peer): boolean =>
    node.membership === null || node.membership.table.find(peer) >= 0 || sessionOver(node, peer) !== null;
  for (const to of passing.askers)
    if (isKnown(to) && maySendCopy(node, host, now, to, id)) send(step, HOLDER, to, body);
  passing.askers = [];
}

/** After a boot, treats all copies on a bridge that is not a compute node as relayed copies. */
export function resumeRelays(node: Node, host: ModelHost, now: Now): void {
  if (node.bridge === null || node.compute !== null) return;
  const untilUs = now.monoUs + node.config.parameters.passModelUs;
  for (const id of host.held.keys()) host.passing.set(id, { untilUs, isForOwn: false, askers: [] });
}

/** Drops expired relays, and returns the sorted versions that still need fetching. */
export function dueRelays(step: Step, host: ModelHost): string[] {
  return keysInOrder(host.passing).filter((id) => {
    if (step.now.monoUs < host.passing.get(id)!.untilUs) return !hasCompleteCopy(host, id);
    host.passing.delete(id);
    if (host.pull?.id === id) stopPull(host);
    const isRun = [...host.currents.values()].some((current) => current.id === id || current.previous === id);
    if (!isRun) deleteLocalCopy(step, host, id);
    return false;
  });
}

/** Returns the foreign bridges that may hold and export a version, if the local cluster wants it. */
export function findForeignSources(node: Node, host: ModelHost, now: Now, id: string): Peer[] {
  const { bridge } = node;
  const entry = entryOf(host, id);
  if (bridge === null || entry === null) return [];
  // Fetch a version for another cluster only from local nodes, unless this node also runs the model itself.
  const isRun = host.currents.get(entry.name)?.isWanted === true;
  if (!isRun && host.passing.get(id)?.isForOwn === false) return [];
  return bridge.sessions.sessions
    .filter((session) => isSessionLive(node, session, now) && isImportableFrom(node, session, entry, now))
    .map(({ peer }) => peer);
}

function isImportableFrom(node: Node, session: SessionState, entry: ModelEntry, now: Now): boolean {
  const agreement = agreementWith(node, node.bridge!.agreements, session.genesis, now);
  if (agreement === null || !isRegionAllowed(entry.regions, session.region)) return false;
  return doesExport(otherSideOf(agreement.peering, node.bridge!.agreements.own)!, entry.name);
}

/** Returns the conformance testers if the version belongs to the test model, and otherwise none. */
export function findTestSources(node: Node, host: ModelHost, id: string): readonly Peer[] {
  return entryOf(host, id)?.name === TEST_MODEL ? testNodesOf(node) : [];
}

/** Returns true if a peer is an acceptable source: a local compute node or bridge, or a foreign or test source. */
export function canHold(node: Node, host: ModelHost, now: Now, peer: Peer, id: string): boolean {
  if (node.membership === null) return true;
  if (hasMemberType(node, peer, 'compute') || hasMemberType(node, peer, 'bridge')) return true;
  if (findTestSources(node, host, id).includes(peer)) return true;
  return findForeignSources(node, host, now, id).includes(peer);
}
