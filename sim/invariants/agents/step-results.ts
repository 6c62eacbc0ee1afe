import type { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT, STEP_RESULT } from '../../../core/schema/kinds.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import type { World } from '../../world/world.ts';
import { Invariant, hasLied, labelOf } from '../invariant.ts';

interface Released {
  readonly hash: string;
  readonly host: number;
}

/** R4-6, R5.3-2: a step has one effect, whatever crashes: its result is released once, the same each time it comes. */
export class AgentStepsOnce extends Invariant {
  readonly name = 'agent-steps-once';
  override readonly subject = 'agents';
  readonly promise =
    'an owner gets one result for a step, of one host, computed from what the agent was given';
  readonly watches = { handled: [STEP_RESULT], sent: [AGENT] };
  /** By agent and step. */
  private readonly released = new Map<string, Released>();

  /** By agent and gateway: in which life that has first asked a host to begin it. */
  private readonly lives = new Map<string, number>();
  /** Agents for which a gateway has searched again after a crash: it does not know whom it had asked. */
  private readonly forgotten = new Set<number>();

  override onSent(world: World, envelope: Envelope): void {
    const [agent, gateway] = [world.owners.agentOf(envelope), world.machines[envelope.from]];
    if (agent === null || gateway === undefined) return;
    const key = `${agent.index} ${gateway.index}`;
    if (!this.lives.has(key)) this.lives.set(key, gateway.lives);
    else if (this.lives.get(key) !== gateway.lives) this.forgotten.add(agent.index);
  }

  override onHandled(world: World, envelope: Envelope): void {
    const agent = world.owners.agentOf(envelope);
    if (agent === null || envelope.to < world.machines.length) return;
    const { host, step, answer } = envelope.body as {
      readonly host: number;
      readonly step: number;
      readonly answer: Ref;
    };
    // A disk that says it has synced what it has not makes its host do a step again.
    if (hasLied(world, world.machines[host]?.spec.name ?? '')) return;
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
      this.violate(world, `${labelOf(asked)}: what step ${step} has made was not made from its task`);
  }
}
