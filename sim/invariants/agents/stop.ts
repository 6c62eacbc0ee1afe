import { AGENT_STATE, AGENT_STOP, INFER, STORE, type Store } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadAdversary } from '../fault-model/history.ts';
import { withinModel } from '../fault-model/limits.ts';
import { isSettled, isInService } from '../fault-model/settled.ts';
import { Guarantee, labelOf, type Handled, type Sent } from '../support/invariant.ts';
import { BEGUN } from '../support/constants.ts';
import { keyOf, recordOn } from './plan-execution.ts';

/** A request to stop an agent at one host. It binds the host for one boot, or forever once the host reports the agent's end. */
interface Stop {
  startCount: number;
  isReported: boolean;
  /** The boot and the event in which the host began to write the agent's final state. */
  endedStartCount: number;
  endedIn: number;
}

/** A stop takes effect before the next step (R4-6). */
export class AgentStopCheck extends Guarantee {
  readonly name = 'agents-stopped';
  readonly holds = withinModel('agents');
  override readonly subject = 'agents';
  readonly promise =
    'a host never answers a stop request with a running agent, and no step starts after it has accepted the request or reported the agent’s end';
  readonly watches = { handled: [AGENT_STOP], sent: [AGENT_STATE, INFER, STORE] };
  /** Keyed by agent and node. */
  private readonly stops = new Map<number, Stop>();
  /** The last event in which a host received a stop request. */
  private askedIn = -1;

  override onHandled(world: World, envelope: Handled<AgentStopCheck>): void {
    const agent = world.owners.agentOf(envelope);
    const machine = world.machines[envelope.to];
    // Ignore the hop from the owner to the gateway, which runs no agents.
    if (agent === null || machine === undefined || envelope.from >= world.machines.length) return;
    this.askedIn = world.events;
    // A host rejects a stop from a node that it does not know as a member. Otherwise its next checkpoint shows acceptance.
    const isAccepted =
      recordOn(machine, keyOf(world, agent)) !== null &&
      isSettled(world, machine.cluster, world.nowUs) &&
      [machine, world.machines[envelope.from]].every(
        (one) => isInService(world, one) && one.cluster === machine.cluster,
      ) &&
      !hadAdversary(world, () => true);
    if (isAccepted)
      this.stopOf(agent.index * world.machines.length + envelope.to).startCount = machine.startCount;
  }

  override onSent(world: World, envelope: Sent<AgentStopCheck>): void {
    const { from, kind, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null) return;
    if (kind === STORE) {
      this.noteEnds(world, machine, body);
      return;
    }
    if (kind === AGENT_STATE) {
      const agent = world.owners.agentOf(envelope);
      const { host, state } = body;
      if (agent === null || host !== from) return;
      if (state === BEGUN && this.askedIn === world.events)
        this.violate(
          world,
          `${labelOf(agent.asked)}: ${machine.spec.name} answers a stop request with a running agent`,
        );
      if (state === BEGUN) return;
      const stop = this.stopOf(agent.index * world.machines.length + from);
      stop.startCount = machine.startCount;
      stop.isReported = true;
      return;
    }
    for (const asked of this.lineage.requestsOf(body.prompt.hash)) {
      if (!('agent' in asked)) continue;
      const stop = this.stops.get(asked.agent * world.machines.length + from);
      if (stop === undefined) continue;
      this.checked++;
      // A crash may lose a stop that was accepted but neither stored nor confirmed.
      const isStopped = stop.startCount === machine.startCount;
      const hasEnded = stop.endedStartCount === machine.startCount && stop.endedIn < world.events;
      if (stop.isReported || isStopped || hasEnded)
        this.violate(world, `${labelOf(asked)}: ${machine.spec.name} runs a step after the agent has ended`);
    }
  }

  private noteEnds(world: World, machine: Machine, { writes }: Store): void {
    for (const { record } of writes) {
      const agent = record?.agent ?? null;
      if (agent === null || agent.state === BEGUN) continue;
      const { owner: origin, ownerBoot: originBoot, n } = agent;
      const owned = world.owners.agentOf({ origin, originBoot, n });
      if (owned === null) continue;
      const stop = this.stopOf(owned.index * world.machines.length + machine.index);
      stop.endedStartCount = machine.startCount;
      stop.endedIn = world.events;
      this.checked++;
    }
  }

  private stopOf(key: number): Stop {
    let stop = this.stops.get(key);
    if (stop === undefined)
      this.stops.set(key, (stop = { startCount: -1, isReported: false, endedStartCount: -1, endedIn: 0 }));
    return stop;
  }
}
