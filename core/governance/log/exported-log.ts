/** Writes a decision log as JSON, and verifies an exported log by the same rules as a node. */
import { fieldsOf, fromJson, toJson } from '../../kernel/json-shape.ts';
import type { Ids, Pure } from '../../kernel/peers.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { withOperatorTerms } from '../../trust/genesis.ts';
import {
  documentOf,
  documentsIn,
  NO_DOCUMENT,
  openArchive,
  storeDocument,
  type Archive,
  type ArchiveContext,
} from './archive.ts';
import { documentShape, type Decision, type GovernanceDocument } from '../documents/documents.ts';
import { acceptDocument } from './intake.ts';
import { findActiveEffects } from '../rules/effects.ts';
import { findCharterError } from './chain.ts';
import { explain, because } from '../../wording/reason.ts';
import { isOfCluster } from '../rules/scopes.ts';
import { nameOf } from '../documents/hashes.ts';
import { isSignedByOperator, isValidDecision } from './entries.ts';

/** An invalid document and the reason. */
export interface LogError {
  readonly what: string;
  readonly reason: string;
}

export interface VerifiedLog {
  /** Null without a valid charter. */
  readonly archive: Archive | null;
  readonly faults: readonly LogError[];
  /** The genesis record as amended by the decisions in force. */
  readonly authority: Genesis;
}

/** Applies the documents as a node does, verifying all signatures and recounting the votes. */
export function verifyLog(
  pure: Pure,
  genesis: Genesis,
  documents: readonly GovernanceDocument[],
  wallUs: number,
  /** Anyone can sign a council's charter, so such a log must never pass for the cluster's own. */
  isCouncil = false,
  /** The entries beyond the first of a suspended or discarded branch; see `laterEntriesOf`. */
  later: readonly Decision[] = [],
): VerifiedLog {
  const charter = documents.find((one) => one.charter !== null)?.charter;
  const isOther = charter && isOfCluster(charter) === isCouncil;
  const error = isOther ? because('other-log') : charter ? findCharterError(pure, genesis, charter) : null;
  if (!charter || error !== null)
    return {
      archive: null,
      faults: error === null ? [] : [{ what: 'the charter', reason: explain(error) }],
      authority: genesis,
    };
  const archive = openArchive(pure, genesis, charter);
  const keeper = readOnlyContext(pure, archive, wallUs);
  const decisions = documents.flatMap(({ decision }) => decision ?? []);
  const others = documents.filter((one) => one.charter === null && one.decision === null);
  const errors: LogError[] = [];
  const accept = (document: GovernanceDocument): void => {
    const reason = acceptDocument(keeper, document);
    if (reason !== null) errors.push({ what: describeDocument(document), reason: explain(reason) });
  };
  // Decisions and proposals go first, because other documents refer to them.
  const { decided, contested } = splitAtFork(pure, decisions);
  for (const decision of decided) accept(documentOf({ decision }));
  // The node has judged the fork when it arose. Judging it again would depend on the order of its entries.
  const isFork = contested.every((decision) => isValidDecision(pure, archive.chain, decision));
  for (const decision of contested) {
    if (isFork) storeDocument(keeper, nameOf(pure, 'entry', decision.entry), documentOf({ decision }));
    else accept(documentOf({ decision }));
  }
  addLaterEntries(keeper, later);
  for (const document of others) if (document.proposal !== null) accept(document);
  for (const document of others)
    if (document.proposal === null && !addResolution(keeper, document)) accept(document);
  const { terms, removedNodes } = findActiveEffects(archive.chain, wallUs);
  return { archive, faults: errors, authority: withOperatorTerms(genesis, terms, removedNodes) };
}

/** Stores entries that do not follow any entry of the log. They are verified whenever their branch is followed. */
function addLaterEntries(keeper: ArchiveContext, later: readonly Decision[]): void {
  for (const decision of later)
    if (!keeper.archive.chain.names.includes(decision.entry.before))
      storeDocument(keeper, nameOf(keeper.pure, 'entry', decision.entry), documentOf({ decision }));
}

/**
 * Stores a resolution with a valid signature, and returns false for any other document. Its signer may have been an operator
 * only in a discarded branch, so that is checked when the signatures are counted.
 */
export function addResolution(keeper: ArchiveContext, document: GovernanceDocument): boolean {
  const { pure, archive } = keeper;
  const { resolution } = document;
  if (resolution?.chain !== archive.chain.id || !isSignedByOperator(pure, 'resolution', resolution))
    return false;
  storeDocument(keeper, nameOf(pure, 'resolution', resolution), document);
  return true;
}

/** Returns a context that changes the archive in memory and stores nothing. */
export function readOnlyContext(pure: Pure, archive: Archive, wallUs: number): ArchiveContext {
  return { pure, archive, keep: () => undefined, now: { wallUs, monoUs: 0 } };
}

/** Separates the different entries with one parent, in which the export of a forked log ends. */
function splitAtFork(
  pure: Pure,
  decisions: readonly Decision[],
): Record<'decided' | 'contested', readonly Decision[]> {
  const parent = decisions.at(-1)?.entry.before;
  const first = decisions.findIndex(({ entry }) => entry.before === parent);
  const last = decisions.slice(first);
  const isFork =
    last.every(({ entry }) => entry.before === parent) &&
    new Set(last.map(({ entry }) => nameOf(pure, 'entry', entry))).size > 1;
  return isFork
    ? { decided: decisions.slice(0, first), contested: last }
    : { decided: decisions, contested: [] };
}

/** Returns the documents that `verifyLog` can check: all except those that depend on a contested or discarded entry. */
export function verifiableDocumentsIn(archive: Archive): GovernanceDocument[] {
  const { height, head } = archive.chain;
  const open = documentsIn(archive, 1 + height).filter(({ decision, offer, vote, position }) =>
    decision === null
      ? ((offer ?? vote ?? position)?.height ?? 0) <= height + 1
      : decision.entry.before === head,
  );
  return [...documentsIn(archive, 0, 1 + height), ...open];
}

/** Returns a document as JSON, without its null fields. */
export function documentJson(document: GovernanceDocument, ids: Ids): object {
  const fields = toJson(documentShape, document, (peer) => ids.idOf(peer)) as object;
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null));
}

export function readDocument(json: unknown, ids: Ids, place: string): GovernanceDocument {
  return fromJson(documentShape, { ...NO_DOCUMENT, ...fieldsOf(json, place) }, ids, place);
}

function describeDocument(document: GovernanceDocument): string {
  const { decision } = document;
  if (decision !== null) return `decision ${decision.entry.height}`;
  const [sort] = Object.entries(document).find(([, value]) => value !== null) ?? ['document'];
  return `${/^[aeo]/.test(sort) ? 'an' : 'a'} ${sort}`;
}
