import type { Peer } from '../kernel/peers.ts';
import type * as requests from '../requests/node.ts';
import type { AgentHost } from './agent-state.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends requests.Node {
  agents: AgentHost | null;
  readonly hooks: AgentHooks;
}

export type Step = StepContext<Node>;

export interface AgentHooks extends requests.RequestHooks {
  /** Called when a step's result is on disk, and again after each restart of the host. */
  onStepDone(step: Step, done: StepDone): void;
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
