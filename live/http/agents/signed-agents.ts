/** Checks a plan that its owner has signed, and starts the agent on the owner's behalf (R4-6). */
import type { Peer } from '../../../core/kernel/peers.ts';
import { payloadOf, expectBody } from '../../../core/kernel/payload.ts';
import { POD_CONSENT, type Refused, POD_CONSENTED } from '../../../core/schema/kinds.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import {
  AGENT_USE,
  EMPTY_CONSENT_LOG,
  FIRST_LOCK,
  type ConsentLog,
} from '../../../core/schema/consent-documents.ts';
import { podIdOf } from '../../../core/schema/pod-documents.ts';
import { decideUse } from '../../../core/consent/authorisation.ts';
import { planShape, type Plan } from '../../../core/schema/agent-plan.ts';
import { podsOfStep } from '../../../core/consent/agent-proposal.ts';
import {
  CONSENT_REQUIRED,
  NO_ELIGIBLE_NODE,
  NOT_READY,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import type { PodOfRequest } from '../../../core/schema/request-spec.ts';
import {
  overloaded,
  type AgentCalls,
  type AgentId,
  type FoundAgents,
  type AgentOutcome,
} from './agent-calls.ts';
import { contentOf, refOf } from './agent-documents.ts';
import { IdempotencyKeys, requestIdOfKey } from '../base/idempotency-keys.ts';
import { fieldsOf, fromJson, JsonError } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { PodRequests } from '../pods/pod-requests.ts';
import type { SignedCall } from '../access/authenticator.ts';
import { because, type Reason } from '../../../core/wording/reason.ts';

/** Timeout for checking a pod's consent log before an agent starts. */
const LOOK_MS = 2_000;

export class SignedAgents {
  private readonly live: LiveNode;
  private readonly calls: AgentCalls;
  private readonly visitors: PodRequests;
  private readonly keys: IdempotencyKeys;

  constructor(live: LiveNode, calls: AgentCalls, visitors: PodRequests) {
    this.live = live;
    this.calls = calls;
    this.visitors = visitors;
    this.keys = new IdempotencyKeys(live.driver.node.config.parameters.rememberUs / 1_000);
  }

  /** Starts a signed plan, once per idempotency key at this gateway. Throws JsonError or KeyReused. */
  async begin(visit: SignedCall, json: unknown): Promise<{ id: AgentId; outcome: AgentOutcome }> {
    const { person, key, waitMs, bodyHash } = visit;
    const id = { owner: person, ...requestIdOfKey(`agents of ${this.live.ids.idOf(person)}`, key) };
    const place = `${person} ${key}`;
    const isKnown = key !== null && this.keys.find(place, bodyHash) !== undefined;
    const { plan, contents } = this.read(json);
    const refused = isKnown ? null : await this.findPodRefusal(person, plan);
    if (refused !== null) return { id, outcome: { refused } };
    const areHeld = contents.every((bytes) => this.live.contents.put(bytes) !== null);
    if (!areHeld)
      return {
        id,
        outcome: { refused: overloaded('the content buffer of the gateway is full; retry later') },
      };
    if (key !== null && !isKnown) this.keys.remember(place, id.n, bodyHash);
    return { id, outcome: await this.calls.begin(id, plan, waitMs) };
  }

  list(person: Peer): Promise<FoundAgents> {
    return this.calls.list({ owner: person, ...requestIdOfKey('', null) });
  }

  private read(json: unknown): { plan: Plan; contents: Buffer[] } {
    const fields = fieldsOf(json, 'agent');
    const plan = fromJson(planShape, fields['plan'], this.live.ids.forStrangers, 'plan') as Plan;
    const { texts, salt } = fields;
    if (!Array.isArray(texts) || !texts.every((text) => typeof text === 'string'))
      throw new JsonError('texts: a list of the texts that the plan names by their hashes is expected');
    if (typeof salt !== 'string' || !/^[0-9a-f]{32}$/.test(salt))
      throw new JsonError('salt: 32 hexadecimal digits are expected');
    const contents = (texts as string[]).map((text) => contentOf(text, salt));
    const brought = contents.map(refOf);
    const isBrought = ({ hash, sizeBytes, keyId }: Ref): boolean =>
      keyId === 0 && brought.some((ref) => ref.hash === hash && ref.sizeBytes === sizeBytes);
    const needed = [plan.plan.proposal, ...plan.plan.steps.flatMap(({ prompt }) => prompt ?? [])];
    if (!needed.every(isBrought)) throw new JsonError('texts: a text that the plan refers to is missing');
    return { plan, contents };
  }

  /** Checks the plan's pods with their hosts before the plan is sent anywhere. Returns the first refusal, or null. */
  private async findPodRefusal(person: Peer, asked: Plan): Promise<Refused | null> {
    const named = new Map<string, PodOfRequest>();
    for (const step of asked.plan.steps.keys())
      for (const pod of podsOfStep(this.live.ids, asked, step)) named.set(`${pod.owner}/${pod.number}`, pod);
    const hasResultKey = typeof asked.plan.resultKey === 'string';
    const found = await Promise.all(
      [...named.values()].map((pod) => this.findRefusal(person, pod, hasResultKey)),
    );
    return found.find((refused) => refused !== null) ?? null;
  }

  private async findRefusal(person: Peer, pod: PodOfRequest, hasResultKey: boolean): Promise<Refused | null> {
    const { owner, number } = pod;
    const time = { timeLeftUs: LOOK_MS * 1_000, notAfterWallUs: (Date.now() + LOOK_MS) * 1_000 };
    const body = { owner, number, submitted: EMPTY_CONSENT_LOG, taken: [], ...time };
    const request = { person, ...requestIdOfKey('', null), ...payloadOf(POD_CONSENT, body), waitMs: LOOK_MS };
    const outcome = await this.visitors.ask(request);
    const refuse = (code: ErrorCode, why: Reason, retryAfterUs = 0): Refused => ({
      code,
      retryAfterUs,
      rejected: [],
      detail:
        owner === person
          ? because('own-pod', number, why)
          : because('pod-of-owner', number, this.live.ids.idOf(owner), why),
    });
    if (outcome === null) return refuse(NOT_READY, because('pod-hosts-timed-out'), 1_000_000);
    if ('refused' in outcome) {
      const { code, detail, retryAfterUs } = outcome.refused;
      // Hosts do not show another person's consent log to a stranger, so check the permission on its own.
      if (code === CONSENT_REQUIRED) {
        const shut = this.findMissingConsent(person, pod, EMPTY_CONSENT_LOG);
        return shut === null ? null : refuse(code, shut);
      }
      // Nothing has been started yet, so the outcome is definite.
      return refuse(code === UNKNOWN_OUTCOME ? NOT_READY : code, detail, retryAfterUs);
    }
    const { consentLog, hasSealed } = expectBody(outcome, POD_CONSENTED);
    const shut = this.findMissingConsent(person, pod, consentLog);
    if (shut !== null) return refuse(CONSENT_REQUIRED, shut);
    return hasSealed && !hasResultKey ? refuse(NO_ELIGIBLE_NODE, because('result-key-required')) : null;
  }

  private findMissingConsent(
    reader: Peer,
    { owner, number, plan, permission }: PodOfRequest,
    consentLog: ConsentLog,
  ): Reason | null {
    const { ids, driver } = this.live;
    // Use any permitted region here. The node that uses the pod checks its real region.
    const [region = ''] = permission?.proposal.terms.regions ?? [];
    const use = { pod: podIdOf(ids, owner, number), owner, reader, use: AGENT_USE, plan, region };
    const { emergencyUs } = driver.node.config.parameters;
    const verdict = decideUse(ids, { wallUs: Date.now() * 1_000, emergencyUs }, use, permission, consentLog);
    if (verdict.failedLock === 0) return null;
    return because(
      verdict.failedLock === FIRST_LOCK ? 'first-consent-check' : 'second-consent-check',
      verdict.reason,
    );
  }
}
