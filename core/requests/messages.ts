/** The messages of gateways and bridges. `node/shared-messages.ts` has those that other roles also handle. */
import { ANY_REQUEST, atRole, CHECK_US, type Message } from '../base/message.ts';
import { onJobPiece } from '../inference/job-pieces.ts';
import { ACCELERATOR } from '../kernel/peers.ts';
import { record } from '../kernel/shape.ts';
import { EMPTY_REGION, isTestRequest } from '../membership/testers.ts';
import { onFindClusters } from '../peering/border.ts';
import { clustersBody, findClustersBody, offeredBody } from '../schema/border-bodies.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, REQUESTS } from '../schema/message-classes.ts';
import { cancelBody, crossBody, pieceBody, resendBody } from '../schema/request-bodies.ts';
import { requestSpecShape } from '../schema/request-spec.ts';
import { onCross, onOffered } from './bridge.ts';
import { onInquiry, onWaiting } from './callers.ts';
import { onAsk, onClusters, relayFindClusters } from './gateway.ts';
import type { Node, Step } from './node.ts';
import { receiveProgress } from './replies.ts';
import { receiveCancel, receiveResend } from './stream-control.ts';

const atGateway = atRole((node: Node) => node.gateway);
const atBridge = atRole((node: Node) => node.bridge);

export const REQUEST_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.ASK,
    operation: 'ask',
    direction: 'user → gateway',
    section: 'R5.3-1',
    body: requestSpecShape,
    class: REQUESTS,
    costUs: 15,
    sentBy: 'users',
    on: atGateway(onAsk),
    tester: { allowsRequest: isTestRequest },
  },
  {
    kind: kinds.CROSS,
    operation: 'cross',
    direction: 'gateway → bridge → bridge',
    section: 'R5.2-4',
    body: crossBody,
    class: REQUESTS,
    costUs: CHECK_US + 20,
    sentBy: 'members',
    on: atBridge(onCross),
    tester: { allowsRequest: isUnservable },
  },
  {
    kind: kinds.OFFERED,
    operation: 'offered',
    direction: 'index → bridge',
    section: 'R5.2-4',
    body: offeredBody,
    class: CONTROL,
    costUs: CHECK_US + 10,
    sentBy: 'indexes',
    on: atBridge(onOffered),
  },
  {
    kind: kinds.PIECE,
    operation: 'piece',
    direction: 'ACCELERATOR → compute → caller, and back along the path',
    section: 'R5.3-5',
    body: pieceBody,
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on(step, _, envelope) {
      const { compute } = step.node;
      if (envelope.from >= 0) return receiveProgress(step, envelope);
      return compute !== null && envelope.from === ACCELERATOR && onJobPiece(step, compute.jobs, envelope);
    },
  },
  {
    kind: kinds.RESEND,
    operation: 'resend',
    direction: 'gateway → compute, along the path',
    section: 'R5.3-5',
    body: resendBody,
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on: (step, _, envelope) => receiveResend(step, envelope),
  },
  {
    kind: kinds.WAITING,
    operation: 'waiting',
    direction: 'gateway or bridge → compute or bridge',
    section: 'R5.3-5',
    body: record({}),
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on: (step, _, envelope) => onWaiting(step, envelope.from),
  },
  {
    kind: kinds.INQUIRE,
    operation: 'inquire',
    direction: 'gateway or bridge → compute or bridge',
    section: 'R5.3-5',
    body: record({}),
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on: (step, _, envelope) => onInquiry(step, envelope),
  },
  {
    kind: kinds.STALLED,
    operation: 'stalled',
    direction: 'bridge → caller, and back along the path',
    section: 'R5.3-5',
    body: record({}),
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on: (step, _, envelope) => receiveProgress(step, envelope),
  },
  {
    kind: kinds.CANCEL,
    operation: 'cancel',
    direction: 'user → gateway → compute → ACCELERATOR, along the path',
    section: 'R5.3-6',
    body: cancelBody,
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on: (step, _, envelope) => receiveCancel(step, envelope),
  },
  {
    kind: kinds.FIND_CLUSTERS,
    operation: 'clusters',
    direction: 'user → gateway → bridge',
    section: 'R5.1-5',
    body: findClustersBody,
    class: CONTROL,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on(step, _, envelope) {
      const { bridge, gateway } = step.node;
      if (bridge !== null) return onFindClusters(step, bridge, envelope);
      return gateway !== null && relayFindClusters(step, envelope);
    },
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.CLUSTERS,
    operation: 'clusters',
    direction: 'bridge → gateway → user',
    section: 'R5.1-5',
    body: clustersBody,
    class: CONTROL,
    costUs: CHECK_US + 40,
    sentBy: 'anybody',
    on: (step, _, envelope) => onClusters(step, envelope),
  },
];

/** A request sent straight to a bridge bypasses the gateways' quotas, and the serving cluster would charge for it. */
function isUnservable({ want: { allowedRegions }, path }: kinds.Cross): boolean {
  return path.length === 0 && allowedRegions.length === 1 && allowedRegions[0] === EMPTY_REGION;
}
