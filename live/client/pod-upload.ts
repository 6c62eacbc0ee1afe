/** Writes a version: in one call up to 4 MiB, and otherwise as chunks, followed by a write that completes them. */
import { createHash } from 'node:crypto';
import { allowsStorage, compilePolicy } from '../../core/schema/location-policy.ts';
import { podUploadedBody } from '../../core/schema/pod-chunks.ts';
import { podWrittenBody } from '../../core/schema/pod-records.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import {
  CHUNK_BYTES,
  MAX_CHUNKS,
  MAX_OPEN_SIBLINGS,
  vectorShape,
  type Vector,
} from '../../core/schema/pod-version.ts';
import { because, explain } from '../../core/wording/reason.ts';
import type { ByteSource } from '../base/byte-source.ts';
import { hashBytes } from '../base/identity.ts';
import { fieldsOf, fromJson } from '../base/json-shape.ts';
import { ENCRYPTION_OVERHEAD } from '../devices/encryption.ts';
import { packParcel } from '../http/base/pod-parcel.ts';
import { ChunkPipeline } from './chunk-pipeline.ts';
import { GatewayRefused, type Call } from './gateway-calls.ts';
import { fieldsOfAnswer, type PodCalls } from './pod-calls.ts';
import { cleanDetails } from './pod-details.ts';
import type { FileDetails, PodWriteResult, ReplicaState, TransferOptions } from './pod-responses.ts';

export interface UploadOptions extends TransferOptions {
  /** The versions that this one supersedes: the `vector` of an earlier read or write. */
  readonly context?: Vector;
  /**
   * The idempotency key. The default is derived from the policy, the context, the contents and the details, so repeating
   * an interrupted upload resumes it, and applies it once. Check `isSuperseded` in the result.
   */
  readonly key?: string | undefined;
  readonly file?: FileDetails;
  /** Receives the SHA-256 of the contents before any of them are sent. */
  readonly onHashed?: (sha256: string) => void;
}

export const MAX_FILE_BYTES = MAX_CHUNKS * CHUNK_BYTES;
const MIB = 1024 * 1024;
/** The size of a large version's last chunk. It is small, because it is resent until a second host has the version. */
const TAIL_BYTES = 1_024;
/** The slowest copy that an upload waits for if hosts report no progress, in bytes per ms (2 Mbit/s). */
const MIN_COPY_RATE = 250;
/** Below this size, hashing costs less than the calls to Web Crypto. */
const MIN_GMAC_BYTES = 64 * 1024;
const MAX_REWINDS = 8;
/** After this many chunks have reached the host too early, the rest go one by one. */
const MAX_OVERTAKES = 3;

export async function upload(
  calls: PodCalls,
  policy: PodPolicy,
  source: ByteSource,
  options: UploadOptions,
  findHosts: () => Promise<ReplicaState[]>,
): Promise<PodWriteResult> {
  for (let generation = 0; ; generation++) {
    try {
      return await uploadOnce(calls, policy, source, options, findHosts, generation);
    } catch (error) {
      // An earlier attempt is stored but unreadable, so write again under the next derived key.
      const isLost = error instanceof GatewayRefused && error.reason?.code === 'write-key-missing';
      if (!isLost || options.key !== undefined || generation === MAX_OPEN_SIBLINGS) throw error;
    }
  }
}

async function uploadOnce(
  calls: PodCalls,
  policy: PodPolicy,
  source: ByteSource,
  { context = [], key: givenKey, file = {}, onHashed, onProgress, signal }: UploadOptions,
  findHosts: () => Promise<ReplicaState[]>,
  generation: number,
): Promise<PodWriteResult> {
  const { homeRegion, policy: places, number } = policy.terms;
  const { size } = source;
  if (size > MAX_FILE_BYTES)
    throw GatewayRefused.definitely('TOO_LARGE', 'a file may have at most 1 GiB; split it over several pods');
  const described = cleanDetails(file);
  const bounds = chunkBoundsOf(size);
  const count = bounds.length - 2;
  const totalBytes = size + (places.encryptionRequired ? (count + 1) * ENCRYPTION_OVERHEAD : 0);
  if (count > 0) checkHostLimits(await findHosts(), totalBytes);
  const report = (phase: 'hashing' | 'sending' | 'replicating', index: number): void => {
    signal?.throwIfAborted();
    onProgress?.({ phase, bytes: bounds[index]!, totalBytes: size });
  };
  const { sha256, readChunk } = await hashChunks(source, bounds, (index) => report('hashing', index));
  onHashed?.(sha256);
  const hasDetails = count > 0 || Object.keys(described).length > 0;
  const details = hasDetails
    ? await calls.cipher.encrypt(number, { ...described, sizeBytes: size, sha256 })
    : undefined;
  const head = { policy: calls.toJson(podPolicyShape, policy), context: calls.toJson(vectorShape, context) };
  const key = givenKey ?? hashBytes(JSON.stringify([head, details, sha256]) + '+'.repeat(generation));
  const rule = compilePolicy(homeRegion, places);
  const callFor = async (part: string, fields: object, index: number): Promise<Call> => ({
    method: 'PUT',
    path: `${calls.pathOf(number)}/${part}`,
    patienceMs: calls.patienceMs,
    transferBytes: index === count ? size : CHUNK_BYTES,
    body: packParcel(fields, [await readChunk(index)]),
    ...(index === count && { key }),
    ...(signal && { signal }),
    headersFor: (gateway) => (places.encryptionRequired ? calls.decryptionHeader(number, gateway) : {}),
    findFault: ({ name, region }) =>
      allowsStorage(rule, region)
        ? null
        : `${name} is in ${region}, which the pod's policy does not allow, so nothing was sent there`,
  });
  if (count === 0) {
    report('sending', 0);
    return resultOf(
      calls,
      fieldsOfAnswer(await calls.gateways.ask(await callFor('contents', { ...head, details }, 0))),
    );
  }

  // A chunk creates no version, so the outcome is certain until the completing write is sent.
  let mayBeApplied = false;
  const pipeline = new ChunkPipeline(async (index, stop) => {
    const isLast = index === count;
    const call = await (isLast
      ? callFor('upload', { ...head, details, chunks: count }, index)
      : callFor('chunks', { ...head, upload: key, index, totalBytes }, index));
    return calls
      .persist({ ...call, signal: stop }, isLast ? size / MIN_COPY_RATE : 0)
      .catch((error: unknown) => {
        mayBeApplied ||= isLast && error instanceof GatewayRefused && !error.definite;
        throw error;
      });
  }, signal);
  try {
    for (let index = 0, rewinds = 0, overtakes = 0; rewinds <= MAX_REWINDS;) {
      const isLast = index === count;
      report(isLast ? 'replicating' : 'sending', isLast ? index + 1 : index);
      const wasAhead = pipeline.hasStarted(index);
      const answer = fieldsOfAnswer(await pipeline.take(index, overtakes < MAX_OVERTAKES ? count : 0));
      if ('vector' in fieldsOf(answer['said'], 'answer')) return resultOf(calls, answer);
      // A former primary may have applied the write.
      mayBeApplied ||= isLast;
      const { chunks } = fromJson(podUploadedBody, answer['said'], calls.ids, 'answer');
      if (chunks <= index) {
        pipeline.cancel();
        if (wasAhead) overtakes++;
        else rewinds++;
      }
      // Only a derived key proves that the chunks of an earlier attempt have the same contents.
      index = Math.min(chunks, count, givenKey === undefined ? count : index + 1);
    }
    const detail = `the pod's hosts lost the upload ${MAX_REWINDS + 1} times; retry when they are stable`;
    throw new GatewayRefused({ code: 'NOT_READY', definite: true, retryable: true, retryAfterMs: 0, detail });
  } catch (error) {
    if (!(error instanceof GatewayRefused)) throw error;
    throw new GatewayRefused({ ...error, detail: error.message, definite: !mayBeApplied });
  } finally {
    pipeline.cancel();
  }
}

/** Returns the offset of each chunk, followed by the size. Small chunks lose less work on a slow link. */
function chunkBoundsOf(size: number): number[] {
  if (size <= CHUNK_BYTES) return [0, size];
  const tailAt = size - TAIL_BYTES;
  const step = Math.ceil(tailAt / MAX_CHUNKS / MIB) * MIB;
  return [...Array.from({ length: Math.ceil(tailAt / step) }, (_, i) => i * step), tailAt, size];
}

/** Refuses a version that exceeds every host's `maxPod`. In any other case the primary decides, at the first chunk. */
function checkHostLimits(hosts: readonly ReplicaState[], bytes: number): void {
  const limit = Math.max(...hosts.map(({ maxPodBytes = Infinity }) => maxPodBytes));
  if (hosts.length > 0 && bytes > limit)
    throw GatewayRefused.definitely(
      'TOO_LARGE',
      `${explain(because('pod-size-limit', limit))} (maxPod), not ${bytes}`,
    );
}

/** Hashes the source. `readChunk` then throws if a chunk has changed, because no download could verify the mixture. */
async function hashChunks(source: ByteSource, bounds: readonly number[], onChunk: (index: number) => void) {
  const whole = createHash('sha256');
  const fingerprintOf = source.size < MIN_GMAC_BYTES ? hashBytes : await createGmac();
  const fingerprints: string[] = [];
  const readChunk = async (index: number): Promise<Uint8Array> => {
    const start = bounds[index]!;
    const end = bounds[index + 1]!;
    const bytes = await source.read(start, end);
    const fingerprint = await fingerprintOf(bytes);
    if (bytes.length !== end - start || fingerprint !== (fingerprints[index] ??= fingerprint))
      throw GatewayRefused.definitely('FILE_CHANGED', 'the file changed during the upload; write it again');
    return bytes;
  };
  for (let index = 0; index < bounds.length - 1; index++) {
    onChunk(index);
    whole.update(await readChunk(index));
  }
  return { sha256: whole.digest('hex'), readChunk };
}

/** A GMAC tag is many times cheaper per byte than a hash. The nonce may repeat, because no tag leaves this module. */
async function createGmac(): Promise<(bytes: Uint8Array) => Promise<string>> {
  const key = await crypto.subtle.generateKey({ name: 'AES-GCM', length: 128 }, false, ['encrypt']);
  return async (bytes) => {
    const gmac = {
      name: 'AES-GCM',
      iv: new Uint8Array(12),
      additionalData: bytes as Uint8Array<ArrayBuffer>,
    };
    return Buffer.from(await crypto.subtle.encrypt(gmac, key, new Uint8Array())).toString('hex');
  };
}

function resultOf({ ids }: PodCalls, { said: body, names }: Record<string, unknown>): PodWriteResult {
  const { vector, isFragile, primary, hasDetails, isSuperseded } = fromJson(
    podWrittenBody,
    body,
    ids,
    'answer',
  );
  const id = ids.idOf(primary);
  return {
    vector,
    isFragile,
    primary: (names as Record<string, string>)[id] ?? id,
    hasDetails: hasDetails === true,
    isSuperseded: isSuperseded === true,
  };
}
