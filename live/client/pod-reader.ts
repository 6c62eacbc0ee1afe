/** Reads a pod. The first reply carries the small versions and lists the others, whose chunks are fetched one by one. */
import { createHash } from 'node:crypto';
import { permissionShape, type Permission } from '../../core/schema/consent-documents.ts';
import { podFoundBody, type PodFound } from '../../core/schema/pod-records.ts';
import {
  CHUNK_BYTES,
  chunksOf,
  contextAfterRead,
  isSameRequest,
  onePerWrite,
  sizeOf,
  type Version,
} from '../../core/schema/pod-version.ts';
import { collect } from '../base/byte-source.ts';
import { hashBytes } from '../base/identity.ts';
import { fromJson, JsonError } from '../base/json-shape.ts';
import { ENCRYPTION_OVERHEAD } from '../devices/encryption.ts';
import { storedHashOf } from '../http/base/pod-parcel.ts';
import { ChunkPipeline } from './chunk-pipeline.ts';
import { GatewayRefused, type Call } from './gateway-calls.ts';
import { fieldsOfAnswer, type PodCalls } from './pod-calls.ts';
import type {
  OpenPod,
  OpenVersion,
  PodContents,
  PodDescription,
  PodVersion,
  TransferOptions,
} from './pod-responses.ts';

export interface OpenOptions {
  /** The id of the pod's owner. The default is the caller. */
  readonly owner?: string;
  /** The owner's permission, if the caller is another user. */
  readonly permission?: Permission | null;
  /** `all` adds the overwritten versions that a legal hold retains. */
  readonly which?: 'last' | 'all';
  readonly signal?: AbortSignal;
}

/** A version as its reader sees it, and as the gateway sent it. */
type FoundVersion = PodVersion & { readonly stored: Version };

const LINE_BREAK = 0x0a;

export class PodReader {
  private readonly calls: PodCalls;
  private readonly number: number;
  private readonly options: OpenOptions;

  constructor(calls: PodCalls, number: number, options: OpenOptions) {
    this.calls = calls;
    this.number = number;
    this.options = options;
  }

  async look(): Promise<PodDescription> {
    const head = fieldsOfAnswer(await this.calls.gateways.ask(this.callFor('')));
    const found = this.parse(head);
    const { versions, ...state } = await this.describe(found);
    return {
      pod: String(head['pod']),
      ...state,
      receipts: found.copy.receipts,
      taken: found.copy.taken,
      versions: onePerWrite(versions).map(({ stored: _, ...version }) => version),
      names: head['names'] as Record<string, string>,
    };
  }

  async open(): Promise<OpenPod> {
    const { head, found, carried } = this.unpack(await this.calls.gateways.ask(this.callFor('/contents')));
    const { versions, ...state } = await this.describe(found);
    const open = ({ stored: _, ...version }: FoundVersion): OpenVersion => {
      const sources = versions
        .filter((one) => one.content.hash === version.content.hash)
        .map(({ stored }) => stored);
      return { ...version, download: (options = {}) => this.downloadAny(version, sources, carried, options) };
    };
    const receiptCount = Number(head['receipts'] ?? found.copy.receipts.length);
    return { ...state, versions: onePerWrite(versions).map(open), receiptCount };
  }

  async read(): Promise<PodContents> {
    const found = await this.open();
    const versions: PodContents['versions'][number][] = [];
    const unreadable: PodVersion[] = [];
    for (const { download, ...version } of found.versions) {
      try {
        versions.push({ ...version, bytes: await collect(download()) });
      } catch (error) {
        unreadable.push(version);
        if (!isKeyMissing(error) || unreadable.length === found.versions.length) throw error;
      }
    }
    if (unreadable.length === 0) return { ...found, versions };
    const vector = contextAfterRead(this.calls.ids, versions, true);
    return { ...found, versions, unreadable, vector, mayBeStale: true };
  }

  /** Downloads the first of several stored copies of the same contents whose key is available. */
  private async *downloadAny(
    version: PodVersion,
    sources: readonly Version[],
    carried: ReadonlyMap<Version, Uint8Array>,
    options: TransferOptions,
  ): AsyncGenerator<Uint8Array> {
    let hasBegun = false;
    for (const stored of sources) {
      try {
        for await (const piece of this.download(version, stored, carried.get(stored), options)) {
          hasBegun = true;
          yield piece;
        }
        return;
      } catch (error) {
        if (hasBegun || !isKeyMissing(error) || stored === sources.at(-1)) throw error;
      }
    }
  }

  private async *download(
    { file, content }: PodVersion,
    stored: Version,
    carried: Uint8Array | undefined,
    { onProgress, signal = this.options.signal }: TransferOptions,
  ): AsyncGenerator<Uint8Array> {
    const whole = createHash('sha256');
    const count = chunksOf(stored).length;
    const chunks = new ChunkPipeline(
      async (index, stop) => carried ?? this.fetchChunk(stored, index, stop),
      signal,
    );
    try {
      for (let index = 0, bytes = 0; index < count; index++) {
        const piece = await chunks.take(index, count);
        // `unpack` has compared a carried version with its hash.
        if (file !== null && !carried) whole.update(piece);
        if (
          file !== null &&
          index === count - 1 &&
          file.sha256 !== (carried ? stored.content.hash : whole.digest('hex'))
        )
          throw corrupt('their stored SHA-256');
        onProgress?.({ phase: 'receiving', bytes: (bytes += piece.length), totalBytes: content.sizeBytes });
        yield piece;
      }
    } finally {
      chunks.cancel();
    }
  }

  private async fetchChunk(version: Version, index: number, signal: AbortSignal): Promise<Uint8Array> {
    const chunks = chunksOf(version);
    const { hash, keyId } = chunks[index]!;
    const { host, epoch, n } = version.dot;
    const fields = {
      host: this.calls.ids.idOf(host),
      epoch,
      n,
      index,
      isLast: index === chunks.length - 1,
      hash,
    };
    const query = Object.entries(fields).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const call = { ...this.callFor('/chunks', query), signal };
    const [first] = this.unpack(await this.calls.persist(call)).carried;
    // The gateway authenticates an encrypted chunk and its position when it decrypts it.
    if (first === undefined || (keyId === 0 && first[0].content.hash !== hash)) throw corrupt('their hash');
    return first[1];
  }

  private callFor(part: string, query = ['listed=true']): Call {
    const { calls, number } = this;
    const { owner = calls.identity.id, permission = null, which, signal } = this.options;
    return {
      method: 'GET',
      path: `${calls.pathOf(number, owner)}${part}?${query.join('&')}${which === 'all' ? '&versions=all' : ''}`,
      headers:
        permission === null ? {} : { 'Watershed-Consent': calls.toHeader(permissionShape, permission) },
      headersFor: (gateway) => (owner === calls.identity.id ? calls.decryptionHeader(number, gateway) : {}),
      patienceMs: calls.patienceMs,
      transferBytes: CHUNK_BYTES,
      ...(signal && { signal }),
    };
  }

  private parse({ said: body }: Record<string, unknown>): PodFound {
    return fromJson(podFoundBody, body, this.calls.ids, 'answer');
  }

  /** Splits a parcel, and checks each version's bytes against the hash that the gateway gives. */
  private unpack(parcel: Uint8Array) {
    let at = parcel.indexOf(LINE_BREAK) + 1;
    if (at === 0) throw new JsonError('answer: a line of JSON is expected, and then the content');
    const head = fieldsOfAnswer(parcel.subarray(0, at));
    const found = this.parse(head);
    const carried = new Map<Version, Uint8Array>();
    for (const version of found.copy.versions) {
      const bytes = parcel.subarray(at, (at += version.content.sizeBytes));
      if (hashBytes(bytes) !== version.content.hash) throw corrupt('their hash');
      carried.set(version, bytes);
    }
    return { head, found, carried };
  }

  private async describe({ policy, copy, listed, mayBeStale }: PodFound) {
    const all = [...copy.versions, ...(listed ?? [])];
    const versions: FoundVersion[] = [];
    for (const stored of all) {
      const { chunks: _, details, ...version } = stored;
      const file = await this.calls.cipher.decrypt(this.number, details);
      const overhead = stored.content.keyId === 0 ? 0 : chunksOf(stored).length * ENCRYPTION_OVERHEAD;
      const content = copy.versions.includes(stored)
        ? stored.content
        : { hash: file?.sha256 ?? storedHashOf(stored), sizeBytes: sizeOf(stored) - overhead, keyId: 0 };
      // Two hosts encrypt a retried write differently. Without details, only the request and the size reveal that.
      const isTwin = (one: FoundVersion): boolean =>
        isSameRequest(one, stored) && one.content.sizeBytes === content.sizeBytes;
      const twin = stored.content.keyId !== 0 && file === null ? versions.find(isTwin) : undefined;
      versions.push({ ...version, content: twin?.content ?? content, file, stored });
    }
    const isMarked = mayBeStale === true;
    return {
      policy,
      versions,
      vector: contextAfterRead(this.calls.ids, all, isMarked),
      mayBeStale: isMarked,
    };
  }
}

/** Returns true if a download failed because no reachable host has the version's key. Other versions may be readable. */
export function isKeyMissing(error: unknown): boolean {
  return error instanceof GatewayRefused && error.reason?.code === 'version-key-missing';
}

function corrupt(expected: string): GatewayRefused {
  return GatewayRefused.definitely('CORRUPT', `the contents do not match ${expected}; try another gateway`);
}
