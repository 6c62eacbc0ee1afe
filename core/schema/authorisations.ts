import { integer, peer, record, text, upTo, type Of } from '../kernel/shape.ts';

/** The ways to authorise an action (R6.2-4). Their numbers appear on the wire, so they must never be reused. */
export const AUTHORISATIONS = ['explicit', 'standing', 'delegated', 'emergency'] as const;

/** An owner's consent, with two separate signatures ("locks"): that the proposal was understood, and that it is authorised. */
export const consentShape = record({
  owner: peer,
  proposal: text(128),
  authorisation: upTo(AUTHORISATIONS.length - 1),
  untilWallUs: integer,
  understood: text(256),
  authorised: text(256),
});
export type Consent = Readonly<Of<typeof consentShape>>;
