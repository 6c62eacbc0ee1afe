import {
  documentOf,
  dropDocument,
  ALREADY_RECORDED,
  nameOfDocument,
  sortedOpenDocuments,
  storeDocument,
  documentKindOf,
  type ArchiveContext,
} from './archive.ts';
import { dropObsolete, appendKnownDecisions, acceptDecision } from './decisions.ts';
import { findDocumentError } from './validation.ts';
import type { GovernanceDocument } from '../documents/documents.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { completeContinuation } from './continuation.ts';

/** Each operator may have this many open proposals. The next limit caps its offers and votes at one height. */
export const MAX_OPEN = 8;
const MAX_OFFERS = 16;
const MAX_VOTES = 128;
/** Comments kept per operator, across all proposals. The newest are kept. */
const MAX_COMMENTS = 32;
/** Choices kept per operator in one fork. The latest rounds are kept, and a change of mind takes about two choices. */
const MAX_RESOLUTIONS = 64;

/** Validates and stores a document from any source. Returns null, an error, or KNOWN for a duplicate. */
export function acceptDocument(keeper: ArchiveContext, document: GovernanceDocument): Reason | null {
  const { pure, archive } = keeper;
  const name = nameOfDocument(pure, document);
  if (archive.open.has(name)) return ALREADY_RECORDED;
  if (document.charter !== null)
    return name === archive.chain.id ? ALREADY_RECORDED : because('other-charter');
  if (document.decision !== null) return acceptDecision(keeper, name, document.decision);
  const error = findDocumentError(keeper, name, document);
  if (error !== null) return error;
  const continuation = document.endorsement && completeContinuation(archive, document.endorsement);
  if (continuation) return acceptDocument(keeper, documentOf({ decision: continuation }));
  const quotaGroup = groupOf(document);
  const sort = documentKindOf(document) as keyof GovernanceDocument;
  const others = sortedOpenDocuments(archive, sort).filter((other) => groupOf(other[1]).of === quotaGroup.of);
  const all = [...others, [name, document] as const].sort((left, right) => compare(left, right));
  const latest = Math.max(...all.map(([, one]) => groupOf(one).version));
  const left = all.filter(([, one]) => groupOf(one).version === latest).slice(0, quotaGroup.most);
  if (!left.some(([one]) => one === name)) return because('document-limit');
  for (const [one] of others) if (!left.some(([kept]) => kept === one)) dropDocument(keeper, one);
  storeDocument(keeper, name, document);
  // If a proposal was evicted, drop the documents that refer to it.
  if (document.proposal !== null && left.length < all.length) dropObsolete(keeper);
  // This may be the last resolution needed to end a fork.
  if (document.resolution !== null) appendKnownDecisions(keeper);
  return null;
}

type Named = readonly [name: string, document: GovernanceDocument];

function compare([leftName, left]: Named, [rightName, right]: Named): number {
  return groupOf(left).place - groupOf(right).place || (leftName < rightName ? -1 : 1);
}

/**
 * A group of documents that share a storage quota. Every node keeps the same `most` documents: those with the highest
 * version, then the lowest `place`. Two documents are enough to prove a contradiction.
 */
interface QuotaGroup {
  readonly of: string;
  readonly most: number;
  readonly version: number;
  readonly place: number;
}

/** Caches each document's quota group, because an immutable document is compared with every later one. */
const groupCache = new WeakMap<GovernanceDocument, QuotaGroup>();

function groupOf(document: GovernanceDocument): QuotaGroup {
  let quotaGroup = groupCache.get(document);
  if (quotaGroup === undefined) groupCache.set(document, (quotaGroup = findGroup(document)));
  return quotaGroup;
}

function findGroup(document: GovernanceDocument): QuotaGroup {
  const { proposal, ballot, delegation, appointment, poll, offer, vote, resolution, position, comment } =
    document;
  const quotaGroup = (of: string, most: number, place = 0, version = 0): QuotaGroup => ({
    of,
    most,
    place,
    version,
  });
  if (proposal !== null) return quotaGroup(`proposal ${proposal.author}`, MAX_OPEN, proposal.wallUs);
  if (ballot !== null) return quotaGroup(`ballot ${ballot.operator} ${ballot.proposal}`, 2);
  if (delegation !== null) return quotaGroup(`delegation ${delegation.operator}`, 2, 0, delegation.version);
  if (appointment !== null)
    return quotaGroup(`appointment ${appointment.operator}`, 2, 0, appointment.version);
  if (poll !== null)
    return quotaGroup(
      `poll ${poll.operator} ${poll.isEarly ? 'early' : ''} ${poll.proposal}`,
      2,
      -poll.wallUs,
    );
  if (offer !== null) return quotaGroup(`offer ${offer.operator}`, MAX_OFFERS, -offer.round);
  if (vote !== null) return quotaGroup(`vote ${vote.operator}`, MAX_VOTES, -vote.round);
  if (resolution !== null)
    return quotaGroup(
      `resolution ${resolution.operator} ${resolution.height} ${resolution.choice === null}`,
      MAX_RESOLUTIONS,
      -(resolution.choice?.round ?? 0),
    );
  if (comment !== null) return quotaGroup(`comment ${comment.operator}`, MAX_COMMENTS, -comment.wallUs);
  if (position !== null)
    return quotaGroup(`position ${position.operator} ${position.isQuestion}`, 1, 0, position.version);
  const { endorsement } = document;
  if (endorsement !== null)
    return quotaGroup(`endorsement ${endorsement.vote.operator}`, 1, 0, endorsement.entry.continuedWallUs!);
  return quotaGroup('decision', Infinity);
}
