import type { Peer, Pure } from '../../../core/kernel/peers.ts';
import {
  EXECUTE,
  EXPLICIT,
  FIRST_LOCK,
  SECOND_LOCK,
  UNDERSTOOD,
  type Lock,
  type Pattern,
  type PatternTerms,
  type Permission,
  type Proposal,
  type Proposed,
  type Withdrawal,
  type ConsentReply,
} from '../../../core/schema/consent-documents.ts';
import {
  lockedPatternHash,
  patternHash,
  proposedHash,
  withdrawalHash,
  lockDecisionHash,
} from '../../../core/consent/consent-hashes.ts';
import { locksOf } from '../../../core/consent/agent-proposal.ts';
import type { Plan, ProposedPlan } from '../../../core/schema/agent-plan.ts';

/** Can sign as any peer. The simulator and test fixtures implement it. */
export interface UniversalSigner extends Pure {
  mint(signer: Peer, hash: string): string;
}

export function signProposal(notary: UniversalSigner, terms: Proposed): Proposal {
  return { terms, signature: notary.mint(terms.proposer, proposedHash(notary, terms)) } as Proposal;
}

/** Signs a response at one of a pod's two consent locks. By default it is an explicit approval. */
export function signConsentReply(
  notary: UniversalSigner,
  lock: Lock,
  pod: string,
  proposal: Proposal,
  by: Peer,
  changes: Partial<ConsentReply> = {},
): ConsentReply {
  const plain = { version: 1, decision: lock === FIRST_LOCK ? UNDERSTOOD : EXECUTE, authorisation: EXPLICIT };
  const { untilWallUs } = proposal.terms;
  const terms = { by, ...plain, detail: '', untilWallUs, wallUs: 0, ...changes };
  const hash = lockDecisionHash(notary, lock, pod, proposedHash(notary, proposal.terms), terms);
  return { ...terms, signature: notary.mint(by, hash) };
}

export function signPattern(notary: UniversalSigner, terms: PatternTerms, by = terms.owner): Pattern {
  const hash = patternHash(notary, terms);
  return {
    terms,
    understood: notary.mint(by, lockedPatternHash(notary, FIRST_LOCK, hash)),
    authorised: notary.mint(by, lockedPatternHash(notary, SECOND_LOCK, hash)),
  } as Pattern;
}

export function signWithdrawal(
  notary: UniversalSigner,
  owner: Peer,
  pod: string,
  target: string,
  wallUs: number,
): Withdrawal {
  const terms = { target, wallUs };
  return { ...terms, signature: notary.mint(owner, withdrawalHash(notary, pod, terms)) };
}

/** Signs the owner's approval of one proposal at both locks. `revoked` is the latest blanket withdrawal (see `EVERYTHING`). */
export function permit(
  notary: UniversalSigner,
  owner: Peer,
  pod: string,
  proposal: Proposal,
  wallUs: number,
  revoked = 0,
): Permission {
  const terms = { wallUs, version: revoked + 1 };
  return {
    proposal,
    pattern: null,
    understood: signConsentReply(notary, FIRST_LOCK, pod, proposal, owner, terms),
    decided: signConsentReply(notary, SECOND_LOCK, pod, proposal, owner, terms),
  } as Permission;
}

/** Signs the owner's approval of one agent plan at both locks. */
export function consentTo(
  notary: UniversalSigner,
  owner: Peer,
  plan: ProposedPlan,
): NonNullable<Plan['consent']> {
  const { terms, understanding, authorisation } = locksOf(notary, plan, owner);
  return {
    ...terms,
    understood: notary.mint(owner, understanding),
    authorised: notary.mint(owner, authorisation),
  };
}
