import { nameBy } from '../../kernel/document-names.ts';
import { peer, record, text } from '../../kernel/shape.ts';
import {
  appointmentTermsShape,
  ballotTermsShape,
  charterTermsShape,
  commentTermsShape,
  delegationTermsShape,
  documentId,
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
  /** Not a document of its own: it stands in a proposal, see `rfcs.ts`. */
  implementation: record({ chain: documentId, protocol: text(32), program: text(64), maker: peer }),
};
export type Sort = keyof typeof TERMS;

/** The name of a document, by which others call it, and which its author signs. */
export const nameOf = nameBy(TERMS);
