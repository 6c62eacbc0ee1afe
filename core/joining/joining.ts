import type { Join } from '../membership/affiliation-bodies.ts';
import { mark } from '../kernel/marks.ts';
import { NETWORK, NOBODY } from '../kernel/peers.ts';
import { MAX_KNOWN_MEMBERS } from '../schema/disk-records.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { DIAL, JOIN, JOINED, PENDING, REFUSED, ROUTE, type Refused, type DIALLED } from '../schema/kinds.ts';
import type { Node, Step } from '../directory/node.ts';
import { countRefusal, REFUSAL_LATE, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { reply, send } from '../base/send.ts';
import { CLUSTER_UNREACHABLE, isRetryable, NOT_ADMITTED, OVERLOADED } from '../schema/outcomes.ts';
import { admit } from '../trust/admission.ts';
import { MAX_SEEDS, type Certificate, type Seed } from '../schema/admission-documents.ts';
import {
  affiliationOf,
  answerJoined,
  certificateOf,
  DRAINING,
  hasLeft,
  isCertificateExpired,
  mayCommand,
  storeAffiliation,
  type Affiliation,
  type Joining,
} from '../membership/affiliation.ts';
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { movePods } from '../pods/replication/handover.ts';
import { startDetector, stopDetector } from '../membership/detector.ts';
import { isStarted } from '../membership/members.ts';
import { renewOwn } from '../membership/expiry.ts';
import { ownApplication, startHeartbeats } from '../membership/announcing.ts';
import { because, codeOf, type Reason } from '../wording/reason.ts';

/** The number of unanswered ticket polls after which an applicant tries another sponsor. */
const MAX_UNANSWERED_POLLS = 3;

/** Handles the operator's join command (R5.1-2). For a member it is a no-op, except that a later certificate renews it. */
export function onJoinCommand(step: Step, envelope: Envelope<typeof JOIN>): void {
  const { node, now } = step;
  if (!mayCommand(node, envelope.from)) {
    countRefusal(node, REFUSAL_UNADMITTED);
    const detail = because('join-operator-only');
    reply(step, envelope, REFUSED, refusalOf(NOT_ADMITTED, detail));
    return;
  }

  const order = envelope.body;
  if (order.certificate !== null && isCertificateExpired(order.certificate, now)) {
    countRefusal(node, REFUSAL_LATE);
    reply(step, envelope, REFUSED, refusalOf(NOT_ADMITTED, because('certificate-expired')));
    return;
  }
  const held = order.certificate ?? certificateOf(node);
  const isAdmitted = admit(node.pure, node.config.genesis, held, node.self, now) === null;
  if (held !== null && isAdmitted && isStarted(node) && staysMember(step)) {
    renewOwn(step, held);
    answerJoined(step, replyAddressOf(envelope));
    return;
  }

  const affiliation = affiliationOf(node);
  const previous = affiliation.joining;
  if (previous !== null) {
    const { origin, originBoot, n } = previous.order;
    if (envelope.origin === origin && envelope.originBoot === originBoot && envelope.n === n) return;
    endJoining(step, affiliation, previous, OVERLOADED, because('join-restarted'));
  }
  const contacts = contactsOf(node, order.seeds);
  if (previous !== null && order.seeds.length === 0) resumeContacts(contacts, previous);

  const joining: Joining = {
    order: replyAddressOf(envelope),
    certificate: order.certificate,
    contacts,
    next: 0,
    rounds: 0,
    asked: NOBODY,
    n: 0,
    dueUs: now.monoUs,
    pending: null,
    silent: 0,
  };
  affiliation.joining = joining;
  // The first node of a cluster has no seeds, so it joins on its own certificate.
  if (contacts.length === 0 && held !== null && isAdmitted) completeJoin(step, affiliation, joining, held);
  else tryNext(step, affiliation, joining);
}

/** Cancels a departure that is still draining. Returns false if it was already announced, so the node must rejoin. */
function staysMember(step: Step): boolean {
  const { node, now } = step;
  const { affiliation } = node;
  if (affiliation === null || affiliation.leaving === null) return true;
  if (affiliation.leaving.stage !== DRAINING) return false;
  stopLeaving(step, affiliation);
  movePods(node, now);
  // Send a heartbeat immediately, to report that the node accepts work again.
  node.presence.nextBeatUs = now.monoUs;
  return true;
}

function stopLeaving(step: Step, affiliation: Affiliation): void {
  const order = affiliation.leaving?.order ?? null;
  affiliation.leaving = null;
  if (order !== null) replyTo(step, order, REFUSED, refusalOf(OVERLOADED, because('join-restarted')));
}

/** Returns the distinct contacts to try: the command's seeds, the configured seeds, then the last known members. */
function contactsOf(node: Node, named: readonly Seed[]): Seed[] {
  const contacts: Seed[] = [];
  for (const seed of [...named, ...node.config.seeds, ...node.known]) {
    const isOwn = seed.peer === node.self || (seed.peer === null && seed.address === node.config.address);
    const isListed = contacts.some(({ peer, address }) =>
      seed.peer === null ? address === seed.address : peer === seed.peer,
    );
    if (!isOwn && !isListed && contacts.length < MAX_SEEDS) contacts.push(seed);
  }
  return contacts;
}

/** Rotates the contacts to continue an interrupted join. Otherwise, repeated commands might never get past a silent contact. */
function resumeContacts(contacts: Seed[], previous: Joining): void {
  const next = previous.contacts[previous.pending === null ? previous.next : previous.next - 1];
  const index = contacts.findIndex(({ peer, address }) => peer === next?.peer && address === next.address);
  if (index > 0) contacts.push(...contacts.splice(0, index));
}

/** Tries the next contact, and gives up after `joinRounds` passes through the list. */
function tryNext(step: Step, affiliation: Affiliation, joining: Joining): void {
  const { parameters } = step.node.config;
  joining.asked = NOBODY;
  joining.n = 0;
  joining.pending = null;
  joining.silent = 0;
  if (joining.next >= joining.contacts.length) {
    joining.next = 0;
    joining.rounds++;
    if (joining.rounds >= parameters.joinRounds || joining.contacts.length === 0)
      endJoining(step, affiliation, joining, CLUSTER_UNREACHABLE, because('no-sponsor'));
    else joining.dueUs = step.now.monoUs + parameters.joinWaitUs;
    return;
  }
  const { peer, address } = joining.contacts[joining.next++];
  joining.dueUs = step.now.monoUs + parameters.joinWaitUs;
  if (peer === null) {
    joining.n = send(step, DIAL, NETWORK, { peer, address });
    return;
  }
  if (address !== '') send(step, ROUTE, NETWORK, { peer, address });
  joining.asked = peer;
  apply(step, joining);
}

function apply(step: Step, joining: Joining): void {
  const { node, now } = step;
  joining.dueUs = now.monoUs + node.config.parameters.joinWaitUs;
  const held = joining.certificate ?? certificateOf(node);
  // Omit an expired certificate, so that the operators are asked to admit the node again.
  const certificate = held === null || isCertificateExpired(held, now) ? null : held;
  const body: Join = { application: ownApplication(node), certificate, seeds: [] };
  joining.n = send(step, JOIN, joining.asked, body);
}

/** Handles the result of dialling a seed. Returns false if the node is not waiting for it. */
export function onSeedDialled(step: Step, envelope: Envelope<typeof DIALLED>): boolean {
  const { affiliation } = step.node;
  const joining = affiliation?.joining ?? null;
  if (
    affiliation === null ||
    joining === null ||
    joining.asked !== NOBODY ||
    !isAwaited(step.node, joining, envelope)
  )
    return false;
  const { peer, isReached } = envelope.body;
  if (!isReached || peer === null || peer === step.node.self) tryNext(step, affiliation, joining);
  else {
    joining.asked = peer;
    apply(step, joining);
  }
  return true;
}

/** Handles a sponsor's reply. Returns false if the node is not waiting for it. */
export function onSponsorAnswer(step: Step, envelope: Envelope): boolean {
  const { node, now } = step;
  const { affiliation } = node;
  const joining = affiliation?.joining ?? null;
  if (
    affiliation === null ||
    joining === null ||
    envelope.from !== joining.asked ||
    !isAwaited(node, joining, envelope)
  )
    return false;

  if (envelope.kind === JOINED) {
    const { certificate } = envelope.body;
    if (admit(node.pure, node.config.genesis, certificate, node.self, now) === null)
      completeJoin(step, affiliation, joining, certificate);
    else {
      // The certificate is invalid here. Either the operators have changed, or the sponsor is faulty.
      mark('certificate-unknown');
      node.hooks.onUnknownOperators(step, joining.asked);
      if (joining.pending === null) tryNext(step, affiliation, joining);
      else joining.dueUs = now.monoUs + node.config.parameters.joinWaitUs;
    }
  } else if (envelope.kind === PENDING) {
    const before = joining.pending;
    joining.pending = envelope.body;
    joining.silent = 0;
    joining.dueUs = now.monoUs + node.config.parameters.pollTicketUs;
    // A sponsor issues a new ticket after a restart or a change of operators. Only the new ticket can be signed.
    if (joining.pending.ticket !== before?.ticket) replyTo(step, joining.order, PENDING, joining.pending);
  } else if (envelope.kind !== REFUSED) {
    return false;
  } else {
    const { code, detail } = envelope.body;
    if (codeOf(detail) === 'sponsor-not-member' && mayResumeAlone(step, joining))
      completeJoin(step, affiliation, joining, joining.certificate!);
    else if (isRetryable(code) || mayMissReadmission(joining, detail)) tryNext(step, affiliation, joining);
    else endJoining(step, affiliation, joining, code, detail);
  }
  return true;
}

/** Returns true if another contact should be asked about a removal, because this sponsor's log may lack the readmission. */
function mayMissReadmission({ contacts, next, rounds }: Joining, detail: Reason): boolean {
  return codeOf(detail) === 'node-removed' && rounds === 0 && next < contacts.length;
}

/**
 * Returns true if an expired member has a renewal and has tried every contact. It then resumes without a sponsor, because
 * none is left once every admission in the cluster has expired.
 */
function mayResumeAlone({ node, now }: Step, { certificate, contacts, next, rounds }: Joining): boolean {
  const held = certificateOf(node);
  if (held === null || !isCertificateExpired(held, now) || hasLeft(node)) return false;
  const isRenewed = admit(node.pure, node.config.genesis, certificate, node.self, now) === null;
  return certificate !== null && isRenewed && (rounds > 0 || next >= contacts.length);
}

export function onJoiningAlarm(step: Step, affiliation: Affiliation): void {
  const { joining } = affiliation;
  if (joining === null || step.now.monoUs < joining.dueUs) return;
  if (joining.pending === null || joining.silent >= MAX_UNANSWERED_POLLS) tryNext(step, affiliation, joining);
  else {
    joining.silent++;
    apply(step, joining);
  }
}

function isAwaited(node: Node, { n }: Joining, envelope: Envelope): boolean {
  return envelope.origin === node.self && envelope.originBoot === node.bootCount && envelope.n === n;
}

/** Completes the join: stores the certificate and starts heartbeats and failure detection. */
function completeJoin(
  step: Step,
  affiliation: Affiliation,
  joining: Joining,
  certificate: Certificate,
): void {
  const { node, now } = step;
  const sponsor = joining.asked;
  affiliation.certificate = certificate;
  affiliation.joining = null;
  stopLeaving(step, affiliation);
  const others = node.known.filter(({ peer }) => peer !== sponsor);
  if (sponsor !== NOBODY)
    node.known = [{ peer: sponsor, address: '' }, ...others].slice(0, MAX_KNOWN_MEMBERS);
  storeAffiliation(step, affiliation);
  startHeartbeats(node, now);
  stopDetector(node);
  startDetector(step);
  answerJoined(step, joining.order);
}

/** Abandons the join and refuses the operator's command with the reason. */
export function endJoining(
  step: Step,
  affiliation: Affiliation,
  joining: Joining,
  code: number,
  detail: Reason,
): void {
  affiliation.joining = null;
  replyTo(step, joining.order, REFUSED, refusalOf(code, detail));
}

function refusalOf(code: number, detail: Reason): Refused {
  return { code, retryAfterUs: 0, detail, rejected: [] };
}
