/** A publisher's operations: sign a packed model, upload it to a node, point the stable channel at it, and withdraw it. */
import type { Ref } from '../../core/kernel/shape.ts';
import { HOLDER, MODEL_NEWS, MODEL_STOCK } from '../../core/schema/kinds.ts';
import {
  MAX_CHUNK_BYTES,
  MAX_PAGE,
  MAX_PAGES,
  previousOf,
  STABLE,
  type EntryTerms,
  type ModelEntry,
} from '../../core/schema/model-documents.ts';
import {
  channelHash,
  findEntryError,
  hashOfPage,
  idOfEntry,
  pagesOf,
  withdrawalHash,
} from '../../core/models/hashes.ts';
import { refOfChunk } from '../../core/models/local-copies.ts';
import type { ModelNews, PageUpload } from '../../core/schema/model-bodies.ts';
import { CallFailed, fetchFrom, readFrom, type Caller, outcomeOf } from './caller.ts';
import { pathOf } from '../net/content-fetch.ts';
import { signUpload } from '../node/content-upload.ts';
import { MAX_INLINE_BYTES, isOutOfBand } from '../net/content-transfer.ts';
import { hashBytes, signHash, type Identity } from '../base/identity.ts';
import type { ListedModel, ModelListing } from '../http/models/listed-models.ts';
import type { PackedModel } from '../models/model-files.ts';
import { explain } from '../../core/wording/reason.ts';

/** How long to wait for a node to list an update, and the polling interval. */
const LISTED_MS = 5_000;
const LOOK_MS = 50;
/** The wait for the reply to a chunk, which a gateway may have to relay over a slow link. */
const UPLOAD_MS = 240_000;

/** The metadata that a publisher supplies for a version. */
export type Description = Omit<EntryTerms, 'publisher' | 'sizeBytes' | 'chunkBytes' | 'pages'> & {
  /** Chunk size: more than 1 MiB and at most 4 MiB (the default). */
  readonly chunkBytes?: number;
};

/** A version that has been read and signed. */
export interface Release {
  readonly id: string;
  readonly entry: ModelEntry;
  readonly model: PackedModel;
  readonly chunks: readonly Ref[];
}

type OnProgress = (doneBytes: number, totalBytes: number) => void;

export class Publisher {
  private readonly caller: Caller;

  /** @param caller a connection that was opened with the publisher's key */
  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Hashes a version's chunks and signs its entry. Rejects with a RangeError if the description is invalid. */
  async release(
    model: PackedModel,
    { chunkBytes = MAX_CHUNK_BYTES, ...described }: Description,
    onProgress: OnProgress = () => undefined,
  ): Promise<Release> {
    const { ids, identity } = this.caller;
    if (chunkBytes <= MAX_INLINE_BYTES || chunkBytes > MAX_CHUNK_BYTES)
      throw new RangeError(
        `the chunk size must be more than ${MAX_INLINE_BYTES} and at most ${MAX_CHUNK_BYTES} bytes`,
      );
    const { sizeBytes } = model;
    if (sizeBytes > chunkBytes * MAX_PAGE * MAX_PAGES)
      throw new RangeError(`${described.name} has more than the limit of ${MAX_PAGE * MAX_PAGES} chunks`);
    const hashes: string[] = [];
    for await (const chunk of model.chunks(chunkBytes)) {
      hashes.push(hashBytes(chunk));
      onProgress(Math.min(sizeBytes, hashes.length * chunkBytes), sizeBytes);
    }
    const terms: EntryTerms = {
      ...described,
      publisher: ids.peerOf(identity.id),
      sizeBytes,
      chunkBytes,
      pages: pagesOf(hashes).map((page) => hashOfPage(ids, page)),
    };
    const error = findEntryError(terms);
    if (error !== null) throw new RangeError(`${described.name}: ${explain(error)}`);
    const id = idOfEntry(ids, terms);
    const entry: ModelEntry = { ...terms, signature: signHash(identity, id) };
    const chunks = hashes.map((hash, i) => refOfChunk(entry, Math.floor(i / MAX_PAGE), i % MAX_PAGE, hash));
    return { id, entry, model, chunks };
  }

  /** Uploads a version to the node, one chunk at a time. */
  async bring(release: Release, onProgress: OnProgress = () => undefined): Promise<void> {
    const { entry, model, chunks } = release;
    let place = 0;
    let small: Uint8Array[] = [];
    for await (const bytes of model.chunks(entry.chunkBytes)) {
      const content = chunks[place++]!;
      if (isOutOfBand(MODEL_STOCK, content)) await this.put(content, bytes);
      else small.push(Uint8Array.from(bytes));
      onProgress(Math.min(entry.sizeBytes, place * entry.chunkBytes), entry.sizeBytes);
      if (place % MAX_PAGE !== 0 && place !== chunks.length) continue;
      const page = Math.floor((place - 1) / MAX_PAGE);
      await this.stock(release, page, small);
      small = [];
    }
  }

  /** Points the stable channel at a version. `before` is the channel's current state. */
  point(
    name: string,
    id: string,
    before: { readonly sequence: number; readonly id: string; readonly previous?: string } | null,
  ): void {
    const { ids, identity } = this.caller;
    const publisher = ids.peerOf(identity.id);
    const sequence = (before?.sequence ?? 0) + 1;
    const terms = { name, channel: STABLE, publisher, sequence, id, previous: previousOf(id, before) };
    const channel = { ...terms, signature: signHash(identity, channelHash(ids, terms)) };
    this.tell({ channels: [channel] });
  }

  /** Withdraws a version, so that no node runs it after the given time. */
  withdraw(id: string, untilWallUs: number): void {
    const { ids, identity } = this.caller;
    const terms = { id, publisher: ids.peerOf(identity.id), untilWallUs };
    this.tell({ withdrawals: [{ ...terms, signature: signHash(identity, withdrawalHash(ids, terms)) }] });
  }

  /** Waits until the node lists the version and, if `isPointed`, shows it as the stable version. */
  async listed(name: string, id: string, isPointed: boolean): Promise<ListedModel> {
    const endMs = performance.now() + LISTED_MS;
    for (;;) {
      const found = (await this.list()).find((model) => model.name === name);
      const isThere = found?.versions.some((version) => version.id === id) === true;
      if (isThere && (!isPointed || found?.stable?.id === id)) return found!;
      if (performance.now() > endMs)
        throw new CallFailed(`${this.caller.card.name} did not accept ${name}@sha256:${id}`);
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  }

  /** Waits until the node lists a withdrawal dated `untilMs` or earlier. Resolves to the earliest withdrawal date. */
  async withdrawn(name: string, id: string, untilMs = Infinity): Promise<string> {
    const endMs = performance.now() + LISTED_MS;
    for (;;) {
      const found = (await this.list()).find((model) => model.name === name);
      const version = found?.versions.find((one) => one.id === id);
      const from = version?.withdrawnFrom ?? null;
      if (from !== null && Date.parse(from) <= untilMs) return from;
      if (performance.now() > endMs)
        throw new CallFailed(
          `${this.caller.card.name} has not revoked ${name}@sha256:${id}; check that you are using its publisher's key`,
        );
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  }

  async list(): Promise<readonly ListedModel[]> {
    return modelsIn(await this.caller.read('/v1/models'), this.caller.url);
  }

  private tell(news: Partial<ModelNews>): void {
    const none: ModelNews = { entries: [], channels: [], withdrawals: [], verdicts: [], asks: false };
    this.caller.say(MODEL_NEWS, { ...none, ...news });
  }

  private async put(content: Ref, bytes: Uint8Array): Promise<void> {
    const { url, card, identity } = this.caller;
    const authorization = signUpload(identity, card.id, content.hash, Date.now());
    const request = {
      method: 'PUT',
      headers: { authorization, 'content-type': 'application/octet-stream' },
      // Copy the bytes, because the caller reuses their buffer.
      body: Uint8Array.from(bytes),
    };
    const response = await fetchFrom(url, pathOf(content), request, UPLOAD_MS);
    if (response.status === 204) return;
    const { code, detail } = (await response.json()) as { code?: string; detail?: string };
    throw new CallFailed(
      `${card.name} rejected a chunk: ${detail ?? response.status}`,
      outcomeOf(code, 'PUT'),
    );
  }

  /** Announces that a page of chunks has been uploaded. Small chunks are sent inline. */
  private async stock({ entry, chunks }: Release, page: number, small: Uint8Array[]): Promise<void> {
    const listed = chunks.slice(page * MAX_PAGE, (page + 1) * MAX_PAGE);
    const body: PageUpload = {
      entry,
      page,
      hashes: { hashes: listed.map(({ hash }) => hash) },
      chunks: listed as Ref[],
    };
    // Identical chunks are sent once, which is what the receiver expects.
    const different = [...new Map(listed.map((content) => [content.hash, content])).values()];
    const carried = different.map((content) => (isOutOfBand(MODEL_STOCK, content) ? null : small.shift()!));
    await this.caller.ask(MODEL_STOCK, body, HOLDER, carried);
  }
}

export async function listModelsAt(
  url: string,
  reader: Identity | null = null,
): Promise<readonly ListedModel[]> {
  return modelsIn(await readFrom(url, '/v1/models', reader), url);
}

export async function listModelsWithRoutes(url: string, reader: Identity | null): Promise<ModelListing> {
  const answer = await readFrom(url, '/v1/models?routes=true', reader);
  return { models: modelsIn(answer, url), routes: (answer['routes'] as ModelListing['routes']) ?? [] };
}

function modelsIn({ models, detail }: Record<string, unknown>, url: string): readonly ListedModel[] {
  if (!Array.isArray(models)) throw new CallFailed(`${url}: ${String(detail ?? 'it lists no models')}`);
  return models as readonly ListedModel[];
}
