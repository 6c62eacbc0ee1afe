/**
 * Pulls the chunks of replicas within a window of bytes. A chunk counts against the window from its request until it is
 * on disk, so neither host holds more than the window and one chunk in memory, however large the pods are.
 */
import type { ReplyAddress } from '../../base/reply-address.ts';
import { send } from '../../base/send.ts';
import { mark } from '../../kernel/marks.ts';
import type { Ref } from '../../kernel/shape.ts';
import { NEVER_US, SECOND_US, type Now } from '../../kernel/time.ts';
import { DEAD } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { POD_CHUNK_WANTED } from '../../schema/kinds.ts';
import type { PodCopied } from '../../schema/pod-records.ts';
import { totalBytesOf } from '../../schema/pod-version.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { BULK_BYTES } from '../base/distance.ts';
import { countSpace } from '../base/space.ts';
import { addArrived, changeStaged } from '../base/staging.ts';
import type { PodEntry, PodHost } from '../base/state.ts';
import type { Pull } from '../base/transfer-state.ts';
import type { Node, Step } from '../node.ts';
import { nearestSupplier } from './routes.ts';

/** Further replicas wait for their next offer, unless their owner is waiting. */
const MAX_PULLS = 256;
/** Limits the requests for small chunks, which hardly fill the window. */
const MAX_ASKED = 64;
/** A pull is suspended after this many consecutive timeouts. */
const MAX_SILENCES = 4;
/** The first timeout allows one second, and the time to send the window at 1 MB/s. */
const US_PER_BYTE = 1;

/** Returns true if an owner is waiting for this replica, which then needs no lease. */
export function isAwaited({ byWallUs }: PodCopied, now: Now): boolean {
  return byWallUs > 0 && now.wallUs < byWallUs + WALL_SKEW_BOUND_US;
}

/** Returns true if this host has stored a pulled chunk lately, so that the senders should not replace it. */
export function isPulling({ config }: Node, { pulledUs }: PodHost, now: Now): boolean {
  return pulledUs > 0 && 2 * (now.monoUs - pulledUs) < config.parameters.podRepairAfterUs;
}

/** Returns true if an owner's write waits only for bytes that are on their way, which may take long on a slow link. */
export function awaitsNetwork(
  { pulls, pausedUntilUs }: PodHost,
  { pod, storing }: PodEntry,
  now: Now,
): boolean {
  const pull = pulls.get(pod);
  return pull?.silences === 0 && isAwaited(pull.replica, now) && storing === 0 && now.monoUs >= pausedUntilUs;
}

export function isPaused({ pausedUntilUs }: PodHost, now: Now, replica: PodCopied): boolean {
  return now.monoUs < pausedUntilUs && !isAwaited(replica, now);
}

interface Transfer {
  readonly source: ReplyAddress;
  readonly replica: PodCopied;
  /** The chunks that the merged replica takes from the sender's, and those of them that this host lacks. */
  readonly needed: readonly Ref[];
  readonly missing: Ref[];
  readonly addedBytes: number;
}

/** Opens or updates the pod's pull, and reserves its space. Keeps a pull from another host that is doing as well. */
export function startPull({ node, now }: Step, pods: PodHost, entry: PodEntry, transfer: Transfer): void {
  const { source, replica, needed, missing, addedBytes } = transfer;
  const open = pods.pulls.get(entry.pod);
  const isUrgent = isAwaited(replica, now);
  const isSameSource = open?.source.to === source.to;
  if (open === undefined && pods.pulls.size >= MAX_PULLS && !isUrgent) return;
  if (open?.silences === 0 && !isSameSource && (!isUrgent || isAwaited(open.replica, now))) return;
  // While an owner waits, only the source has the chunks.
  const isDirect = isUrgent || totalBytesOf(missing) <= BULK_BYTES;
  const supplier = isDirect
    ? source.to
    : nearestSupplier(node, pods, entry, now, source.to, replica.listing!.versions);
  const fresh = { supplier, asked: [], dueUs: NEVER_US, silences: 0, timeouts: 0 };
  const pull: Pull = { ...(isSameSource ? open : fresh), pod: entry.pod, source, replica, missing };
  pull.asked = pull.asked.filter((asked) => missing.some(({ hash }) => hash === asked.hash));
  // A source does not send a damaged chunk. Its timeouts say nothing about the link once it has repaired its replica.
  if (open?.replica.revision !== replica.revision) pull.timeouts = 0;
  if (isUrgent) returnToSource(pull);
  pods.pulls.set(entry.pod, pull);

  const pulled = entry.staged?.pulled ?? [];
  const useful = pulled.filter((chunk) => needed.some(({ hash }) => hash === chunk.hash));
  const staged = useful.length < pulled.length ? changeStaged(entry) : (entry.staged ?? changeStaged(entry));
  staged.pulled = useful;
  staged.pulledUntilUs = now.monoUs + node.config.parameters.podUploadUs;
  staged.reservedBytes = Math.max(0, addedBytes);
  countSpace(pods, entry);
}

/** Gives up on a nearer holder, so that the missing chunks are requested from the host that offered them. */
export function returnToSource(pull: Pull): void {
  if (pull.supplier !== pull.source.to) pull.asked = [];
  pull.supplier = pull.source.to;
}

/** Stages a chunk that has arrived. The caller must save the entry. */
export function takeChunk(step: Step, pods: PodHost, entry: PodEntry, pull: Pull, chunk: Ref): void {
  pull.missing = pull.missing.filter((one) => one !== chunk);
  pull.asked = pull.asked.filter(({ hash }) => hash !== chunk.hash);
  pull.silences = 0;
  addArrived(pods, entry, chunk);
  entry.staged!.pulled.push(chunk);
  entry.staged!.pulledUntilUs = step.now.monoUs + step.node.config.parameters.podUploadUs;
  pull.dueUs = dueUsOf(step.now, pull, windowUsed(pods));
}

/** Ends a pull but keeps its chunks for a while, so that the next offer resumes it. */
export function suspendPull(pods: PodHost, entry: PodEntry): void {
  pods.pulls.delete(entry.pod);
  const staged = changeStaged(entry);
  staged.reservedBytes = totalBytesOf(staged.pulled);
  countSpace(pods, entry);
}

function windowUsed({ pulls, unstoredBytes }: PodHost): number {
  let bytes = unstoredBytes;
  for (const { asked } of pulls.values()) bytes += totalBytesOf(asked);
  return bytes;
}

function dueUsOf(now: Now, { timeouts }: Pull, bytes: number): number {
  return now.monoUs + (SECOND_US + bytes * US_PER_BYTE) * 2 ** Math.min(timeouts, MAX_SILENCES);
}

/** Handles timeouts, and fills the window. Pulls that an owner waits for come first, and then the shortest. */
export function proceedPulls(step: Step, pods: PodHost): void {
  const { node, now } = step;
  pods.nextPullUs = NEVER_US;
  if (pods.pulls.size === 0) return;
  for (const pull of [...pods.pulls.values()]) expirePull(step, pods, pull);
  const rankOf = ({ replica }: Pull): number => Number(!isAwaited(replica, now));
  const pulls = [...pods.pulls.values()].sort(
    (one, other) =>
      rankOf(one) - rankOf(other) ||
      one.missing.length - other.missing.length ||
      (one.pod < other.pod ? -1 : 1),
  );
  const { podWindowBytes } = node.config.parameters;
  let bytes = windowUsed(pods);
  let count = pulls.reduce((sum, { asked }) => sum + asked.length, 0);
  for (const pull of pulls) {
    // A stalled repair must not delay a write, so writes have a second window.
    const windows = 2 - rankOf(pull);
    const hasRoom = (): boolean =>
      bytes < windows * podWindowBytes &&
      count < windows * MAX_ASKED &&
      totalBytesOf(pull.asked) < podWindowBytes;
    for (const chunk of isPaused(pods, now, pull.replica) ? [] : pull.missing) {
      if (bytes > 0 && !hasRoom()) break;
      if (pull.asked.some(({ hash }) => hash === chunk.hash)) continue;
      send(step, POD_CHUNK_WANTED, pull.supplier, { pod: pull.pod, hash: chunk.hash });
      pull.asked.push(chunk);
      bytes = bytes + chunk.sizeBytes;
      count = count + 1;
      pull.dueUs = dueUsOf(now, pull, bytes);
    }
    if (pull.asked.length > 0) pods.nextPullUs = Math.min(pods.nextPullUs, pull.dueUs);
  }
}

/** After a timeout, the chunks are requested again. A late reply is still accepted. */
function expirePull({ node, now }: Step, pods: PodHost, pull: Pull): void {
  if (mark('pull-timed-out', pull.asked.length > 0 && now.monoUs >= pull.dueUs)) {
    pull.asked = [];
    pull.silences++;
    pull.timeouts++;
    returnToSource(pull);
  }
  if (pull.silences >= MAX_SILENCES || memberStateOf(node, pull.source.to) === DEAD)
    suspendPull(pods, pods.entries.get(pull.pod)!);
}
