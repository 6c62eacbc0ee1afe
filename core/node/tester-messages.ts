/** The messages that a conformance tester may send (R9-2). Every other message from its two keys is refused. */
import { countRefusal, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { reply } from '../base/send.ts';
import { createIndexNode, onBeat, onFind } from '../directory/index-node.ts';
import { mergeAnnouncement } from '../directory/registry.ts';
import { copyEnvelope, Envelope, Outbox } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { announceTo } from '../membership/announcing.ts';
import type { GossipUpdates } from '../membership/member-messages.ts';
import { LEFT } from '../membership/member.ts';
import type { Tester } from '../membership/membership-state.ts';
import { sendTable } from '../membership/push-pull.ts';
import { dropTesters, EMPTY_REGION } from '../membership/testers.ts';
import * as kinds from '../schema/kinds.ts';
import type { ChunkWanted, FindHolders, Holder } from '../schema/model-bodies.ts';
import { NOT_ADMITTED } from '../schema/outcomes.ts';
import type { PodDelete, PodRead, PodWrite } from '../schema/pod-records.ts';
import type { Run } from '../schema/request-spec.ts';
import { testUserOf } from '../trust/tester-certificate.ts';
import type { Step } from './node-state.ts';
import { because } from '../wording/reason.ts';

const REQUEST = kinds.TYPES.indexOf('REQUEST');

/** Handles or refuses a tester's message. Returns false if the node's ordinary handler should receive it. */
export function interceptsTester(step: Step, tester: Tester, envelope: Envelope): boolean {
  const { certificate } = tester;
  if (envelope.from === certificate.subject && handleMembership(step, tester, envelope)) return true;
  if (isAllowedReply(envelope) || isAllowedRequest(envelope, testUserOf(certificate))) return false;
  countRefusal(step.node, REFUSAL_UNADMITTED);
  const detail = because('tester-forbidden');
  if (kinds.typeOfKind(envelope.kind) === REQUEST)
    reply(step, envelope, kinds.REFUSED, { code: NOT_ADMITTED, retryAfterUs: 0, detail, struck: [] });
  return true;
}

/** Handles the messages whose ordinary handlers would change the member table or the directory. */
function handleMembership(step: Step, tester: Tester, envelope: Envelope): boolean {
  const { kind, from, body } = envelope;
  switch (kind) {
    case kinds.ACK:
      return true;
    case kinds.GOSSIP:
      if ((body as GossipUpdates).items.some(({ peer, state }) => peer === from && state === LEFT))
        dropTesters(step.node, (one) => one === tester);
      return true;
    case kinds.FIND_MEMBERS:
      sendTable(step, step.node.membership!, from, false);
      return true;
    case kinds.MANIFEST_WANTED:
      announceTo(step, from);
      return true;
    case kinds.MANIFEST:
      tester.announced = body as kinds.Announcement;
      return true;
    case kinds.BEAT:
      tester.beat = body as kinds.Beat;
      return true;
    case kinds.FIND:
      return answerLookup(step, tester, envelope);
    default:
      return false;
  }
}

/** Runs the index node's handlers on a temporary directory, so that no real lookup can return the tester. */
function answerLookup(step: Step, tester: Tester, envelope: Envelope): boolean {
  if (step.node.index === null) return false;
  const { announced, beat } = tester;
  const index = createIndexNode();
  const muted = { ...step, out: new Outbox() };
  if (announced !== null) mergeAnnouncement(muted, index, announced, step.now.monoUs);
  const heartbeat = Object.assign(copyEnvelope(envelope, new Envelope()), { body: beat });
  if (beat !== null) onBeat(muted, index, heartbeat);
  onFind(step, index, envelope);
  return true;
}

/** A tester serves the test model, but no node relies on its promise to keep a copy. */
function isAllowedReply({ kind, body }: Envelope): boolean {
  if (kind === kinds.HOLDER) return !(body as Holder).keeps;
  return kind === kinds.MODEL_PAGE || kind === kinds.CHUNK;
}

function isAllowedRequest({ kind, from, origin, body }: Envelope, user: Peer): boolean {
  // A member may name any user as the origin, which would expose that user's pods and cached answers.
  if (origin !== from && origin !== user) return false;
  switch (kind) {
    // These handlers check the sender or the signatures, or reply with data that is not about users.
    case kinds.JOIN:
    case kinds.PING_REQ:
    case kinds.FIND_CLUSTERS:
    case kinds.MODEL:
    case kinds.MODEL_NEWS:
    case kinds.MODEL_ROUND:
    case kinds.PAGE_WANTED:
      return true;
    case kinds.PING:
      return (body as GossipUpdates).items.length === 0;
    case kinds.ASK:
    case kinds.RUN:
      return (body as Run).pods.length === 0 && ((body as Run).priority ?? null) === null;
    case kinds.CROSS:
      return isUnservable(body as kinds.Cross);
    case kinds.POD_WRITE:
      return (body as PodWrite).policy.terms.owner === user;
    case kinds.POD_READ:
      return (body as PodRead).owner === user;
    case kinds.POD_DELETE:
      return (body as PodDelete).deletion.owner === user && (body as PodDelete).circle.length === 0;
    case kinds.FIND_HOLDERS:
      return !(body as FindHolders).isToKeep && !(body as FindHolders).isToPass;
    // One chunk is enough to check what the node serves.
    case kinds.CHUNK_WANTED:
      return (body as ChunkWanted).page === 0 && (body as ChunkWanted).place === 0;
    default:
      return false;
  }
}

/** A request sent straight to a bridge bypasses the gateways' quotas, and the serving cluster would charge for it. */
function isUnservable({ want: { allowedRegions }, path }: kinds.Cross): boolean {
  return path.length === 0 && allowedRegions.length === 1 && allowedRegions[0] === EMPTY_REGION;
}
