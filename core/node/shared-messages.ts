/** The messages that several roles share: jobs, their replies, and calls to the disk, the keys and the observer. */
import { isStepWanted, onStepAnswered, termsOfStep } from '../agents/agent-host.ts';
import { relayToOwner } from '../agents/agent-relay.ts';
import { splitKeepAlive } from '../base/keep-alives.ts';
import { atRole, CHECK_US, type Message } from '../base/message.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { onPodReadResult, onRun } from '../inference/compute.ts';
import { onSponsorAnswer } from '../joining/joining.ts';
import { isTestRequest } from '../membership/testers.ts';
import { onModelChunkVerified } from '../models/verification.ts';
import { atClientOrHost, onClientReply } from '../pods/handlers.ts';
import { onVerified, onRecordsVerified } from '../pods/replication/verification.ts';
import { abandonSender } from '../requests/cancellation.ts';
import { receiveForSearch, type SearchReply } from '../requests/replies.ts';
import { agentStateShape } from '../schema/agent-plan.ts';
import {
  loadBody,
  loadedBody,
  notedBody,
  signBody,
  signedBody,
  storedBody,
} from '../schema/device-bodies.ts';
import { storeShape } from '../schema/disk-records.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, DEVICES, REQUESTS, TELEMETRY } from '../schema/message-classes.ts';
import { verifiedBody, verifyBody, recordsVerifiedBody, verifyRecordsBody } from '../schema/pod-chunks.ts';
import { answerBody, foundShape, refusedShape, workingBody } from '../schema/request-bodies.ts';
import { runShape } from '../schema/request-spec.ts';
import { onSigned, onStored } from './device-answers.ts';
import type { Node, Step } from './node-state.ts';
import { onClaimsVerified } from '../joining/handover.ts';

const atCompute = atRole((node: Node) => node.compute);

export const SHARED_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.RUN,
    operation: 'run',
    direction: 'gateway or bridge → compute',
    section: 'R5.3-1',
    body: runShape,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: atCompute((step, compute, envelope) => {
      const { node } = step;
      if (envelope.from === node.self && !isStepWanted(node, envelope)) countRefusal(node, REFUSAL_LATE);
      else onRun(step, compute, envelope, termsOfStep(node, envelope));
    }),
    tester: { allowsRequest: isTestRequest },
  },
  {
    kind: kinds.FOUND,
    operation: 'found',
    direction: 'index → gateway or bridge',
    section: 'R3-3',
    body: foundShape,
    class: REQUESTS,
    costUs: CHECK_US + 40,
    sentBy: 'anybody',
    on: onReply,
  },
  {
    kind: kinds.WORKING,
    operation: 'working',
    direction: 'compute → caller, and back along the path',
    section: 'R5.3-1',
    body: workingBody,
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on(step, _, envelope) {
      for (const one of splitKeepAlive(envelope)) onReply(step, one.body, one);
    },
  },
  {
    kind: kinds.ANSWER,
    operation: 'answer',
    direction: 'compute → caller, and back along the path',
    section: 'R5.3-1',
    body: answerBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'anybody',
    on: onReply,
  },
  {
    kind: kinds.REFUSED,
    operation: 'refused',
    direction: 'callee → caller',
    section: 'R5.3-1',
    body: refusedShape,
    class: REQUESTS,
    costUs: CHECK_US + 20,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: onReply,
  },
  {
    kind: kinds.AGENT_STATE,
    operation: 'agent',
    direction: 'compute → gateway → user',
    section: 'R4-6',
    body: agentStateShape,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: onReply,
  },
  {
    kind: kinds.VERIFY,
    operation: 'verify',
    direction: 'node → DISK',
    section: 'R6.1-9',
    body: verifyBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.VERIFIED,
    operation: 'verified',
    direction: 'DISK → node',
    section: 'R6.1-9',
    body: verifiedBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'DISK',
    on: atClientOrHost(onModelChunkVerified, onVerified),
  },
  {
    kind: kinds.VERIFY_RECORDS,
    operation: 'verify-records',
    direction: 'node → DISK',
    section: 'R6.1-9',
    body: verifyRecordsBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.RECORDS_VERIFIED,
    operation: 'records-verified',
    direction: 'DISK → node',
    section: 'R6.1-9',
    body: recordsVerifiedBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'DISK',
    on: atClientOrHost(onClaimsVerified, onRecordsVerified),
  },
  {
    kind: kinds.STORE,
    operation: 'store',
    direction: 'node → DISK',
    section: 'R4-3',
    body: storeShape,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.STORED,
    operation: 'stored',
    direction: 'DISK → node',
    section: 'R4-3',
    body: storedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'DISK',
    on: (step, _, envelope) => onStored(step, envelope),
  },
  {
    kind: kinds.LOAD,
    operation: 'load',
    direction: 'node → DISK',
    section: 'R4-3',
    body: loadBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.LOADED,
    operation: 'loaded',
    direction: 'DISK → node',
    section: 'R4-3',
    body: loadedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'DISK',
    // Only a starting node reads its disk; see `receiveWhileStarting`.
    on: () => false,
  },
  {
    kind: kinds.SIGN,
    operation: 'sign',
    direction: 'node → KEYS',
    section: 'R4-3',
    body: signBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.SIGNED,
    operation: 'signed',
    direction: 'KEYS → node',
    section: 'R4-3',
    body: signedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'KEYS',
    on: (step, _, envelope) => onSigned(step, envelope),
  },
  {
    kind: kinds.NOTED,
    operation: 'noted',
    direction: 'node → OBSERVER',
    section: 'R5.3-1',
    body: notedBody,
    class: TELEMETRY,
    costUs: 0,
  },
];

/** Routes a reply to the operation that awaits it. If there is none, the reply is counted as late. */
function onReply(step: Step, _: unknown, envelope: SearchReply): void {
  const { node } = step;
  if (envelope.origin === node.self && onSponsorAnswer(step, envelope)) return;
  if (envelope.from === node.self && onStepAnswered(step, envelope)) return;
  if (onClientReply(step, envelope)) return;
  if (node.compute !== null && onPodReadResult(step, node.compute, envelope)) return;
  if (receiveForSearch(step, envelope)) return;
  if (envelope.kind === kinds.WORKING) abandonSender(step, envelope);
  const isOfAgent = envelope.kind === kinds.AGENT_STATE && node.gateway !== null;
  if (!isOfAgent || !relayToOwner(step, envelope)) countRefusal(node, REFUSAL_LATE);
}
