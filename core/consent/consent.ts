/**
 * Consent. Using someone's data, or acting for them, needs two signatures called locks: the first says that the owner
 * understood a proposal, and the second authorises it. An owner can also sign a pattern, which authorises a class of
 * future proposals or names a delegate.
 *
 * This file and agent-proposal.ts check consent to an agent's plan. For pods, consent-log.ts merges the signed
 * documents as a CRDT, and authorisation.ts decides each use. These are all pure functions.
 */
import type { Peer, Pure } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { integer, peer, record, text, upTo } from '../kernel/shape.ts';
import { AUTHORISATIONS, type Consent } from '../schema/authorisations.ts';
import { because, type Reason } from '../wording/reason.ts';

const understoodShape = record({ understands: peer, proposal: text(128) });
const authorisedShape = record({
  authorises: peer,
  proposal: text(128),
  authorisation: upTo(AUTHORISATIONS.length - 1),
  untilWallUs: integer,
});

/** Returns the hash that the owner signs for the first lock: "I have understood this proposal." */
export function understandingHash(pure: Pure, owner: Peer, proposal: string): string {
  return hashDocument(pure, understoodShape, { understands: owner, proposal });
}

/** Returns the hash that the owner signs for the second lock: "I authorise it until this time." */
export function authorisationHash(
  pure: Pure,
  { owner, proposal, authorisation, untilWallUs }: Omit<Consent, 'understood' | 'authorised'>,
): string {
  const document = { authorises: owner, proposal, authorisation, untilWallUs };
  return hashDocument(pure, authorisedShape, document);
}

/** Returns why a consent is invalid, or null if the owner signed both locks for this proposal and it is unexpired. */
export function findConsentError(
  pure: Pure,
  now: Now,
  consent: Consent | null,
  owner: Peer,
  proposal: string,
): Reason | null {
  if (consent === null) return because('consent-missing');
  if (consent.owner !== owner) return because('consent-other-owner');
  if (consent.proposal !== proposal) return because('consent-other-operation');
  if (now.wallUs >= consent.untilWallUs) return because('consent-expired');
  if (!pure.verify(owner, understandingHash(pure, owner, proposal), consent.understood))
    return because('consent-not-understood');
  if (!pure.verify(owner, authorisationHash(pure, consent), consent.authorised))
    return because('consent-not-authorised');
  return null;
}
