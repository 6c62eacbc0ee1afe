/** Lists everything that the simulated people did in a run. */
import type { Peer } from '../../core/kernel/peers.ts';
import {
  AGENT_BEGUN,
  AGENT_EXHAUSTED,
  AGENT_REVOKED,
  AGENT_STATES,
  AGENT_STOPPED,
} from '../../core/schema/agent-plan.ts';
import { CANCELLED, ERROR_CODES, isDefinite, OK } from '../../core/schema/outcomes.ts';
import { explain, type Reason } from '../../core/wording/reason.ts';
import { namePodRequest, nameRequest } from '../base/names.ts';
import type { OwnedAgent } from '../people/agents/owned-agent.ts';
import type { ConsentAction, PendingRequest } from '../people/consent/consent-requests.ts';
import type { PodAction, PodRequest } from '../people/pods/owned-pod.ts';
import type { UserRequest } from '../people/users/user-request.ts';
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
  /** The model or the pod that the operation concerns, or null. */
  readonly subject: string | null;
  /** The node that got an order, document or query. Otherwise null. */
  readonly node: string | null;
  /** The member whose account or pod an order, document or query concerns, named as in `person`. Otherwise null. */
  readonly account: string | null;
  readonly sentAt: number;
  /**
   * `OK`, `partial`, an error code such as `OVERLOADED`, or `open` while the person still waits. An agent can also be
   * `stopped`, `revoked` or `exhausted`, and an attempt to interrupt something `too-late`. An order or document can
   * also be `REJECTED`, `pending` while it lacks signatures, or `unanswered`.
   */
  readonly outcome: string;
  /** The node's explanation of a refusal or failure, or what a `partial` outcome lacks. Null if there is none. */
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

/** The states of an agent that ended early. Its code may still be OK. */
const CUT_SHORT: readonly number[] = [AGENT_STOPPED, AGENT_REVOKED, AGENT_EXHAUSTED];

interface Ending {
  readonly outcome: string;
  readonly reason: Reason;
  /** Null if there is no outcome yet. */
  readonly atUs: number | null;
}

const OPEN: Ending = { outcome: 'open', reason: '', atUs: null };
const UNANSWERED: Ending = { outcome: 'unanswered', reason: '', atUs: null };

interface Operation {
  readonly kind: string;
  readonly id?: string;
  readonly person: Peer;
  readonly subject?: string | undefined;
  readonly node?: Peer;
  readonly account?: Peer | undefined;
  readonly sentUs: number;
  readonly ending: Ending;
}

/** Returns the operations in the order in which they began, without those of the recovery probes and the final audit. */
export function viewOperations(world: World): OperationView[] {
  const { users, podOwners, consentFlows, owners, members } = world;
  const audited = world.finalAudit.started;
  return [
    ...users.requests.filter((request) => !audited.has(request)).flatMap(listInference),
    ...podOwners.requests.filter((request) => !audited.has(request)).map(readPodRequest),
    ...consentFlows.requests.all
      .filter(({ flow }) => flow === null || !audited.has(flow))
      .map(readConsentRequest),
    ...owners.agents.flatMap(listAgent),
    ...listExchanges(world),
  ]
    .filter(({ person, account = person }) => !members.isProbe(person) && !members.isProbe(account))
    .sort((left, right) => left.sentUs - right.sentUs)
    .map((operation) => viewOperation(world, operation));
}

function viewOperation(world: World, operation: Operation): OperationView {
  const { kind, id, person, subject, node, account, sentUs } = operation;
  const { outcome, reason, atUs } = operation.ending;
  const { names } = world.identities;
  const people = world.people(person);
  return {
    kind,
    id: id ?? null,
    person: names[people.personOf?.(person) ?? person],
    cluster: world.scenario.clusters[people.clusterOf(person)].name,
    subject: subject ?? null,
    node: node === undefined ? null : names[node],
    account: account === undefined ? null : names[account],
    sentAt: sentUs / 1e6,
    outcome,
    reason: reason === '' ? null : explain(reason),
    latency: atUs === null ? null : (atUs - sentUs) / 1e6,
  };
}

/** `code` is negative while the request is open. With the code OK, `reason` says what was not done. */
function endingOf({ code, endedUs }: Pick<PodRequest, 'code' | 'endedUs'>, reason: Reason): Ending {
  if (code < 0) return OPEN;
  return { outcome: code === OK && reason !== '' ? 'partial' : ERROR_CODES[code], reason, atUs: endedUs };
}

/** Returns a request, and its cancellation if the user sent one. */
function listInference(request: UserRequest): Operation[] {
  const { user, want, askedUs, endedUs, code, answer, refused, isCancelled, cancelAtUs } = request;
  const isCut = isCancelled && answer !== null && answer.generatedTokens < request.outputTokens;
  const ending = endingOf(
    request,
    isCut ? 'the user cancelled the rest of the answer' : (refused?.detail ?? ''),
  );
  const inference = {
    kind: 'inference',
    id: nameRequest(request),
    person: user,
    subject: want.model,
    sentUs: askedUs,
    ending,
  };
  if (!isCancelled) return [inference];
  const outcome = isCut || code === CANCELLED ? 'OK' : 'too-late';
  const cancelled = code >= 0 && isDefinite(code) ? { outcome, reason: '', atUs: endedUs } : ending;
  return [inference, { ...inference, kind: 'inference-cancel', sentUs: cancelAtUs!, ending: cancelled }];
}

function readPodRequest(request: PodRequest): Operation {
  const { act, person, pod, askedUs, mayBeStale, reason } = request;
  const ending = endingOf(request, mayBeStale ? 'a later version may exist' : reason);
  return {
    kind: POD_KINDS[act],
    id: namePodRequest(request),
    person,
    subject: pod.name,
    sentUs: askedUs,
    ending,
  };
}

function readConsentRequest(request: PendingRequest): Operation {
  const { act, person, pod, askedUs, reason } = request;
  return {
    kind: CONSENT_KINDS[act],
    person,
    subject: pod.name,
    sentUs: askedUs,
    ending: endingOf(request, reason),
  };
}

/** Returns an agent, and its owner's attempts to stop it or to revoke consent. */
function listAgent(agent: OwnedAgent): Operation[] {
  const { stop, revoke } = agent.interruptedUs;
  const run = {
    kind: 'agent',
    id: `a${agent.index + 1}`,
    person: agent.owner,
    sentUs: agent.askedUs,
    ending: endingOfAgent(agent),
  };
  const operations = [run];
  if (stop !== undefined)
    operations.push({
      ...run,
      kind: 'agent-stop',
      sentUs: stop,
      ending: endingOfInterruption(agent, AGENT_STOPPED),
    });
  if (revoke !== undefined)
    operations.push({
      ...run,
      kind: 'agent-revoke',
      sentUs: revoke,
      ending: endingOfInterruption(agent, AGENT_REVOKED),
    });
  return operations;
}

function endingOfAgent(agent: OwnedAgent): Ending {
  const { state, code, endedUs, refusal } = agent;
  if (code >= 0 && state !== null && CUT_SHORT.includes(state.state))
    return { outcome: AGENT_STATES[state.state], reason: state.detail, atUs: endedUs };
  return endingOf(agent, code === OK ? '' : (state?.detail ?? refusal));
}

function endingOfInterruption(agent: OwnedAgent, wanted: number): Ending {
  const { state, code } = agent.state!;
  if (state === AGENT_BEGUN) return endingOf(agent, '');
  // An agent that a pod's owner has revoked has an error code.
  return { outcome: state === wanted && code === OK ? 'OK' : 'too-late', reason: '', atUs: agent.haltedUs };
}

function listExchanges({ client, podOwners }: World): Operation[] {
  return client.exchanges!.list().map(({ name, account, pod, person, node, sentUs, reply }) => ({
    kind: name,
    person,
    subject: pod === null ? undefined : podOwners.findPod({ owner: account!, number: pod })?.name,
    node,
    account: account ?? undefined,
    sentUs,
    ending: reply ?? UNANSWERED,
  }));
}
