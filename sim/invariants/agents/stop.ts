import type { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT_STATE, AGENT_STOP, INFER, STORE, type Infer, type Store } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ownPeerOf, READY } from '../support/node-conditions.ts';
import { WhiteBoxGuarantee, labelOf, losesSyncedWrites } from '../support/invariant.ts';
import { BEGUN } from '../support/constants.ts';

/** A request to stop an agent at one host. It binds the host for one boot, or forever once the host reports the agent's end. */
interface Stop {
  life: number;
  /** The host's rejection count when the request arrived. A newly started host may reject a stop from an unknown gateway. */
  refused: number;
  isSaid: boolean;
  /** The boot and the event in which the host began to write the agent's final state. */
  endedLife: number;
  endedIn: number;
}

/** A stop takes effect before the next step (R4-6). */
export class AgentStopCheck extends WhiteBoxGuarantee {
  readonly name = 'agents-stopped';
  override readonly subject = 'agents';
  readonly promise =
    'no step of an agent starts or stays queued after its host has accepted a stop request or reported the agent’s end';
  readonly watches = { handled: [AGENT_STOP], sent: [AGENT_STATE, INFER, STORE] };
  /** Keyed by agent and node. */
  private readonly stops = new Map<number, Stop>();

  override onHandled(world: World, envelope: Envelope): void {
    const agent = world.owners.agentOf(envelope);
    const machine = world.machines[envelope.to];
    // Ignore the hop from the owner to the gateway, which runs no agents.
    if (agent === null || machine === undefined || envelope.from >= world.machines.length) return;
    // A node that is still starting rejects the stop.
    if (machine.node.phase !== READY) return;
    const stop = this.stopOf(agent.index * world.machines.length + envelope.to);
    stop.life = machine.lives;
    stop.refused = refusedBy(machine);
  }

  override onSent(world: World, envelope: Envelope): void {
    const { from, kind, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null) return;
    if (kind === STORE) {
      this.checkEnds(world, machine, body as Store);
      return;
    }
    if (kind === AGENT_STATE) {
      const agent = world.owners.agentOf(envelope);
      const { host, state } = body as { readonly host: number; readonly state: number };
      if (agent === null || host !== from || state === BEGUN) return;
      const stop = this.stopOf(agent.index * world.machines.length + from);
      stop.life = machine.lives;
      stop.refused = refusedBy(machine);
      // After a crash, a disk that loses synced writes may forget that the agent ended.
      stop.isSaid = !losesSyncedWrites(world, machine.spec.name);
      return;
    }
    for (const asked of this.lineage.requestsOf((body as Infer).prompt.hash)) {
      if (!('agent' in asked)) continue;
      const stop = this.stops.get(asked.agent * world.machines.length + from);
      if (stop === undefined) continue;
      this.checked++;
      // A crash may lose a stop that was accepted but neither stored nor confirmed.
      const isStopped = stop.life === machine.lives && stop.refused === refusedBy(machine);
      const hasEnded = stop.endedLife === machine.lives && stop.endedIn < world.events;
      if (stop.isSaid || isStopped || hasEnded)
        this.violate(world, `${labelOf(asked)}: ${machine.spec.name} runs a step after the agent has ended`);
    }
  }

  /** Checks that a finished agent has no queued step, which would otherwise still start. */
  private checkEnds(world: World, machine: Machine, { writes }: Store): void {
    for (const { record } of writes) {
      const agent = record?.agent ?? null;
      if (agent === null || agent.state === BEGUN) continue;
      const { owner: origin, ownerBoot: originBoot, n } = agent;
      const owned = world.owners.agentOf({ origin, originBoot, n });
      if (owned === null) continue;
      const stop = this.stopOf(owned.index * world.machines.length + machine.index);
      stop.endedLife = machine.lives;
      stop.endedIn = world.events;
      this.checked++;
      const own = ownPeerOf(world, machine, origin);
      const isWaiting = machine.node.compute?.jobs.some(
        (job) => !job.isStarted && job.n === n && job.origin === own && job.originBoot === originBoot,
      );
      if (isWaiting === true)
        this.violate(
          world,
          `${labelOf(owned.asked)}: a step is still queued at ${machine.spec.name} after the agent has ended`,
        );
    }
  }

  private stopOf(key: number): Stop {
    let stop = this.stops.get(key);
    if (stop === undefined)
      this.stops.set(key, (stop = { life: -1, refused: 0, isSaid: false, endedLife: -1, endedIn: 0 }));
    return stop;
  }
}

function refusedBy({ node }: Machine): number {
  return node.refusals.reduce((sum, count) => sum + count, 0);
}
