import type { Pure } from '../kernel/peers.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { record, text, type Shape } from '../kernel/shape.ts';
import {
  channelTermsShape,
  countChunks,
  entryTermsShape,
  MAX_PAGE,
  pageShape,
  revocationTermsShape,
  verdictTermsShape,
  type ChannelTerms,
  type EntryTerms,
  type Page,
  type RevocationTerms,
  type VerdictTerms,
} from '../schema/model-documents.ts';
import { because, type Reason } from '../wording/reason.ts';

/** The hash includes the document type, so a signature is never valid for a document of another type. */
function hasherOf<T>(sort: string, shape: Shape): (pure: Pure, terms: T) => string {
  const signed = record({ sort: text(16), terms: shape });
  return (pure, terms) => hashDocument(pure, signed, { sort, terms });
}

/** Returns the id of a version, which its publisher signs. */
export const idOfEntry = hasherOf<EntryTerms>('entry', entryTermsShape);
export const channelHash = hasherOf<ChannelTerms>('channel', channelTermsShape);
export const withdrawalHash = hasherOf<RevocationTerms>('withdrawal', revocationTermsShape);
export const verdictHash = hasherOf<VerdictTerms>('verdict', verdictTermsShape);
export const hashOfPage = hasherOf<Page>('page', pageShape);

export function pagesOf(hashes: readonly string[]): Page[] {
  const pages: Page[] = [];
  for (let from = 0; from < hashes.length; from += MAX_PAGE)
    pages.push({ hashes: hashes.slice(from, from + MAX_PAGE) });
  return pages;
}

/** Returns the reason why an entry is invalid, or null. */
export function findEntryError(terms: EntryTerms): Reason | null {
  const { name, sizeBytes, chunkBytes, pages, regions } = terms;
  if (name === '') return because('model-unnamed');
  if (sizeBytes === 0 || chunkBytes === 0) return because('model-empty');
  if (pages.length !== Math.ceil(countChunks(terms) / MAX_PAGE)) return because('chunk-list-count');
  if (regions.length === 0) return because('model-without-region');
  return null;
}
