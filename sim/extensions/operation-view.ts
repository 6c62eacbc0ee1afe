/** Lists everything that the simulated people did in a run. */
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { explain, type Reason } from '../../core/wording/reason.ts';
import { namePodRequest, nameRequest } from '../base/names.ts';
import type { ConsentAction } from '../people/consent/consent-requests.ts';
import type { PodAction } from '../people/pods/owned-pod.ts';
import type { World } from '../world/world.ts';

/** An operation by a user, pod owner, voter or operator, as that person saw it. Times are in seconds. */
export interface OperationView {
  /** What the person did, e.g. `inference`, `pod-write`, `consent-withdraw`, `agent`, `lock`, `ballot` or `leave`. */
  readonly kind: string;
  /** The id that `watershed why` accepts for an inference request, pod operation or agent, e.g. `r12`. Otherwise null. */
  readonly id: string | null;
  /** The person's name and cluster. */
  readonly person: string;
  readonly cluster: string;
  /** The model, the pod, or the node that got the order. Null for an agent. */
  readonly subject: string | null;
  /** The member whose account a ledger entry or an API key belongs to, named as in `person`. Otherwise null. */
  readonly account: string | null;
  readonly sentAt: number;
  /**
   * `OK`, an error code such as `OVERLOADED`, or `open` while the person still waits. An order or document can also be
   * `REJECTED`, `pending` while it lacks signatures, or `unanswered`.
   */
  readonly outcome: string;
  /** The node's explanation of a refused inference request, order or document. Otherwise null. */
  readonly reason: string | null;
  /** The time until the outcome, or null if the operation is open or unanswered. */
  readonly latency: number | null;
}

const POD_KINDS: Readonly<Record<PodAction, string>> = {
  write: 'pod-write',
  read: 'pod-read',
  rule: 'pod-policy',
  delete: 'pod-delete',
  log: 'receipts-acknowledge',
};

const CONSENT_KINDS: Readonly<Record<ConsentAction, string>> = {
  allow: 'consent-allow',
  propose: 'consent-propose',
  ask: 'consent-ask',
  look: 'consent-read',
  answer: 'consent-answer',
  withdraw: 'consent-withdraw',
  veto: 'consent-veto',
  receipts: 'receipts-read',
  take: 'receipts-acknowledge',
};

/** An operation whose sender retries until it ends. `code` is negative until then. */
interface Tracked {
  readonly askedUs: number;
  readonly endedUs: number;
  readonly code: number;
}

type Subject = Pick<OperationView, 'kind' | 'id' | 'subject'>;

/** Returns the operations in the order in which they began. */
export function viewOperations(world: World): OperationView[] {
  const { users, podOwners, consentFlows, owners } = world;
  return [
    ...users.requests.map((request) => {
      const what = { kind: 'inference', id: nameRequest(request), subject: request.want.model };
      return viewTracked(world, request.user, what, request, request.refused?.detail);
    }),
    ...podOwners.requests.map((request) => {
      const what = { kind: POD_KINDS[request.act], id: namePodRequest(request), subject: request.pod.name };
      return viewTracked(world, request.person, what, request);
    }),
    ...consentFlows.requests.all.map((request) => {
      const what = { kind: CONSENT_KINDS[request.act], id: null, subject: request.pod.name };
      return viewTracked(world, request.person, what, request);
    }),
    ...owners.agents.map((agent) =>
      viewTracked(world, agent.owner, { kind: 'agent', id: `a${agent.index + 1}`, subject: null }, agent),
    ),
    ...viewExchanges(world),
  ].sort((left, right) => left.sentAt - right.sentAt);
}

function viewTracked(
  world: World,
  person: number,
  { kind, id, subject }: Subject,
  { askedUs, endedUs, code }: Tracked,
  reason: Reason = '',
): OperationView {
  return {
    kind,
    id,
    person: world.identities.names[person],
    cluster: clusterOf(world, person),
    subject,
    account: null,
    sentAt: askedUs / 1e6,
    outcome: code < 0 ? 'open' : ERROR_CODES[code],
    reason: code <= 0 || reason === '' ? null : explain(reason),
    latency: code < 0 ? null : (endedUs - askedUs) / 1e6,
  };
}

function viewExchanges(world: World): OperationView[] {
  const { names } = world.identities;
  return world.client.exchanges!.all.map(({ name, account, person, node, sentUs, reply }) => ({
    kind: name,
    id: null,
    person: names[person],
    cluster: clusterOf(world, person),
    subject: names[node],
    account: account === null ? null : names[account],
    sentAt: sentUs / 1e6,
    outcome: reply?.outcome ?? 'unanswered',
    reason: reply === null || reply.reason === '' ? null : explain(reply.reason),
    latency: reply === null ? null : (reply.atUs - sentUs) / 1e6,
  }));
}

function clusterOf(world: World, person: number): string {
  return world.scenario.clusters[world.people(person).clusterOf(person)].name;
}
