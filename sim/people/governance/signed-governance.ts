import { documentOf } from '../../../core/governance/log/archive.ts';
import type {
  Appointment,
  Charter,
  Comment,
  Delegation,
  Entry,
  GovernanceDocument,
  Proposal,
  Resolution,
} from '../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Identities } from '../../base/identities.ts';
import { endorse } from '../../../core/governance/log/continuation.ts';

export interface SignedDocument {
  readonly name: string;
  readonly document: GovernanceDocument;
}

type Terms<T> = Omit<T, 'signature' | 'signatures'>;

export function signCharter(identities: Identities, terms: Terms<Charter>): SignedDocument {
  const name = nameOf(identities, 'charter', terms);
  const signatures = terms.validators.map(({ operator }) => ({
    operator,
    signature: identities.mint(operator, name),
  }));
  return { name, document: documentOf({ charter: { ...terms, signatures } }) };
}

export function signProposal(identities: Identities, terms: Terms<Proposal>): SignedDocument {
  const name = nameOf(identities, 'proposal', terms);
  const signature = identities.mint(terms.author, name);
  return { name, document: documentOf({ proposal: { ...terms, signature } }) };
}

export function signBallot(
  identities: Identities,
  proposal: string,
  operator: Peer,
  choice: readonly number[],
): SignedDocument {
  const terms = { proposal, operator, choice: [...choice] };
  const name = nameOf(identities, 'ballot', terms);
  return { name, document: documentOf({ ballot: { ...terms, signature: identities.mint(operator, name) } }) };
}

export function signComment(identities: Identities, terms: Terms<Comment>): SignedDocument {
  const name = nameOf(identities, 'comment', terms);
  const signature = identities.mint(terms.operator, name);
  return { name, document: documentOf({ comment: { ...terms, signature } }) };
}

export function signDelegation(identities: Identities, terms: Terms<Delegation>): SignedDocument {
  const name = nameOf(identities, 'delegation', terms);
  const signature = identities.mint(terms.operator, name);
  return { name, document: documentOf({ delegation: { ...terms, signature } }) };
}

export function signAppointment(identities: Identities, terms: Terms<Appointment>): SignedDocument {
  const name = nameOf(identities, 'appointment', terms);
  const signature = identities.mint(terms.operator, name);
  return { name, document: documentOf({ appointment: { ...terms, signature } }) };
}

export function signResolution(identities: Identities, terms: Terms<Resolution>): SignedDocument {
  const name = nameOf(identities, 'resolution', terms);
  const signature = identities.mint(terms.operator, name);
  return { name, document: documentOf({ resolution: { ...terms, signature } }) };
}

export function signEndorsement(identities: Identities, entry: Entry, operator: Peer): SignedDocument {
  const endorsement = endorse(identities, entry, operator, (hash) => identities.mint(operator, hash));
  return { name: nameOf(identities, 'endorsement', endorsement), document: documentOf({ endorsement }) };
}
