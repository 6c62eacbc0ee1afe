import type { Outbox } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type * as requests from '../requests/node.ts';
import type { AgentHost } from './agent-state.ts';

export interface Node extends requests.Node {
  agents: AgentHost | null;
  readonly hooks: AgentHooks;
}

export interface AgentHooks extends requests.RequestHooks {
  /** Called when a step's result is on disk, and again after each restart of the host. */
  onStepDone(node: Node, now: Now, out: Outbox, step: StepDone): void;
}

export interface StepDone {
  readonly owner: Peer;
  readonly ownerBoot: number;
  readonly n: number;
  readonly step: number;
  readonly contextTokens: number;
  readonly generatedTokens: number;
  /** The agent's start deadline. */
  readonly beginByWallUs: number;
}
