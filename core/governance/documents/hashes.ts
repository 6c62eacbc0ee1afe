import { createDocumentNamer } from '../../kernel/document-names.ts';
import { peer, record, text } from '../../kernel/shape.ts';
import {
  appointmentTermsShape,
  ballotTermsShape,
  charterTermsShape,
  commentTermsShape,
  delegationTermsShape,
  documentId,
  endorsementTermsShape,
  entryShape,
  offerTermsShape,
  pollTermsShape,
  positionTermsShape,
  proposalTermsShape,
  resolutionTermsShape,
  voteTermsShape,
} from './documents.ts';

const TERMS = {
  charter: charterTermsShape,
  proposal: proposalTermsShape,
  ballot: ballotTermsShape,
  delegation: delegationTermsShape,
  appointment: appointmentTermsShape,
  poll: pollTermsShape,
  offer: offerTermsShape,
  vote: voteTermsShape,
  resolution: resolutionTermsShape,
  position: positionTermsShape,
  entry: entryShape,
  comment: commentTermsShape,
  endorsement: endorsementTermsShape,
  /** Not a separate document: the signature is embedded in a proposal. See rfcs.ts. */
  implementation: record({ chain: documentId, protocol: text(32), program: text(64), maker: peer }),
};
export type DocumentKind = keyof typeof TERMS;

/** Returns a document's name: the hash that identifies it and that its author signs. */
export const nameOf = createDocumentNamer(TERMS);
