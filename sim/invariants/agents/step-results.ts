import { AGENT, STEP_RESULT } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { withinModel } from '../fault-model/limits.ts';
import { Guarantee, labelOf, type Sent, type Handled } from '../support/invariant.ts';

interface Released {
  readonly hash: string;
  readonly host: number;
}

/** A step takes effect once despite crashes: every delivery of its result is identical (R4-6, R5.3-2). */
export class AgentStepResultsCheck extends Guarantee {
  readonly name = 'agent-steps-once';
  readonly holds = withinModel('agents');
  override readonly subject = 'agents';
  readonly promise =
    'an owner receives one result per agent step, from one host, computed from the agent’s input';
  readonly watches = { handled: [STEP_RESULT], sent: [AGENT] };
  /** Keyed by agent and step. */
  private readonly released = new Map<string, Released>();

  /** The boot in which a gateway first asked a host to start an agent, keyed by agent and gateway. */
  private readonly startCounts = new Map<string, number>();
  /** Agents that a gateway placed again after a crash, having forgotten which host it had asked. */
  private readonly forgotten = new Set<number>();

  override onSent(world: World, envelope: Sent<AgentStepResultsCheck>): void {
    const agent = world.owners.agentOf(envelope);
    const gateway = world.machines[envelope.from];
    if (agent === null || gateway === undefined) return;
    const key = `${agent.index} ${gateway.index}`;
    if (!this.startCounts.has(key)) this.startCounts.set(key, gateway.startCount);
    else if (this.startCounts.get(key) !== gateway.startCount) this.forgotten.add(agent.index);
  }

  override onHandled(world: World, envelope: Handled<AgentStepResultsCheck>): void {
    const agent = world.owners.agentOf(envelope);
    if (agent === null || envelope.to < world.machines.length) return;
    const { host, step, answer } = envelope.body;

    const isByAdversary = [host, envelope.from].some(
      (node) => (world.machines[node]?.adversary ?? null) !== null,
    );
    if (isByAdversary) return;
    this.checked++;
    const { asked, plan, index } = agent;
    const key = `${index} ${step} ${this.forgotten.has(index) ? host : ''}`;
    const first = this.released.get(key);
    if (first === undefined) this.released.set(key, { hash: answer.hash, host });
    else if (first.hash !== answer.hash || first.host !== host)
      this.violate(
        world,
        `${labelOf(asked)}: step ${step} has two results, ${first.hash} and ${answer.hash}`,
      );
    const task = plan.plan.steps[0].prompt!;
    if (!this.lineage.derivesFrom(answer.hash, task.hash))
      this.violate(
        world,
        `${labelOf(asked)}: the result of step ${step} was not computed from the agent’s task`,
      );
  }
}
