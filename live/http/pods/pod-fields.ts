/** Parses the first line of a write and the query of a read. */
import type { Request } from 'express';
import { allowsStorage, compilePolicy } from '../../../core/schema/location-policy.ts';
import { NO_ELIGIBLE_NODE } from '../../../core/schema/outcomes.ts';
import { readOptionsShape, uploadedChunkShape, writtenFileShape } from '../../../core/schema/pod-chunks.ts';
import type { PodRead, PodWrite } from '../../../core/schema/pod-records.ts';
import { podPolicyShape } from '../../../core/schema/pod-terms.ts';
import { vectorShape } from '../../../core/schema/pod-version.ts';
import { fieldsOf, fromJson, JsonError } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { Refusal, type SignedPodCall } from '../access/authenticator.ts';
import { requestIdOfKey } from '../base/idempotency-keys.ts';

/** A whole version, a chunk of an upload, or the write that completes an upload. */
export type WritePart = 'contents' | 'chunks' | 'upload';
export type WriteHead = Pick<PodWrite, 'policy' | 'context' | 'chunk' | 'file'>;

/** Throws before any content is buffered if the policy forbids this region (R6.1-2). */
export function readWriteHead(
  live: LiveNode,
  visit: SignedPodCall,
  part: WritePart,
  json: unknown,
): WriteHead {
  const {
    policy: signed,
    context: seen,
    details = null,
    chunks,
    upload,
    index,
    totalBytes,
  } = fieldsOf(json, 'write');
  const ids = live.ids.forStrangers;
  const policy = fromJson(podPolicyShape, signed, ids, 'write.policy');
  const { region } = live.driver.node.config.manifest;
  if (!allowsStorage(compilePolicy(policy.terms.homeRegion, policy.terms.policy), region))
    throw new Refusal(
      NO_ELIGIBLE_NODE,
      `this gateway is in ${region}, where the policy of the pod allows nothing`,
    );
  const context = fromJson(vectorShape, seen, ids, 'write.context');
  if (part === 'chunks') {
    if (typeof upload !== 'string' || upload === '' || upload === visit.key)
      throw new JsonError(
        'write.upload: the Idempotency-Key of the request that completes the upload is expected',
      );
    const place = { ...requestIdOfKey(live.ids.idOf(visit.person), upload), index, totalBytes };
    return { policy, context, chunk: fromJson(uploadedChunkShape, place, ids, 'write'), file: null };
  }
  if (part === 'upload' && visit.key === null)
    throw new JsonError('Idempotency-Key: the key that the chunks named as their upload is expected');
  if (part === 'contents' && chunks !== undefined)
    throw new JsonError('write.chunks: complete an upload with PUT …/upload');
  const file = fromJson(writtenFileShape, { chunks: part === 'upload' ? chunks : 0, details }, ids, 'write');
  return {
    policy,
    context,
    chunk: null,
    file: file.chunks === 0 && file.details === null ? null : file,
  };
}

/** Returns null for a client that does not understand listed versions, and so cannot see the mark of a stale read. */
export function readOptionsOf(
  live: LiveNode,
  { query }: Request,
  isChunk: boolean,
): Required<PodRead>['options'] {
  if (!isChunk) return query['listed'] === 'true' ? { chunk: null } : null;
  const { host, epoch, n, index, isLast, hash } = query;
  const dot = { host, epoch: Number(epoch), n: Number(n) };
  const chunk = { dot, index: Number(index), isLast: isLast === 'true', hash };
  return fromJson(readOptionsShape, { chunk }, live.ids.forStrangers, 'query');
}
