/**
 * Reads (R6.1-8). A write is acknowledged on two hosts, so any replica may lack it, even one that never restarted. Before
 * a read, the host therefore asks the others which versions they have. If it lacks one, it refuses, and the gateway asks
 * the next host. If too many hosts stay silent, or no host catches up, the reply is marked as possibly stale.
 */
import { reply, send } from '../../base/send.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { mark } from '../../kernel/marks.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { LEFT } from '../../membership/member.ts';
import { hasDeparted, memberStateOf } from '../../membership/members.ts';
import { POD_VERSIONS, POD_VERSIONS_WANTED, type POD_READ } from '../../schema/kinds.ts';
import { NOT_READY } from '../../schema/outcomes.ts';
import type { PodVersions } from '../../schema/pod-chunks.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import type { PodRead } from '../../schema/pod-records.ts';
import { currentVersionsOf, MAX_VERSIONS, unknownTo } from '../../schema/pod-version.ts';
import { because } from '../../wording/reason.ts';
import { awaitsEncryption, hasCiphertext } from '../access/exports.ts';
import { findDecryptError, sendPodContents } from '../access/keys.ts';
import {
  authoriseRead,
  continuesRead,
  isReceiptBehind,
  receiptFor,
  receiptOf,
  type RequestOrigin,
} from '../access/reads.ts';
import { podError, GONE, refuse, type PodError } from '../base/errors.ts';
import { eligibleHosts, hostsSharingLimits, isAlive } from '../base/placement.ts';
import { addUse } from '../base/receipts.ts';
import { POLLING, READING, type Operation } from '../base/request-state.ts';
import { placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import { isRemovedHost } from '../metadata/removals.ts';
import type { Node, Step } from '../node.ts';
import { pushEntry } from '../replication/replication.ts';
import { addressOf, createOperation, refuseOperation } from './operations.ts';
import { continueWhenStored } from './progress.ts';

/** A host that is behind refuses for this many of the gateway's rounds. A reply needs `LAST_US` before the deadline. */
const ROUNDS = 3;
const LAST_US = 2_000_000;

/** Handles a read by the owner or by a consented reader (R6.2-1, R6.2-4). */
export function onPodRead(step: Step, pods: PodHost, envelope: Envelope<typeof POD_READ>): void {
  const { node, now } = step;
  const read = envelope.body;
  const pod = podIdOf(node.pure, read.owner, read.number);
  const entry = pods.entries.get(pod);
  const verdict = authoriseRead(
    node,
    pods,
    now,
    read,
    envelope,
    entry,
    isRecorded(node, now, entry, read, envelope),
  );
  if (entry === undefined || (verdict !== null && 'code' in verdict))
    return refuse(step, envelope, (verdict as PodError | null) ?? GONE);

  const operation = createOperation(pods, now, envelope, POLLING, pod, read);
  operation.read = read;
  // A chunk belongs to a version that the reader has already chosen.
  if (read.options?.chunk) return serveRead(step, pods, entry, operation);
  operation.silent = possibleHolders(node, pods);
  const asked = operation.silent.filter((host) => canReport(node, pods, host));
  for (const host of asked)
    send(step, POD_VERSIONS_WANTED, host, versionsOf(pods, entry, pod, operation.key));
  const waitUs = Math.min(node.config.parameters.podSilenceUs / 3, read.timeLeftUs / 2);
  if (asked.length === 0) endPoll(step, pods, operation);
  else pods.works.deadlines.set(operation.key, now.monoUs + Math.ceil(waitUs));
}

/** Returns true if a receipt already records this request, or the read that it continues. */
function isRecorded(
  node: Node,
  now: Now,
  entry: PodEntry | undefined,
  read: PodRead,
  asker: RequestOrigin,
): boolean {
  if (!entry?.wanted) return false;
  return (
    receiptFor(entry.wanted, node.self, asker) !== undefined ||
    continuesRead(entry.copy, now, read, asker.origin)
  );
}

/** Returns the other hosts that may have a replica. Hosts that have left have handed theirs over. */
function possibleHolders(node: Node, { knownHosts }: PodHost): Peer[] {
  const isGone = (host: Peer): boolean =>
    memberStateOf(node, host) === LEFT || hasDeparted(node, host) || isRemovedHost(node, host);
  return knownHosts.filter((host) => host !== node.self && !isGone(host));
}

function canReport(node: Node, pods: PodHost, host: Peer): boolean {
  const hasReplied = (pods.peerHosts.get(host)?.inventorySeq ?? null) !== null;
  return hasReplied && isAlive(node, host);
}

function versionsOf(pods: PodHost, entry: PodEntry | undefined, pod: string, key: number): PodVersions {
  const writes = currentVersionsOf(entry?.copy?.versions ?? []).map(({ dot }) => dot);
  return {
    pod,
    key,
    writes,
    isStuck: pods.isQuarantined || (entry !== undefined && awaitsEncryption(entry)),
  };
}

export function onVersionsWanted(
  step: Step,
  pods: PodHost,
  envelope: Envelope<typeof POD_VERSIONS_WANTED>,
): void {
  const { pod, key } = envelope.body;
  const entry = pods.entries.get(pod);
  reply(step, envelope, POD_VERSIONS, versionsOf(pods, entry, pod, key));
  // A reader is waiting, so do not leave an unacknowledged replica to the next repair pass.
  if (entry !== undefined) pushEntry(step, pods, entry);
}

export function onVersions(
  step: Step,
  pods: PodHost,
  { from, originBoot, body }: Envelope<typeof POD_VERSIONS>,
): void {
  const { node, now } = step;
  const { key, writes, isStuck } = body;
  const operation = pods.works.entries().find((one) => one.key === key && one.what === POLLING);
  if (operation?.silent.includes(from) !== true || originBoot !== node.bootCount) return;
  const entry = pods.entries.get(operation.pod)!;
  const unknown = unknownTo(entry.copy?.versions ?? [], writes);
  operation.silent = operation.silent.filter((host) => host !== from);
  if (!isStuck) operation.reported = [...operation.reported, ...unknown].slice(0, MAX_VERSIONS);
  else if (
    entry.metadata.policy?.terms.policy.encryptionRequired &&
    operation.strayWrites.length + unknown.length <= MAX_VERSIONS
  )
    operation.strayWrites = [...operation.strayWrites, ...unknown];
  else if (unknown.length > 0) operation.mayBeStale = true;
  const awaited = operation.silent.filter((host) => canReport(node, pods, host));
  if (awaited.length === 0) return endPoll(step, pods, operation);
  if (!hasEnoughReplies(node, pods, now, operation)) return;
  // The last host gets the time to reply if it may have a fragile write, under this policy or an earlier one.
  if ((entry.metadata.policy?.terms.version ?? 1) > 1) return;
  const rule = placementRuleOf(entry.metadata);
  const eligible = rule === null ? [] : eligibleHosts(node, pods.peerHosts, now, entry.pod, rule);
  if (eligible.every(({ peer }) => peer !== awaited[0])) endPoll(step, pods, operation);
}

/** A write on two hosts is found if at most one host is silent. That host must not be a holder, which may have a fragile write. */
function hasEnoughReplies(node: Node, pods: PodHost, now: Now, { pod, silent }: Operation): boolean {
  if (silent.length !== 1) return silent.length === 0;
  const rule = placementRuleOf(pods.entries.get(pod)!.metadata);
  return rule === null || !hostsSharingLimits(node, pods, now, pod, rule).includes(silent[0]);
}

/** Serves or refuses a read once the other hosts have reported, or have timed out. */
export function endPoll(step: Step, pods: PodHost, operation: Operation): void {
  const { node, now } = step;
  const entry = pods.entries.get(operation.pod)!;
  const isBehind = mark('read-behind', unknownTo(entry.copy?.versions ?? [], operation.reported).length > 0);
  // The gateway merges a replica that awaits encryption with the next host's.
  if (isBehind && mayWait(node, pods, now, operation) && !awaitsEncryption(entry))
    return refuseOperation(step, pods, operation, podError(NOT_READY, because('replica-behind')));
  if (isBehind || !hasEnoughReplies(node, pods, now, operation)) operation.mayBeStale = true;
  serveRead(step, pods, entry, operation);
}

/** After the first round, a host refuses only if the gateway can return to it in time, even if all other hosts time out. */
function mayWait(
  { config }: Node,
  { knownHosts }: PodHost,
  now: Now,
  { attempt, dueUs }: Operation,
): boolean {
  const roundUs = attempt <= knownHosts.length ? 0 : (knownHosts.length - 1) * config.parameters.podSilenceUs;
  return attempt <= ROUNDS * knownHosts.length && dueUs - now.monoUs > roundUs + LAST_US;
}

function serveRead(step: Step, pods: PodHost, entry: PodEntry, operation: Operation): void {
  const { node, now } = step;
  const read = operation.read!;
  // A retry reuses the existing receipt and gets the same versions.
  const isKnown = isRecorded(node, now, entry, read, operation);
  const verdict = authoriseRead(node, pods, now, read, operation, entry, isKnown);
  if (verdict !== null && 'code' in verdict) return refuseOperation(step, pods, operation, verdict);
  const isDecrypting = verdict === null && hasCiphertext(entry.copy!);
  const denial = isDecrypting
    ? findDecryptError(node, now, read, read.owner, entry.pod, operation.asker)
    : null;
  if (denial !== null) return refuseOperation(step, pods, operation, denial);

  if (verdict === null) {
    pods.works.delete(operation);
    return sendPodContents(step, pods, entry, addressOf(operation), read, operation);
  }
  if (isKnown) operation.mayBeStale ||= isReceiptBehind(entry, read, node.self, operation);
  else {
    // Record the receipt before a non-owner gets any data.
    const receipt = receiptOf(node, now, entry, read, operation, verdict);
    const counted = addUse(node.pure, entry.wanted!, receipt, verdict.limits);
    entry.wanted = { ...entry.wanted, ...counted } as PodEntry['wanted'];
  }
  operation.what = READING;
  pods.works.deadlines.set(operation.key, operation.dueUs);
  continueWhenStored(step, pods, entry, operation);
}
