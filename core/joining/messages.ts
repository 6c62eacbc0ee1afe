/**
 * Joining and leaving a cluster (R5.1-2, R5.1-3).
 *
 * On its operator's command, an applicant contacts seed nodes in turn (`joining.ts`). The contacted member acts as its
 * sponsor: it dials the applicant back and collects operator signatures into a certificate (`sponsor.ts`). `leaving.ts`
 * drains a node and announces its departure, once `handover.ts` has verified that others store its data.
 * The shared state is in `core/membership/affiliation.ts`.
 */
import { ANY_REQUEST, CHECK_US, type Message } from '../base/message.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import type { Step } from '../directory/node.ts';
import { Envelope } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { record } from '../kernel/shape.ts';
import {
  approveShape,
  claimsShape,
  joinedShape,
  joinShape,
  leaveShape,
  leftShape,
  pendingShape,
  type Join,
} from '../membership/affiliation-bodies.ts';
import { retryAffiliationStore, type Affiliation } from '../membership/affiliation.ts';
import { onPodHostUnreached } from '../pods/client/client.ts';
import { onCallerUnreachable } from '../requests/callers.ts';
import { onPeerUnreachable } from '../requests/pauses.ts';
import { dialBody, dialledBody, routeBody } from '../schema/device-bodies.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, DEVICES } from '../schema/message-classes.ts';
import { onClaims, onClaimsHeld } from './handover.ts';
import { onJoinCommand, onJoiningAlarm, onSeedDialled, onSponsorAnswer } from './joining.ts';
import { onDrainCommand, onLeaveCommand } from './leaving.ts';
import { onApplicantDialled, onApplication, onApprove, onSponsorAlarm } from './sponsor.ts';
import { because } from '../wording/reason.ts';

export const JOINING_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.JOIN,
    operation: 'join',
    direction: 'applicant → member; operator → own node',
    section: 'R5.1-2',
    body: joinShape,
    class: CONTROL,
    costUs: 4 * CHECK_US,
    sentBy: 'anybody',
    allowsStrangers: true,
    on(step, { application }: Join, envelope) {
      if (application === null) onJoinCommand(step, envelope);
      else onApplication(step, envelope, application);
    },
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.APPROVE,
    operation: 'approve',
    direction: 'operator → sponsor',
    section: 'R5.1-2',
    body: approveShape,
    class: CONTROL,
    costUs: 2 * CHECK_US,
    sentBy: 'anybody',
    on: (step, _, envelope) => onApprove(step, envelope),
  },
  {
    kind: kinds.PENDING,
    operation: 'pending',
    direction: 'sponsor → applicant; node → operator',
    section: 'R5.1-2',
    body: pendingShape,
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: (step, _, envelope) => onSponsorAnswer(step, envelope),
  },
  {
    kind: kinds.JOINED,
    operation: 'joined',
    direction: 'sponsor → applicant; node → operator',
    section: 'R5.1-2',
    body: joinedShape,
    class: CONTROL,
    costUs: 2 * CHECK_US,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: (step, _, envelope) => onSponsorAnswer(step, envelope),
  },
  {
    kind: kinds.DRAIN,
    operation: 'drain',
    direction: 'operator → own node',
    section: 'R5.1-3',
    body: record({}),
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'operators',
    on: (step, _, envelope) => onDrainCommand(step, envelope),
  },
  {
    kind: kinds.LEAVE,
    operation: 'leave',
    direction: 'operator → own node',
    section: 'R5.1-3',
    body: leaveShape,
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'operators',
    denial: because('leave-operator-only'),
    on: (step, _, envelope) => onLeaveCommand(step, envelope),
  },
  {
    kind: kinds.CLAIMS,
    operation: 'handover',
    direction: 'leaving member → member',
    section: 'R5.1-3',
    body: claimsShape,
    class: CONTROL,
    costUs: 200,
    sentBy: 'members',
    on: (step, _, envelope) => onClaims(step, envelope),
  },
  {
    kind: kinds.CLAIMS_HELD,
    operation: 'handover',
    direction: 'member → leaving member',
    section: 'R5.1-3',
    body: claimsShape,
    class: CONTROL,
    costUs: 200,
    sentBy: 'members',
    on: (step, _, envelope) => onClaimsHeld(step, envelope),
  },
  {
    kind: kinds.LEFT,
    operation: 'left',
    direction: 'node → operator',
    section: 'R5.1-3',
    body: leftShape,
    class: CONTROL,
    costUs: CHECK_US + 5,
  },
  {
    kind: kinds.ROUTE,
    operation: 'route',
    direction: 'node → NETWORK',
    section: 'R5.1-2',
    body: routeBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.DIAL,
    operation: 'dial',
    direction: 'node → NETWORK',
    section: 'R5.1-2',
    body: dialBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.DIALLED,
    operation: 'dialled',
    direction: 'NETWORK → node',
    section: 'R5.1-2',
    body: dialledBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'NETWORK',
    on: onDialled,
  },
];

export function onAffiliationAlarm(step: Step, affiliation: Affiliation): void {
  onJoiningAlarm(step, affiliation);
  onSponsorAlarm(affiliation, step.now);
  retryAffiliationStore(step, affiliation);
}

/** The network device sends this in reply to DIAL, or with number 0 when any connection is refused. */
function onDialled(step: Step, { peer }: kinds.Dialled, envelope: Envelope<typeof kinds.DIALLED>): void {
  if (envelope.n === 0) onConnectionRefused(step, peer);
  else if (!onSeedDialled(step, envelope) && !onApplicantDialled(step, envelope))
    countRefusal(step.node, REFUSAL_LATE);
}

/** Handles a refused connection: requests that wait for the peer proceed immediately, and its own requests end soon. */
function onConnectionRefused(step: Step, peer: Peer | null): void {
  if (peer === null) return;
  const { now } = step;
  const { gateway, bridge, podClient } = step.node;
  onCallerUnreachable(step, peer);
  if (gateway !== null) onPeerUnreachable(gateway.searcher, now, peer);
  if (bridge !== null)
    for (const searcher of [bridge.outward, bridge.inward]) onPeerUnreachable(searcher, now, peer);
  if (podClient !== null) onPodHostUnreached(podClient, now, peer);
}
