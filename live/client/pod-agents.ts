/** Client for a pod owner's agents (R4-6). It signs plans and consents, and submits them to a gateway over HTTP. */
import { randomUUID } from 'node:crypto';
import { planShape } from '../../core/schema/agent-plan.ts';
import { proposedHash } from '../../core/consent/consent-hashes.ts';
import { decodeResult, decryptPayload } from '../devices/payloads.ts';
import { deriveAgreement } from '../devices/encryption.ts';
import { readAgentRequest } from '../http/agents/agent-request.ts';
import { signPlan, type SignedPlan } from '../http/agents/agent-documents.ts';
import { GatewayCalls, GatewayRefused, type Call } from './gateway-calls.ts';
import type { PodOwner } from './pod-owner.ts';
import type { CodedReason } from '../../core/wording/reason.ts';

/** An agent's status, as reported by a gateway. */
export interface AgentStatus {
  readonly agent: string;
  readonly state: string;
  readonly code?: string;
  readonly detail?: string;
  readonly reason?: CodedReason;
  readonly step: number;
  readonly steps: number;
  readonly host: string;
  readonly spentTokens: number;
  readonly leftMs: number;
}

/** A pod that one of the agent's steps read. */
interface AgentUse {
  /** 1-based. */
  readonly step: number;
  readonly pod: { readonly owner: string; readonly number: number };
  /** The hash of the proposal to which the owner consented. It identifies the consent in receipts and withdrawals. */
  readonly consent: string;
}

export interface AgentDetails extends AgentStatus {
  /** The result of each step, or null if it is currently unavailable. */
  readonly results: readonly unknown[];
  readonly used: readonly AgentUse[];
}

export interface StartedAgent extends AgentStatus {
  /** The consent that gives the agent access to pods, as in `AgentUse`. Null if it reads no pods. */
  readonly consent: string | null;
}

export interface AgentList {
  readonly agents: readonly AgentStatus[];
  /** Hosts and gateways that did not respond, so the list may be incomplete. */
  readonly silent: readonly string[];
}

const PATIENCE_MS = 25_000;
const LOOK_MS = 10_000;

export class PodAgents {
  private readonly owner: PodOwner;
  private readonly all: GatewayCalls;
  private readonly gateways: readonly { readonly url: string; readonly calls: GatewayCalls }[];

  /** @param gateways URLs in order of preference. Each gateway knows only its own cluster's agents. */
  constructor(owner: PodOwner, gateways: readonly string[]) {
    this.owner = owner;
    this.all = new GatewayCalls(owner.identity, gateways);
    this.gateways = gateways.map((url) => ({ url, calls: new GatewayCalls(owner.identity, [url]) }));
  }

  /** Signs and starts an agent. `order` is a body for `POST /v1/agents`, whose steps may name pods by number. */
  async begin(order: unknown, key?: string): Promise<StartedAgent> {
    const plan = await this.sign(order);
    return this.send(plan, key);
  }

  /** Signs an order, and returns the plan with its texts. */
  async sign(order: unknown): Promise<SignedPlan> {
    const { ids, identity, peer } = this.owner;
    const { region } = await this.all.first(LOOK_MS);
    const asked = readAgentRequest(order, region);
    if ('detail' in asked) throw GatewayRefused.definitely(asked.code, asked.detail);
    const logs = new Map(
      await Promise.all(
        asked.pods.map(async (number) => [number, await this.owner.consentOf(number)] as const),
      ),
    );
    return signPlan(ids, identity, peer, asked, logs);
  }

  /** Submits a signed plan. After an unknown outcome no other gateway is tried, because the agent could start twice. */
  async send({ plan, texts, salt }: SignedPlan, key?: string): Promise<StartedAgent> {
    const body = Buffer.from(JSON.stringify({ plan: this.owner.toJson(planShape, plan), texts, salt }));
    const call = { method: 'POST', path: '/v1/agents', body, key: key ?? randomUUID() } as const;
    const answer = await this.askUntil(
      { ...call, waitMs: PATIENCE_MS, patienceMs: PATIENCE_MS, isRefusalCached: key === undefined },
      ({ definite, retryable }) => definite && retryable,
    );
    const terms = plan.permissions[0]?.permission.proposal.terms;
    const consent = terms === undefined ? null : proposedHash(this.owner.ids, terms);
    return { ...(answer as AgentStatus), consent };
  }

  /** Lists the owner's agents in the clusters of these gateways. */
  async list(): Promise<AgentList> {
    const agents = new Map<string, AgentStatus>();
    const silent = new Set<string>();
    for (const { url, calls } of this.gateways) {
      try {
        const call = { method: 'GET', path: '/v1/agents', patienceMs: LOOK_MS } as const;
        await calls.first(LOOK_MS);
        const answer = readJson(await calls.ask(call)) as { agents: AgentStatus[]; silent: string[] };
        for (const one of answer.agents) agents.set(one.agent, one);
        for (const host of answer.silent) silent.add(host);
      } catch (error) {
        if (!(error instanceof GatewayRefused)) throw error;
        silent.add(url);
      }
    }
    return { agents: [...agents.values()], silent: [...silent] };
  }

  /** Returns an agent's state, with its results decrypted. */
  async look(agent: string): Promise<AgentDetails> {
    const look = (await this.askOwningGateway('GET', `/v1/agents/${agent}`)) as AgentDetails;
    const reader = deriveAgreement(this.owner.identity);
    const results = look.results.map((result) => {
      const encrypted = (result as { encrypted?: string } | null)?.encrypted;
      return encrypted === undefined
        ? result
        : decodeResult(decryptPayload(Buffer.from(encrypted, 'base64'), reader));
    });
    return { ...look, results };
  }

  /** Stops an agent and discards its running step. `isRevoked` means that the owner withdrew consent. */
  stop(agent: string, isRevoked = false): Promise<AgentStatus> {
    const path = `/v1/agents/${agent}?revoke=${isRevoked}`;
    return this.askOwningGateway('DELETE', path) as Promise<AgentStatus>;
  }

  /** Finds the gateway that knows the agent. Gateways of other clusters return NOT_FOUND. */
  private askOwningGateway(method: 'GET' | 'DELETE', path: string): Promise<unknown> {
    const key = method === 'GET' ? {} : { key: randomUUID() };
    const isElsewhere = ({ code }: GatewayRefused): boolean => code === 'NOT_FOUND' || code === 'UNREACHABLE';
    return this.askUntil({ method, path, patienceMs: LOOK_MS, ...key }, isElsewhere);
  }

  /** Tries each gateway in turn for as long as `isForNext` accepts the refusal. */
  private async askUntil(call: Call, isForNext: (refused: GatewayRefused) => boolean): Promise<unknown> {
    let first: GatewayRefused | null = null;
    for (const { calls } of this.gateways) {
      try {
        // Skip an unreachable gateway without retrying.
        await calls.first(LOOK_MS);
        return readJson(await calls.ask(call));
      } catch (error) {
        if (!(error instanceof GatewayRefused) || !isForNext(error)) throw error;
        first ??= error;
      }
    }
    throw first ?? GatewayRefused.definitely('NO_GATEWAY', 'no gateway was named');
  }
}

function readJson(answer: Uint8Array): unknown {
  return JSON.parse(Buffer.from(answer).toString('utf8')) as unknown;
}
