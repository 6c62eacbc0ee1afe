import { Digest } from '../../../core/kernel/digest.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { BodyFor } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { EMPTY_CONSENT_LOG, type ConsentLog } from '../../../core/schema/consent-documents.ts';
import { POD_CONSENT, POD_CONSENTED, REFUSED } from '../../../core/schema/kinds.ts';
import type { Dot } from '../../../core/schema/pod-version.ts';
import { NOT_READY, OK, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import type { Reason } from '../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import type { ConsentFlow } from './consent-flow.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';

/** A distinct boot number separates consent requests from the same person's other requests. */
export const CONSENT_FLOW_BOOT = 1;
const RETRY_US = 3_000_000;
const TIMEOUT_US = 10_000_000;

export type ConsentAction =
  | 'allow'
  | 'propose'
  | 'ask'
  | 'look'
  | 'answer'
  | 'withdraw'
  | 'veto'
  | 'receipts'
  | 'take';

export interface PendingRequest {
  readonly index: number;
  readonly pod: OwnedPod;
  /** Null for requests about receipts. */
  readonly flow: ConsentFlow | null;
  readonly act: ConsentAction;
  readonly person: Peer;
  readonly n: number;
  readonly body: BodyFor<typeof POD_CONSENT>;
  readonly askedUs: number;
  readonly dueUs: number;
  gateway: number;
  attempt: number;
  endedUs: number;
  /** −1 while the request is open. */
  code: number;
  /** The explanation of a refusal, or ''. */
  reason: Reason;
}

/** Sends consent messages to gateways, with retries and a timeout. */
export class ConsentRequests {
  readonly all: PendingRequest[] = [];
  private readonly world: World;
  private readonly ofPerson = new Map<Peer, PendingRequest[]>();

  constructor(world: World) {
    this.world = world;
  }

  say(flow: ConsentFlow, act: ConsentAction, person: Peer, consentLog: Partial<ConsentLog>): void {
    this.open({ pod: flow.pod, flow, act, person }, consentLog, []);
  }

  /** Fetches a pod's receipts, or acknowledges them up to `taken`. */
  sayOfReceipts(pod: OwnedPod, act: 'receipts' | 'take', taken: readonly Dot[] = []): void {
    this.open({ pod, flow: null, act, person: pod.owner }, {}, taken);
  }

  private open(
    { pod, flow, act, person }: Pick<PendingRequest, 'pod' | 'flow' | 'act' | 'person'>,
    consentLog: Partial<ConsentLog>,
    taken: readonly Dot[],
  ): void {
    const { nowUs } = this.world;
    const { owner, number } = pod;
    const own = this.ofPerson.get(person) ?? [];
    this.ofPerson.set(person, own);
    const time = { timeLeftUs: TIMEOUT_US, notAfterWallUs: WALL_EPOCH_US + nowUs + TIMEOUT_US };
    const request: PendingRequest = {
      index: this.all.length,
      pod,
      flow,
      act,
      person,
      n: own.length + 1,
      askedUs: nowUs,
      dueUs: nowUs + TIMEOUT_US,
      body: { owner, number, submitted: { ...EMPTY_CONSENT_LOG, ...consentLog }, taken, ...time },
      gateway: 0,
      attempt: 0,
      endedUs: 0,
      code: -1,
      reason: '',
    };
    this.all.push(request);
    own.push(request);
    this.send(request);
  }

  /** Completes and returns the request that an envelope answers, or returns null. */
  close({ kind, to, origin, n, body }: Envelope): PendingRequest | null {
    const request = this.ofPerson.get(origin)?.[n - 1];
    if (request === undefined || request.endedUs > 0 || to !== request.person) return null;
    if (kind !== REFUSED && kind !== POD_CONSENTED) return null;
    const code = kind === REFUSED ? body.code : OK;
    if (code === NOT_READY) {
      // The gateway may stay unready for long, so fail over.
      request.gateway++;
      return null;
    }
    if (kind === REFUSED) request.reason = body.detail;
    this.end(request, code);
    return request;
  }

  /** Retries an unanswered request. Returns the request if it has timed out. */
  lookAfter(index: number): PendingRequest | null {
    const request = this.all[index];
    if (request.endedUs > 0) return null;
    if (this.world.nowUs < request.dueUs) {
      // Fail over after the second unanswered attempt.
      if (request.attempt > 1) request.gateway++;
      this.send(request);
      return null;
    }
    this.end(request, -1);
    return request;
  }

  onConnectionRefused({ origin, n }: Envelope): void {
    const request = this.ofPerson.get(origin)?.[n - 1];
    if (request !== undefined) request.gateway++;
  }

  private send(request: PendingRequest): void {
    const { world } = this;
    const { person, body, pod } = request;
    // Both parties use the gateways of the pod's cluster.
    const cluster = world.podOwners.clusterOf(pod.owner);
    world.client.say(person, cluster, request, POD_CONSENT, body, CONSENT_FLOW_BOOT);
    world.schedulePlan(world.consentFlows, world.nowUs + RETRY_US, person, 2 * request.index + 1);
  }

  private end(request: PendingRequest, code: number): void {
    request.endedUs = this.world.nowUs;
    request.code = code < 0 ? UNKNOWN_OUTCOME : code;
    const mark = new Digest().word(this.world.keyOf(request.person)).integer(request.n).word(code);
    mark.integer(this.world.nowUs);
    this.world.users.digest.add(mark.high, mark.low);
  }
}
