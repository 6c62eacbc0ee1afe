import type { Application, Joined, Pending } from '../membership/affiliation-bodies.ts';
import { mark } from '../kernel/marks.ts';
import { NETWORK, type Peer } from '../kernel/peers.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  DIAL,
  JOINED,
  PENDING,
  REFUSED,
  type Refused,
  type JOIN,
  type DIALLED,
  type APPROVE,
} from '../schema/kinds.ts';
import type { Node, Step } from '../directory/node.ts';
import {
  countRefusal,
  REFUSAL_FORGED,
  REFUSAL_FULL,
  REFUSAL_LATE,
  REFUSAL_MALFORMED,
  REFUSAL_MISPLACED,
  REFUSAL_OUTSIDE,
  REFUSAL_UNADMITTED,
  REFUSAL_UNREACHED,
} from '../base/refusals.ts';
import { reply, send } from '../base/send.ts';
import { NOT_ADMITTED, NOT_READY, OVERLOADED } from '../schema/outcomes.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { admissionHash, admit } from '../trust/admission.ts';
import { NO_ADDRESS, type AdmissionTerms, type Certificate } from '../schema/admission-documents.ts';
import { genesisHash, presentSinceWallUs, termAt } from '../trust/genesis.ts';
import { isOwnAdmitted } from '../membership/expiry.ts';
import { affiliationOf, isDeparting, type Affiliation, type Candidacy } from '../membership/affiliation.ts';
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { knownCertificate } from '../membership/members.ts';
import { hashManifest } from '../schema/manifest-hash.ts';
import { findError } from '../schema/manifest-errors.ts';
import { addTester } from '../membership/testers.ts';
import { findTesterError, isForTester } from '../trust/tester-certificate.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Handles an application: verifies the applicant's identity, then dials it back before admitting it (R5.1-2). */
export function onApplication(step: Step, envelope: Envelope<typeof JOIN>, application: Application): void {
  const { node, now } = step;
  const { certificate } = envelope.body;
  if (!isOwnAdmitted(node, now) || isDeparting(node)) {
    refuse(step, envelope, NOT_READY, REFUSAL_OUTSIDE, because('sponsor-not-member'));
    return;
  }
  const error = findApplicationError(node, now, envelope.from, application, certificate);
  if (error !== null) {
    refuse(step, envelope, NOT_ADMITTED, error.reason, error.detail);
    return;
  }

  const open = candidacyOf(node.affiliation, envelope.from);
  const isFull = (node.affiliation?.candidacies.length ?? 0) >= node.config.parameters.maxTickets;
  if (open === undefined && isFull) {
    refuse(step, envelope, OVERLOADED, REFUSAL_FULL, because('application-limit'));
    return;
  }

  const affiliation = affiliationOf(node);
  const { address } = application;
  if (open !== undefined && certificate === null && open.address === address) {
    // This is a repeated application, so reply to the latest request.
    open.owed = replyAddressOf(envelope);
    if (open.dialN === 0) report(step, affiliation, open);
    return;
  }
  if (open !== undefined) close(affiliation, open);

  // An outbound-only applicant cannot be dialled back. Replies travel on the connection that it opened.
  const dialN = address === NO_ADDRESS ? 0 : send(step, DIAL, NETWORK, { peer: envelope.from, address });
  const candidacy: Candidacy = {
    owed: replyAddressOf(envelope),
    address,
    dialN,
    certificate: certificate ?? knownCertificate(node, envelope.from),
    terms: null,
    ticket: '',
    signatures: [],
    untilUs: now.monoUs + node.config.parameters.joinWaitUs,
  };
  affiliation.candidacies.push(candidacy);
  if (address === NO_ADDRESS) report(step, affiliation, candidacy);
}

/** Handles the result of dialling an applicant back. Returns false if no application is waiting for it. */
export function onApplicantDialled(step: Step, envelope: Envelope<typeof DIALLED>): boolean {
  const { affiliation } = step.node;
  const candidacy = affiliation?.candidacies.find(({ dialN }) => dialN === envelope.n);
  if (affiliation === null || candidacy === undefined || envelope.originBoot !== step.node.bootCount)
    return false;
  const { isReached, detail } = envelope.body;
  candidacy.dialN = 0;
  if (isReached) report(step, affiliation, candidacy);
  else {
    close(affiliation, candidacy);
    countRefusal(step.node, REFUSAL_UNREACHED);
    const why = because('address-unreachable', detail);
    replyTo(step, candidacy.owed, REFUSED, refusalOf(NOT_ADMITTED, why));
  }
  return true;
}

/** Handles an operator's signature for a pending ticket. */
export function onApprove(step: Step, envelope: Envelope<typeof APPROVE>): void {
  const { node } = step;
  const { ticket, signature } = envelope.body;
  const { pure, config } = node;
  const { from } = envelope;
  if (!config.genesis.operators.includes(from)) {
    const detail = because('admit-operator-only');
    refuse(step, envelope, NOT_ADMITTED, REFUSAL_UNADMITTED, detail);
    return;
  }

  const { affiliation } = node;
  const sinceWallUs = presentSinceWallUs(config.genesis);
  const candidacy = affiliation?.candidacies.find(
    (one) => one.ticket === ticket && (one.terms?.fromWallUs ?? -1) >= sinceWallUs,
  );
  if (affiliation === null || candidacy === undefined) {
    const detail = because('unknown-ticket');
    refuse(step, envelope, NOT_ADMITTED, REFUSAL_LATE, detail);
    return;
  }
  if (!pure.verify(from, ticket, signature)) {
    const detail = because('ticket-signature');
    refuse(step, envelope, NOT_ADMITTED, REFUSAL_FORGED, detail);
    return;
  }

  if (!candidacy.signatures.some(({ operator }) => operator === from))
    candidacy.signatures.push({ operator: from, signature });
  const granted = grantedOf(node, candidacy);
  if (granted === null) reply(step, envelope, PENDING, pendingOf(node, candidacy));
  else {
    reply(step, envelope, JOINED, { certificate: granted } satisfies Joined);
    report(step, affiliation, candidacy);
  }
}

export function onSponsorAlarm(affiliation: Affiliation, now: Now): void {
  const { candidacies } = affiliation;
  for (let i = candidacies.length - 1; i >= 0; i--)
    if (candidacies[i].untilUs <= now.monoUs) candidacies.splice(i, 1);
}

interface JoinError {
  readonly reason: number;
  readonly detail: Reason;
}

function findApplicationError(
  node: Node,
  now: Now,
  from: Peer,
  { manifest, version, signature, address }: Application,
  certificate: Certificate | null,
): JoinError | null {
  const { pure, config } = node;
  if (manifest.id !== from) return { reason: REFUSAL_FORGED, detail: because('manifest-other-node') };
  if (manifest.cluster !== config.genesis.cluster)
    return { reason: REFUSAL_MISPLACED, detail: because('other-cluster', config.genesis.cluster) };
  const error = findError(manifest);
  if (error !== null) return { reason: REFUSAL_MALFORMED, detail: error };
  if (!pure.verify(from, hashManifest(node, manifest, version), signature))
    return { reason: REFUSAL_FORGED, detail: because('manifest-unsigned') };
  if (address === '') return { reason: REFUSAL_UNREACHED, detail: because('no-address') };
  if (address === NO_ADDRESS && manifest.types.some((type) => type !== 'compute'))
    return { reason: REFUSAL_UNREACHED, detail: because('address-required') };
  if (certificate === null && config.hasSuppliedDocuments === true)
    return { reason: REFUSAL_UNADMITTED, detail: because('invitation-only') };
  const check = certificate !== null && isForTester(certificate) ? findTesterError : admit;
  const why = certificate === null ? null : check(pure, config.genesis, certificate, from, now);
  return why === null ? null : { reason: REFUSAL_UNADMITTED, detail: why };
}

/** Sends JOINED or PENDING to an applicant after a successful dial-back. */
function report(step: Step, affiliation: Affiliation, candidacy: Candidacy): void {
  const { node, now } = step;
  const { parameters } = node.config;
  const certificate = candidacy.certificate ?? grantedOf(node, candidacy);
  const sinceWallUs = presentSinceWallUs(node.config.genesis);
  // The operators have changed since the ticket was issued, so discard it and its signatures.
  const isOutdated = certificate === null && (candidacy.terms?.fromWallUs ?? sinceWallUs) < sinceWallUs;
  if (mark('ticket-outdated', isOutdated)) Object.assign(candidacy, { terms: null, signatures: [] });
  if (certificate !== null) {
    if (isForTester(certificate)) addTester(node, certificate);
    replyTo(step, candidacy.owed, JOINED, { certificate } satisfies Joined);
    // A certificate is sent again to an applicant that has missed it, until the application expires.
    if (candidacy.terms === null) close(affiliation, candidacy);
    return;
  }

  if (candidacy.terms === null) {
    const terms: AdmissionTerms = {
      genesis: genesisHash(node.pure, node.config.genesis),
      subject: candidacy.owed.to,
      // Backdate by the maximum clock skew so that all nodes accept it now, but not to before these operators took
      // office.
      fromWallUs: Math.max(sinceWallUs, now.wallUs - WALL_SKEW_BOUND_US),
      untilWallUs: now.wallUs + parameters.admissionUs,
    };
    candidacy.terms = terms;
    candidacy.ticket = admissionHash(node.pure, terms);
    candidacy.untilUs = now.monoUs + parameters.ticketUs;
  }
  replyTo(step, candidacy.owed, PENDING, pendingOf(node, candidacy));
}

function pendingOf(node: Node, { ticket, terms, signatures }: Candidacy): Pending {
  return {
    ticket,
    sponsor: node.self,
    terms: terms!,
    signed: signatures.length,
    needed: termAt(node.config.genesis, terms!.fromWallUs).threshold,
  };
}

/** Returns the certificate if enough operators have signed, or null. */
function grantedOf(node: Node, { terms, signatures }: Candidacy): Certificate | null {
  if (terms === null) return null;
  if (signatures.length < termAt(node.config.genesis, terms.fromWallUs).threshold) return null;
  return { ...terms, signatures: [...signatures] };
}

function candidacyOf(affiliation: Affiliation | null, subject: Peer): Candidacy | undefined {
  return affiliation?.candidacies.find(({ owed }) => owed.to === subject);
}

function close({ candidacies }: Affiliation, candidacy: Candidacy): void {
  candidacies.splice(candidacies.indexOf(candidacy), 1);
}

function refusalOf(code: number, detail: Reason): Refused {
  const retryAfterUs = code === NOT_ADMITTED ? 0 : SECOND_US;
  return { code, retryAfterUs, detail, rejected: [] };
}

function refuse(step: Step, envelope: Envelope, code: number, reason: number, detail: Reason): void {
  countRefusal(step.node, reason);
  reply(step, envelope, REFUSED, refusalOf(code, detail));
}
