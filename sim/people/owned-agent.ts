import type { Peer } from '../../core/kernel/peers.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import type { AgentState, Plan } from '../../core/schema/agent-plan.ts';
import type { ConsentFlow } from './consent-flow.ts';
import type { AgentTask } from '../checks/lineage.ts';

/** One agent, as its owner sees it. */
export interface OwnedAgent {
  /** Its place in `agents`: the order of asking. */
  readonly index: number;
  readonly owner: Peer;
  /** Numbers the agents of its owner from 1: with the owner, its id. */
  readonly n: number;
  readonly group: number;
  /** With what the owners of the pods that it touches have said, once it has begun. */
  plan: Plan;
  /** Whether its owner has consented to just this plan. */
  readonly isConsented: boolean;
  /** In which they are asked; it begins when all have consented. */
  readonly consentFlows: readonly ConsentFlow[];
  isAsking: boolean;
  /** What is to be known of it to judge what is done with its prompts. */
  readonly asked: AgentTask;
  readonly askedUs: number;
  /** What the owner is going to do: nothing, stop it, or withdraw the consent, so long after it has begun. */
  interruption: 'none' | 'stop' | 'revoke';
  interruptsAfterUs: number;
  /** When the owner has first asked for its stop; Infinity: never. */
  stopAskedUs: number;
  gateway: number;
  attempt: number;
  lastHeardUs: number;
  begunUs: number;
  host: Peer;
  /** As last heard; null before it has begun. */
  state: AgentState | null;
  /** What its steps have made, as they came: by step. */
  readonly results: (Ref | undefined)[];
  endedUs: number;
  /** Of one that never began, or of which nobody knows: why. −1 while it is open or begun. */
  code: number;
}
