/** Writes, and the uploads that precede a write of several chunks. */
import { reply } from '../../base/send.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { mark } from '../../kernel/marks.ts';
import type { Ref } from '../../kernel/shape.ts';
import type { Now } from '../../kernel/time.ts';
import { POD_UPLOADED, POD_WRITTEN, type POD_WRITE } from '../../schema/kinds.ts';
import { NO_CAPABLE_NODE, NO_ELIGIBLE_NODE } from '../../schema/outcomes.ts';
import { MAX_UPLOADS } from '../../schema/pod-chunks.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import { EMPTY_COPY, type PodCopy, type PodWrite, type WriteId } from '../../schema/pod-records.ts';
import {
  chunksOf,
  currentVersionsOf,
  isSameRequest,
  isSeen,
  MAX_CHUNKS,
  MAX_OPEN_SIBLINGS,
  MAX_POD_CHUNKS,
  MAX_VECTOR,
  MAX_VERSIONS,
  totalBytesOf,
  type Version,
} from '../../schema/pod-version.ts';
import { MAX_DEADLINE_US } from '../../schema/request-spec.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { lacksKey } from '../access/contents.ts';
import { findWriterError, openPod } from '../access/write-checks.ts';
import { assertNewWrite, assertStorable, assertWriteVector } from '../base/assertions.ts';
import { allocateWriteDot, mergeBaseOf } from '../base/counters.ts';
import { capacityError, podError, refuse, type PodError } from '../base/errors.ts';
import { exceedsSpaceShare } from '../base/fair-share.ts';
import { mergeReplicas } from '../base/merge.ts';
import { eligibleHosts, mayBePrimary } from '../base/placement.ts';
import { changeStaged, repairWith } from '../base/staging.ts';
import { UPLOADING, WRITING, type Operation } from '../base/request-state.ts';
import { bytesOf, hasLegalHold, placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import type { Upload } from '../base/transfer-state.ts';
import type { Node, Step } from '../node.ts';
import { createOperation } from './operations.ts';
import { continueWhenStored, lacksSecondHost, probeSecondHosts } from './progress.ts';

/** Half of the limit is left for merging concurrent versions. */
const MAX_WRITTEN_CHUNKS = MAX_POD_CHUNKS / 2;
/** The time for which a retry waits for the key with which another host stored the same write. */
const KEY_WAIT_US = 30_000_000;

/** Handles a write. The new version supersedes every version that the owner has seen (R6.1-6). */
export function onPodWrite(step: Step, pods: PodHost, envelope: Envelope<typeof POD_WRITE>): void {
  const { node, now } = step;
  const write = envelope.body;
  const { owner, number } = write.policy.terms;
  const pod = podIdOf(node.pure, owner, number);
  const problem = findWriteError(node, now, write, envelope, pods.entries.get(pod));
  if (problem !== null) {
    refuse(step, envelope, problem);
    return;
  }
  const entry = openPod(step, pods, pod, write);
  if ('code' in entry) {
    refuse(step, envelope, entry);
    return;
  }

  if (write.chunk) stageChunk(step, pods, entry, envelope);
  else addVersion(step, pods, entry, envelope);
}

function addVersion(step: Step, pods: PodHost, entry: PodEntry, envelope: Envelope<typeof POD_WRITE>): void {
  const { node, now } = step;
  const write = envelope.body;
  const { content, context, file } = write;
  const id = { writer: envelope.origin, writerBoot: envelope.originBoot, n: envelope.n };
  let version = entry.wanted?.versions.find((one) => isSameRequest(one, id)) ?? null;
  if (version === null && wasApplied(entry, id)) {
    // This retried write is already superseded. Reply with its own version vector, as the writer may not know later
    // versions.
    const vector = [...context];
    assertWriteVector(vector, context, null);
    const isFragile = lacksSecondHost(node, pods, entry, now, content.keyId);
    const hasDetails = file?.details ? true : null;
    return reply(step, envelope, POD_WRITTEN, {
      vector,
      isFragile,
      primary: node.self,
      hasDetails,
      isSuperseded: true,
    });
  }
  if (version !== null && hasLostKey(entry, version, now))
    return refuse(step, envelope, podError(NO_ELIGIBLE_NODE, because('write-key-missing')));

  if (version === null) {
    const upload = findUpload(entry, id, content);
    const chunks = upload?.chunks.slice(0, file?.chunks ?? 0) ?? [];
    if (chunks.length < (file?.chunks ?? 0))
      return reply(step, envelope, POD_UPLOADED, { chunks: chunks.length });
    const dot = allocateWriteDot(node, entry, context);
    const parts = { chunks: chunks.length === 0 ? null : chunks, details: file?.details ?? null };
    version = { content, dot, context, ...id, wallUs: now.wallUs, ...parts };
    const next = withVersion(node, entry, version);
    const refusal =
      findRoomError(node, pods, now, entry, next, upload?.reservedBytes ?? 0) ??
      findHistoryError(next, version) ??
      probeSecondHosts(step, pods, entry, next, content.keyId);
    if (refusal !== null) return refuse(step, envelope, refusal);
    assertStorable(node, entry, now);
    assertNewWrite(entry, write, version);
    if (upload !== undefined)
      changeStaged(entry).uploads = entry.staged!.uploads.filter((one) => one !== upload);
    repairWith(pods, entry, content);
    entry.wanted = next as PodEntry['wanted'];
  }
  const operation = createOperation(pods, now, envelope, WRITING, entry.pod, write);
  operation.version = version as Operation['version'];
  continueWhenStored(step, pods, entry, operation);
}

/** Stores one chunk of an upload on this host alone. The whole upload must fit before its first chunk is accepted. */
function stageChunk(step: Step, pods: PodHost, entry: PodEntry, envelope: Envelope<typeof POD_WRITE>): void {
  const { node, now } = step;
  const write = envelope.body;
  const { boot, n, index, totalBytes } = write.chunk!;
  const id = { writer: envelope.origin, writerBoot: boot, n };
  if (wasApplied(entry, id)) return reply(step, envelope, POD_UPLOADED, { chunks: MAX_CHUNKS });
  const chunks = [...(findUpload(entry, id, write.content)?.chunks ?? [])];
  if (mark('upload-rewound', index > chunks.length))
    return reply(step, envelope, POD_UPLOADED, { chunks: chunks.length });
  chunks[index] = write.content;

  // A new attempt must not be refused because an interrupted one still holds the space.
  const { podUploadUs } = node.config.parameters;
  const open = entry.staged?.uploads ?? [];
  const others = open
    .filter(
      (one) => (one.boot !== boot || one.n !== n) && now.monoUs < one.dueUs - podUploadUs + MAX_DEADLINE_US,
    )
    .slice(1 - MAX_UPLOADS);
  const reservedBytes = Math.max(totalBytes, totalBytesOf(chunks));
  const uploads = [...others, { boot, n, chunks, reservedBytes, dueUs: now.monoUs + podUploadUs }];
  const reservedBy = (some: readonly Upload[]): number =>
    some.reduce((sum, one) => sum + one.reservedBytes, 0);
  const { maxPodBytes } = node.config.manifest.podStorage!;
  const refusal =
    reservedBytes > maxPodBytes
      ? (findLargerHostError(node, pods, now, entry) ??
        podError(NO_ELIGIBLE_NODE, because('pod-size-limit', maxPodBytes)))
      : findSpaceError(node, pods, now, entry, reservedBy(uploads) - reservedBy(open));
  if (refusal !== null) return refuse(step, envelope, refusal);
  assertStorable(node, entry, now);
  changeStaged(entry).uploads = uploads;
  repairWith(pods, entry, write.content);
  const operation = createOperation(pods, now, envelope, UPLOADING, entry.pod, write);
  operation.uploaded = chunks.length;
  continueWhenStored(step, pods, entry, operation);
}

/** Returns the upload for a write, unless its chunks were encrypted with another key than `content`. */
function findUpload({ staged }: PodEntry, { writerBoot, n }: WriteId, content: Ref): Upload | undefined {
  return staged?.uploads.find(
    (one) => one.boot === writerBoot && one.n === n && one.chunks[0].keyId === content.keyId,
  );
}

function findWriteError(
  node: Node,
  now: Now,
  { policy, content, context, notAfterWallUs }: PodWrite,
  { origin }: Envelope,
  entry: PodEntry | undefined,
): PodError | null {
  const problem = findWriterError(node, now, policy, notAfterWallUs, origin, entry);
  if (problem !== null) return problem;
  if (policy.terms.policy.encryptionRequired && content.keyId === 0)
    return podError(NO_ELIGIBLE_NODE, because('encryption-required'));
  if (content.keyId !== 0 && !(entry?.keys ?? []).includes(content.keyId))
    return podError(NO_CAPABLE_NODE, because('encryption-key-missing'));
  if (!policy.terms.policy.encryptionRequired) return null;
  const open = (entry?.wanted?.versions ?? []).filter((version) => version.content.keyId === 0);
  if (open.some(({ dot }) => !isSeen(context, dot)))
    return podError(NO_ELIGIBLE_NODE, because('plaintext-versions'));
  return null;
}

function findRoomError(
  node: Node,
  pods: PodHost,
  now: Now,
  entry: PodEntry,
  next: PodCopy,
  reservedBytes: number,
): PodError | null {
  const { maxPodBytes } = node.config.manifest.podStorage!;
  const isOld = next.versions.length > currentVersionsOf(next.versions).length;
  const overLimit = (limit: Reason): PodError =>
    podError(NO_ELIGIBLE_NODE, isOld ? because('limit-with-hold', limit) : limit);
  if (bytesOf(next) > maxPodBytes)
    return findLargerHostError(node, pods, now, entry) ?? overLimit(because('pod-size-limit', maxPodBytes));
  if (next.versions.length >= MAX_VERSIONS) return overLimit(because('pod-version-limit', MAX_VERSIONS));
  if (next.versions.flatMap(chunksOf).length > MAX_WRITTEN_CHUNKS)
    return overLimit(because('pod-chunk-limit', MAX_WRITTEN_CHUNKS));
  return findSpaceError(node, pods, now, entry, bytesOf(next) - bytesOf(entry.wanted) - reservedBytes);
}

/** Returns a refusal that passes an oversized pod on, if a possible primary accepts larger pods than this host (R3-9). */
function findLargerHostError(node: Node, pods: PodHost, now: Now, entry: PodEntry): PodError | null {
  const { maxPodBytes } = node.config.manifest.podStorage!;
  const rule = placementRuleOf(entry.metadata)!;
  const hasLarger = eligibleHosts(node, pods.peerHosts, now, entry.pod, rule).some(
    (place) =>
      mayBePrimary(rule, place) && (pods.peerHosts.get(place.peer)?.storage?.maxPodBytes ?? 0) > maxPodBytes,
  );
  return hasLarger ? capacityError(because('pod-host-too-small', maxPodBytes)) : null;
}

/** Checks the host's free space and the owner's share of it. */
function findSpaceError(
  node: Node,
  pods: PodHost,
  now: Now,
  entry: PodEntry,
  addedBytes: number,
): PodError | null {
  const freeBytes = node.config.manifest.podStorage!.availableBytes - pods.usedBytes - addedBytes;
  if (freeBytes < 0 && addedBytes > 0) return capacityError(because('pod-storage-full'));
  const { owner } = entry.metadata.policy!.terms;
  const unpaid = node.hooks.findAccountFault(node, now, owner, addedBytes);
  if (unpaid !== null) return capacityError(unpaid);
  return exceedsSpaceShare(node, owner, addedBytes, freeBytes)
    ? capacityError(because('owner-space-share'))
    : null;
}

function findHistoryError(next: PodCopy, { context }: Version): PodError | null {
  if (currentVersionsOf(next.versions).length > MAX_OPEN_SIBLINGS)
    return capacityError(because('concurrent-version-limit'));
  return context.length >= MAX_VECTOR ? capacityError(because('writer-limit')) : null;
}

/** Returns true if a retry cannot complete a write, because the key of its stored version has long been missing. */
function hasLostKey(entry: PodEntry, version: Version, now: Now): boolean {
  return lacksKey(entry, version) && now.wallUs > version.wallUs + KEY_WAIT_US;
}

function wasApplied({ wanted }: PodEntry, id: WriteId): boolean {
  return wanted !== null && [...wanted.versions, ...wanted.recent].some((one) => isSameRequest(one, id));
}

function withVersion(node: Node, entry: PodEntry, version: Version): PodCopy {
  const { writer, writerBoot, n } = version;
  const added = { ...EMPTY_COPY, versions: [version], recent: [{ writer, writerBoot, n }] };
  return mergeReplicas(node, mergeBaseOf(entry), added as unknown as PodCopy, hasLegalHold(entry.metadata));
}
