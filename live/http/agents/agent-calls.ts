/** Sends agent messages to the core on an owner's behalf: start, list, stop and fetch results (R4-6). */
import type { Peer } from '../../../core/kernel/peers.ts';
import { payloadOf, type BodyFor, type Kind, type Payload } from '../../../core/kernel/payload.ts';
import { Envelope, createEnvelope } from '../../../core/kernel/envelope.ts';
import {
  AGENT,
  AGENT_STATE,
  AGENT_STOP,
  AGENTS,
  AGENTS_FOUND,
  REFUSED,
  STEP,
  STEP_RESULT,
  type Refused,
} from '../../../core/schema/kinds.ts';
import type {
  AgentState,
  AskStep,
  Plan,
  StepResult,
  StopAgent,
  UsedPod,
} from '../../../core/schema/agent-plan.ts';
import { OVERLOADED } from '../../../core/schema/outcomes.ts';
import type { LiveNode } from '../../node/live-node.ts';

/** An agent is identified by its owner and the request that started it. */
export interface AgentId {
  readonly owner: Peer;
  readonly boot: number;
  readonly n: number;
}

/** The outcome of an agent request, or null on timeout. */
export type AgentOutcome = { readonly state: AgentState } | { readonly refused: Refused } | null;

export interface FoundAgents {
  readonly agents: readonly AgentState[];
  /** All hosts that were queried, and those that did not respond. */
  readonly asked: readonly Peer[];
  readonly silent: readonly Peer[];
}

/** A step's result and the pods that it read. */
export interface StepOutput {
  readonly bytes: Uint8Array;
  readonly used: readonly UsedPod[];
}

export type Reply = Payload;

/** Timeout for hosts. */
const ANSWER_MS = 1_500;
const MAX_WAITING = 1_024;
/** Number of agents whose result hashes are remembered. The oldest are evicted. */
const MAX_REMEMBERED = 256;

/** Returns true once it has received all the replies that it waits for. */
type Listener = (envelope: Envelope) => boolean;

export class AgentCalls {
  /** Counts of results: new, repeated identically, or different from before (which is a bug). */
  readonly results = new Map<string, number>([
    ['first', 0],
    ['again', 0],
    ['other', 0],
  ]);
  private readonly live: LiveNode;
  private readonly waiting = new Map<Listener, () => void>();
  /** Result hashes by agent and step. */
  private readonly received = new Map<string, Map<number, string>>();
  private nextAttempt = 1;

  constructor(live: LiveNode) {
    this.live = live;
  }

  /** Returns true if the envelope was an agent reply for its owner. */
  receive(envelope: Envelope): boolean {
    // Replies from hosts to other gateways also pass through here.
    if (envelope.to !== envelope.origin) return false;
    if (envelope.kind === STEP_RESULT) this.countResult(envelope, envelope.body);
    let isTaken = ([AGENT_STATE, AGENTS_FOUND, STEP_RESULT] as number[]).includes(envelope.kind);
    for (const [hear, end] of [...this.waiting]) {
      if (!hear(envelope)) continue;
      isTaken = true;
      end();
    }
    return isTaken;
  }

  close(): void {
    for (const end of [...this.waiting.values()]) end();
  }

  /** Starts an agent. Resolves once a host has stored it on disk. */
  begin(id: AgentId, plan: Plan, withinMs: number): Promise<AgentOutcome> {
    return this.request(id, 0, AGENT, plan, withinMs);
  }

  /**
   * Asks every host for an owner's agents.
   * @param id the id of this list request
   */
  async list(id: AgentId): Promise<FoundAgents> {
    const agents: AgentState[] = [];
    const answered = new Set<Peer>();
    let asked: readonly Peer[] = [];
    let areHostsKnown = false;
    const hears = this.listen(ANSWER_MS, (envelope) => {
      if (envelope.kind !== AGENTS_FOUND || !isOf(envelope, id)) return false;
      const found = envelope.body;
      // This node first replies as the gateway, with the hosts that it asked. If it is one of them, it replies again.
      if (!areHostsKnown && found.by === this.live.driver.node.self) {
        asked = found.asked;
        areHostsKnown = true;
      } else answered.add(found.by);
      agents.push(...found.agents);
      return areHostsKnown && asked.every((host) => answered.has(host));
    });
    this.send(id, 0, AGENTS, {});
    await hears;
    return { agents, asked, silent: asked.filter((host) => !answered.has(host)) };
  }

  /** Stops an agent. `isRevoked` means that the owner withdrew consent. */
  stop(state: AgentState, isRevoked: boolean): Promise<AgentOutcome> {
    const body: StopAgent = { host: state.host, isRevoked };
    return this.request(idOf(state), this.nextAttempt++, AGENT_STOP, body, ANSWER_MS);
  }

  /** Fetches each step's result. An entry is undefined if it is unavailable. */
  async fetch(state: AgentState): Promise<(StepOutput | undefined)[]> {
    const steps = Array.from({ length: state.step }, (_, step) => step);
    return Promise.all(steps.map((step) => this.fetchStep(state, step)));
  }

  private async fetchStep(state: AgentState, step: number): Promise<StepOutput | undefined> {
    const id = idOf(state);
    const attempt = this.nextAttempt++;
    let result: StepResult | undefined;
    const hears = this.listen(ANSWER_MS, (envelope) => {
      if (!isOf(envelope, id) || envelope.attempt !== attempt) return false;
      if (envelope.kind === STEP_RESULT) result = envelope.body;
      return true;
    });
    const body: AskStep = { host: state.host, step };
    this.send(id, attempt, STEP, body);
    await hears;
    const bytes = result === undefined ? undefined : this.live.contents.get(result.answer);
    return bytes === undefined ? undefined : { bytes, used: result!.used };
  }

  /** Sends any message, and resolves to the first reply, or to null on timeout. */
  async ask<K extends Kind>(id: AgentId, kind: K, body: BodyFor<K>, ms: number): Promise<Reply | null> {
    if (this.waiting.size >= MAX_WAITING)
      return { kind: REFUSED, body: overloaded('this gateway has too many pending requests; retry later') };
    let answered: Reply | null = null;
    const hears = this.listen(ms, (envelope) => {
      if (!isOf(envelope, id)) return false;
      answered = payloadOf(envelope.kind, envelope.body);
      return true;
    });
    this.send(id, 0, kind, body);
    await hears;
    return answered;
  }

  private async request<K extends Kind>(
    id: AgentId,
    attempt: number,
    kind: K,
    body: BodyFor<K>,
    ms: number,
  ): Promise<AgentOutcome> {
    if (this.waiting.size >= MAX_WAITING)
      return { refused: overloaded('this gateway has too many pending requests; retry later') };
    let outcome: AgentOutcome = null;
    const hears = this.listen(ms, (envelope) => {
      if (!isOf(envelope, id) || envelope.attempt !== attempt) return false;
      if (envelope.kind === AGENT_STATE) outcome = { state: envelope.body };
      else if (envelope.kind === REFUSED) outcome = { refused: envelope.body };
      return outcome !== null;
    });
    this.send(id, attempt, kind, body);
    await hears;
    return outcome;
  }

  /** Resolves when `hear` returns true or the timeout expires. */
  private listen(ms: number, hear: Listener): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.waiting.delete(hear);
        resolve();
      };
      const timer = setTimeout(end, ms);
      this.waiting.set(hear, end);
    });
  }

  private send<K extends Kind>(
    { owner, boot, n }: AgentId,
    attempt: number,
    kind: K,
    body: BodyFor<K>,
  ): void {
    const { driver } = this.live;
    const header = { from: owner, origin: owner, to: driver.node.self, originBoot: boot, n, attempt };
    driver.deliverOwn(createEnvelope(header, kind, body));
  }

  private countResult({ origin, originBoot, n }: Envelope, { step, answer }: StepResult): void {
    const key = `${origin}-${originBoot}-${n}`;
    let steps = this.received.get(key);
    if (steps === undefined) this.received.set(key, (steps = new Map()));
    if (this.received.size > MAX_REMEMBERED) this.received.delete(this.received.keys().next().value!);
    const before = steps.get(step);
    steps.set(step, answer.hash);
    const came = before === undefined ? 'first' : before === answer.hash ? 'again' : 'other';
    this.results.set(came, this.results.get(came)! + 1);
  }
}

export function idOf({ owner, ownerBoot, n }: AgentState): AgentId {
  return { owner, boot: ownerBoot, n };
}

function isOf({ origin, originBoot, n }: Envelope, id: AgentId): boolean {
  return origin === id.owner && originBoot === id.boot && n === id.n;
}

export function overloaded(detail: string): Refused {
  return { code: OVERLOADED, retryAfterUs: 1_000_000, detail, rejected: [] };
}
