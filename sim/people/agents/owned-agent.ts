import type { Peer } from '../../../core/kernel/peers.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import type { AgentState, Plan } from '../../../core/schema/agent-plan.ts';
import type { Reason } from '../../../core/wording/reason.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';
import type { AgentTask } from '../../checks/lineage.ts';

export interface OwnedAgent {
  /** Index in `agents`, in request order. */
  readonly index: number;
  readonly owner: Peer;
  /** The owner's sequence number. Together with the owner it identifies the agent. */
  readonly n: number;
  readonly group: number;
  /** The plan. Pod owners' permissions are added before it is sent. */
  plan: Plan;
  readonly isConsented: boolean;
  /** Consent flows with the owners of the pods that the agent reads. The agent starts once all have consented. */
  readonly consentFlows: readonly ConsentFlow[];
  isAsking: boolean;
  /** The task, for tracking the provenance of its prompts. */
  readonly asked: AgentTask;
  readonly askedUs: number;
  /** Whether the owner will stop the agent or revoke consent, `interruptsAfterUs` after it starts. */
  interruption: 'none' | 'stop' | 'revoke';
  interruptsAfterUs: number;
  /** When the owner first requested a stop, or Infinity. */
  stopAskedUs: number;
  /** The time of the owner's first request of each kind. */
  readonly interruptedUs: { stop?: number; revoke?: number };
  /** When the owner learned the agent's final state, or 0. */
  haltedUs: number;
  gateway: number;
  attempt: number;
  lastHeardUs: number;
  begunUs: number;
  host: Peer;
  /** The last reported state, or null before the agent starts. */
  state: AgentState | null;
  /** The results received so far, by step. */
  readonly results: (Ref | undefined)[];
  endedUs: number;
  /** The final code, or −1 while the agent is open. */
  code: number;
  /** The explanation of a refused start, or ''. */
  refusal: Reason;
}
