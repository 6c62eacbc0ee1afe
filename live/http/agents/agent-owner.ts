/** Runs agents for unsigned HTTP requests, on behalf of the gateway's default user (R4-6). */
import type { Peer } from '../../../core/kernel/peers.ts';
import type { AgentState, Plan } from '../../../core/schema/agent-plan.ts';
import { AgentCalls, overloaded, type AgentId, type FoundAgents, type AgentOutcome } from './agent-calls.ts';
import { AGENT_START_TIMEOUT_MS, contentOf, signPlan } from './agent-documents.ts';
import type { AgentRequest } from './agent-request.ts';
import type { IdempotencyKeys } from '../base/idempotency-keys.ts';
import type { Identity } from '../../base/identity.ts';
import type { LiveNode } from '../../node/live-node.ts';

/** How long to wait for a reply beyond the agent's start deadline. */
const PATIENCE_MS = 5_000;
/** Number of signed plans that are cached so that a retry resends the same plan. The oldest are evicted. */
const MAX_PLANS = 256;

export class AgentOwner {
  readonly calls: AgentCalls;
  private readonly live: LiveNode;
  private readonly identity: Identity;
  private readonly self: Peer;
  private readonly keys: IdempotencyKeys;
  private readonly takeN: () => number;
  /** Plans of requests with an idempotency key, by request number. */
  private readonly plans = new Map<number, Plan>();

  /** @param takeN returns the next request number, from the counter that the user's inference requests also use */
  constructor(live: LiveNode, identity: Identity, keys: IdempotencyKeys, takeN: () => number) {
    this.calls = new AgentCalls(live);
    this.live = live;
    this.keys = keys;
    this.identity = identity;
    this.self = live.ids.peerOf(identity.id);
    this.takeN = takeN;
  }

  /** Signs and starts an agent, and resolves once a host has stored it. Throws KeyReused if `key` names another request. */
  async begin(asked: AgentRequest, key: string | null): Promise<{ id: AgentId; outcome: AgentOutcome }> {
    const known = key === null ? undefined : this.keys.find(key, asked);
    const id = this.idOf(known ?? this.takeN());
    const plan = (known === undefined ? undefined : this.plans.get(known)) ?? this.planOf(asked);
    if (plan === null)
      return {
        id,
        outcome: { refused: overloaded('the content buffer of the gateway is full; retry later') },
      };
    if (key !== null && known === undefined) {
      this.keys.remember(key, id.n, asked);
      this.plans.set(id.n, plan);
      if (this.plans.size > MAX_PLANS) this.plans.delete(this.plans.keys().next().value!);
    }
    return { id, outcome: await this.calls.begin(id, plan, AGENT_START_TIMEOUT_MS + PATIENCE_MS) };
  }

  list(): Promise<FoundAgents> {
    return this.calls.list(this.idOf(this.takeN()));
  }

  stop(state: AgentState, isRevoked: boolean): Promise<AgentOutcome> {
    return this.calls.stop(state, isRevoked);
  }

  private planOf(asked: AgentRequest): Plan | null {
    const { plan, texts, salt } = signPlan(this.live.ids, this.identity, this.self, asked);
    return texts.every((text) => this.live.contents.put(contentOf(text, salt)) !== null) ? plan : null;
  }

  private idOf(n: number): AgentId {
    return { owner: this.self, boot: this.live.bootNumber, n };
  }
}
