import { name } from './manifest.ts';
import { flag, integer, list, peer, record, text, upTo, type Of } from '../kernel/shape.ts';

/** The signed documents about models (R7.1-1). `core/models/registry.ts` verifies them. */

/** A version is identified by the hash of its terms, as in `lifeos/sense-maker-v1@sha256:…`. */
export const versionId = text(128);
const hash = text(128);

/** The limits on chunk size, chunks per page and pages per version. Together they allow models of 256 GiB. */
export const MAX_CHUNK_BYTES = 4 * 1024 * 1024;
export const MAX_PAGE = 256;
export const MAX_PAGES = 256;
const MAX_TEXT_BYTES = 512;
const MAX_REGIONS = 32;

const entryFields = {
  name,
  /** A later version of the same model has a higher number. */
  version: integer,
  publisher: peer,
  sizeBytes: integer,
  /** The size of every chunk except the last. */
  chunkBytes: upTo(MAX_CHUNK_BYTES),
  /** The hashes of the pages of chunk hashes, in order. The two levels keep the entry of a large model small. */
  pages: list(hash, MAX_PAGES),
  requiredMemoryBytes: integer,
  licence: text(MAX_TEXT_BYTES),
  purpose: text(MAX_TEXT_BYTES),
  /** The names of the reviewers who approved the version. */
  approvals: list(text(MAX_TEXT_BYTES), 16),
  /** The regions in which copies are allowed (`regions`), and those that are guaranteed to keep one (`keptIn`). */
  regions: list(name, MAX_REGIONS),
  keptIn: list(name, MAX_REGIONS),
};
export const entryTermsShape = record(entryFields);
export type EntryTerms = Readonly<Of<typeof entryTermsShape>>;
export const entryShape = record({ ...entryFields, signature: text(256) });
/** A model version, signed by its publisher. */
export type ModelEntry = Readonly<Of<typeof entryShape>>;

const channelFields = {
  name,
  /** Nodes follow only the `stable` channel. */
  channel: text(32),
  publisher: peer,
  /** The pointer with the higher sequence number wins. */
  sequence: integer,
  id: versionId,
  /** The channel's previous version; '' for the first release. */
  previous: versionId,
};
export const channelTermsShape = record(channelFields);
export type ChannelTerms = Readonly<Of<typeof channelTermsShape>>;
export const channelShape = record({ ...channelFields, signature: text(256) });
export type Channel = Readonly<Of<typeof channelShape>>;
export const STABLE = 'stable';

const revocationFields = {
  id: versionId,
  publisher: peer,
  /** No node serves the version after this time. */
  untilWallUs: integer,
};
export const revocationTermsShape = record(revocationFields);
export type RevocationTerms = Readonly<Of<typeof revocationTermsShape>>;
export const withdrawalShape = record({ ...revocationFields, signature: text(256) });
export type Withdrawal = Readonly<Of<typeof withdrawalShape>>;

const verdictFields = { id: versionId, judge: peer, isGood: flag };
export const verdictTermsShape = record(verdictFields);
export type VerdictTerms = Readonly<Of<typeof verdictTermsShape>>;
export const verdictShape = record({ ...verdictFields, signature: text(256) });
/** The canary's signed result of trying a version. */
export type Verdict = Readonly<Of<typeof verdictShape>>;

/** A page of chunk hashes. The entry contains the page's own hash. */
export const pageShape = record({ hashes: list(hash, MAX_PAGE) });
export type Page = Readonly<Of<typeof pageShape>>;

/** Returns the `previous` field for a new pointer. Pointing to the same version again keeps the earlier rollback target. */
export function previousOf(
  id: string,
  before: { readonly id: string; readonly previous?: string } | null,
): string {
  if (before === null) return '';
  return before.id === id ? (before.previous ?? '') : before.id;
}

export function countChunks({ sizeBytes, chunkBytes }: Pick<ModelEntry, 'sizeBytes' | 'chunkBytes'>): number {
  return Math.ceil(sizeBytes / chunkBytes);
}

export function countOnPage(entry: Pick<ModelEntry, 'sizeBytes' | 'chunkBytes'>, page: number): number {
  return Math.min(MAX_PAGE, countChunks(entry) - page * MAX_PAGE);
}

export function chunkBytesAt(entry: Pick<ModelEntry, 'sizeBytes' | 'chunkBytes'>, place: number): number {
  return Math.min(entry.chunkBytes, entry.sizeBytes - place * entry.chunkBytes);
}
