/** Writes a decision log as JSON, and verifies an exported log by the same rules as a node. */
import { fieldsOf, fromJson, toJson } from '../../kernel/json-shape.ts';
import type { Ids, Pure } from '../../kernel/peers.ts';
import type { Genesis } from '../../schema/admission-documents.ts';
import { withOperatorTerms } from '../../trust/genesis.ts';
import { NO_DOCUMENT, openArchive, type Archive } from './archive.ts';
import { documentShape, type GovernanceDocument } from '../documents/documents.ts';
import { acceptDocument } from './intake.ts';
import { findActiveEffects } from '../rules/effects.ts';
import { findCharterFault } from './chain.ts';
import { explain, because } from '../../wording/reason.ts';
import { isOfCluster } from '../rules/scopes.ts';

/** An invalid document and the reason. */
export interface LogFault {
  readonly what: string;
  readonly reason: string;
}

interface VerifiedLog {
  /** Null without a valid charter. */
  readonly archive: Archive | null;
  readonly faults: readonly LogFault[];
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
): VerifiedLog {
  const charter = documents.find((one) => one.charter !== null)?.charter;
  const isOther = charter && isOfCluster(charter) === isCouncil;
  const fault = isOther ? because('other-log') : charter ? findCharterFault(pure, genesis, charter) : null;
  if (!charter || fault !== null)
    return {
      archive: null,
      faults: fault === null ? [] : [{ what: 'the charter', reason: explain(fault) }],
      authority: genesis,
    };
  const archive = openArchive(pure, genesis, charter);
  const keeper = { pure, archive, keep: () => undefined, now: { wallUs, monoUs: 0 } };
  const isFirst = ({ decision, proposal }: GovernanceDocument): boolean =>
    decision !== null || proposal !== null;
  const others = documents.filter((one) => one.charter === null);
  // Decisions and proposals go first, because other documents refer to them.
  const faults = [...others.filter(isFirst), ...others.filter((one) => !isFirst(one))].flatMap((document) => {
    const reason = acceptDocument(keeper, document);
    return reason === null ? [] : [{ what: describeDocument(document), reason: explain(reason) }];
  });
  const { terms, removedNodes } = findActiveEffects(archive.chain, wallUs);
  return { archive, faults, authority: withOperatorTerms(genesis, terms, removedNodes) };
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
  return `a ${sort}`;
}
