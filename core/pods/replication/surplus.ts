/**
 * Erases a replica that this host should no longer hold (R6.1-9). Once the holders have acknowledged it, the host starts
 * a round of verification, in which each of them reads its own chunks, keys and records from disk. Only those replies
 * count. A replica whose record is corrupt cannot be compared, so it gives way to any replica that the holders verify.
 */
import type { Now } from '../../kernel/time.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { mayOffer } from '../access/exports.ts';
import { keysOf } from '../access/keys.ts';
import { holdersFor, isAlive, mayHaveKey, mayHold, ownPlace, type PlacementHost } from '../base/placement.ts';
import {
  bytesOf,
  replicaRuleOf,
  type PodEntry,
  type PodHost,
  createReplicaPeer,
  isCorrupt,
} from '../base/state.ts';
import { isBusy } from '../base/pacing.ts';
import { hasLease } from '../metadata/lease.ts';
import { dropReplica, save } from '../metadata/metadata.ts';
import type { Node, Step } from '../node.ts';
import { copiesToLeave, eligibleHeirs, listHeirs } from './heirs.ts';
import { sendOffer, sendReplica } from './replication.ts';
import type { Peer } from '../../kernel/peers.ts';

/** A round allows `podRepairAfterUs`, and the time to read the replica at 10 MB/s. */
const BYTES_PER_US = 10;

type Evidence = 'verified' | 'revision';

/** Starts or continues a round of verification, if the replica could be erased after it. */
export function releaseSurplus(step: Step, pods: PodHost, entry: PodEntry): void {
  const { node, now } = step;
  if (
    entry.wanted !== entry.copy ||
    entry.destroying !== 0 ||
    !mayDropReplica(node, pods, entry, now, 'revision')
  )
    return;
  if (hasOnlyKeys(entry)) return dropReplica(step, pods, entry);
  const holders = holdersFor(node, pods, entry, now).filter(({ peer }) =>
    hasConfirmed(entry, peer, 'revision'),
  );
  // With many pods, a round expires before the next pass, so the other holders would read their replicas in vain.
  if (holders.some(({ peer }) => isBusy(pods, peer))) return;
  // A round is also repeated if its replies would suffice by now, because a holder may since have lost its disk.
  if (now.monoUs >= entry.verifyUntilUs || mayDropReplica(node, pods, entry, now)) {
    forgetVerifications(node, entry);
    entry.verifyUntilUs =
      now.monoUs + node.config.parameters.podRepairAfterUs + Math.ceil(bytesOf(entry.copy) / BYTES_PER_US);
  }
  for (const place of holders) {
    const { peer } = place;
    if (hasConfirmed(entry, peer, 'verified') || !mayOffer(node, pods, entry, now, place, 0)) continue;
    if (!entry.others.has(peer)) entry.others.set(peer, createReplicaPeer());
    // A replica without versions changes nothing at a holder that has one, and any other holder declines it.
    if (isCorrupt(entry)) sendReplica(step, entry, peer, 0, false);
    else sendOffer(step, pods, entry, peer);
  }
}

/** Discards the other hosts' verifications of a replica, including the replies that are still on their way. */
export function forgetVerifications(node: Node, entry: PodEntry): void {
  entry.verifyFromN = node.nextN;
  for (const other of entry.others.values()) other.verified = 0;
}

function hasOnlyKeys(entry: PodEntry): boolean {
  return entry.copy === null && !isCorrupt(entry);
}

function hasConfirmed(entry: PodEntry, peer: Peer, evidence: Evidence): boolean {
  return (
    (evidence === 'revision' && isCorrupt(entry)) || entry.others.get(peer)?.[evidence] === entry.revision
  );
}

/** Handles a holder's acknowledgement: the last verified one erases the replica, and the last plain one starts a round. */
export function onSurplusAck(step: Step, pods: PodHost, entry: PodEntry, isVerified: boolean): void {
  const { node, now } = step;
  if (hasOnlyKeys(entry) || entry.wanted !== entry.copy) return;
  if (now.monoUs >= entry.verifyUntilUs) releaseSurplus(step, pods, entry);
  else if (isVerified && mayDropReplica(node, pods, entry, now)) {
    dropReplica(step, pods, entry);
    if (entry.wanted === null) save(step, entry);
  }
}

/**
 * Returns true if this host may erase its replica: the intended holders have verified it and its keys, and they are
 * at least two unless no second host is eligible. If the policy forbids a replica in this region, one holder is enough.
 * With `evidence` set to `revision`, it counts acknowledgements.
 */
export function mayDropReplica(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  evidence: Evidence = 'verified',
): boolean {
  const rule = replicaRuleOf(entry);
  if (rule === null || pods.isQuarantined) return false;
  const holders = holdersFor(node, pods, entry, now);
  if (holders.some(({ peer }) => peer === node.self)) return false;
  if (pods.works.entries().some(({ pod }) => pod === entry.pod) || entry.staged?.uploads.length) return false;
  // Without a replica's record, any key may belong to chunks that are still on some disk (R6.1-12).
  const needed = entry.copy === null ? entry.keys : keysOf(entry.copy);
  const hasKeys = ({ peer }: PlacementHost): boolean =>
    needed.every((key) => entry.others.get(peer)?.keys.includes(key) === true);
  const hasReplica = ({ peer }: PlacementHost): boolean => hasConfirmed(entry, peer, evidence);
  const haveIt = holders.filter(
    (place) => hasOnlyKeys(entry) || (hasReplica(place) && (hasKeys(place) || !mayHaveKey(place))),
  );
  // At least one holder must be alive, because absent ones may return without their replicas.
  if (!haveIt.some((place) => hasKeys(place) && isAlive(node, place.peer))) return false;
  if (!allowsStorage(rule, node.config.manifest.region)) return true;
  // An idle holder is awaited unless it has a substitute.
  const { podCopies } = node.config.parameters;
  if (haveIt.length < Math.min(podCopies, holders.length)) return false;
  // Replicas without the key do not replace replicas with it.
  if (haveIt.filter(hasKeys).length < Math.min(podCopies, holders.filter(mayHaveKey).length)) return false;
  const heirs = listHeirs(node, pods, now);
  if (haveIt.length < copiesToLeave(node, eligibleHeirs(heirs, entry, false))) return false;
  if (haveIt.filter(hasKeys).length < copiesToLeave(node, eligibleHeirs(heirs, entry, true))) return false;
  const mayStay = mayHold(rule, ownPlace(node, now));
  return !mayStay || (holders.length >= podCopies && hasLease(node, pods, now));
}
