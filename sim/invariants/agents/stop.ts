import type { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT_STATE, AGENT_STOP, INFER, STORE, type Infer, type Store } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ownPeerOf, READY } from '../support/node-conditions.ts';
import { Invariant, labelOf, hasLied } from '../invariant.ts';

/** The state of an agent that is at work. A number of the wire. */
const BEGUN = 0;

/** A host that has been told to stop an agent, in the life in which it was told; once it has said so, for good. */
interface Stop {
  life: number;
  /** What the host had refused in that life until then: who has just started turns away a gateway that it does not know yet. */
  refused: number;
  isSaid: boolean;
  /** The life in which the host has asked its disk to keep that the agent has ended, and in which event. */
  endedLife: number;
  endedIn: number;
}

/** R4-6: a stop acts before the next step. */
export class AgentsStopped extends Invariant {
  readonly name = 'agents-stopped';
  override readonly subject = 'agents';
  readonly promise =
    'no step of an agent begins, or waits to, at a host that has taken in a stop or has said that the agent has ended';
  readonly watches = { handled: [AGENT_STOP], sent: [AGENT_STATE, INFER, STORE] };
  /** By agent and node. */
  private readonly stops = new Map<number, Stop>();

  override onHandled(world: World, envelope: Envelope): void {
    const agent = world.owners.agentOf(envelope);
    const machine = world.machines[envelope.to];
    // On its way to the host it passes a gateway, which has no agents.
    if (agent === null || machine === undefined || envelope.from >= world.machines.length) return;
    // Who has just started refuses it.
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
      this.judgeEnds(world, machine, body as Store);
      return;
    }
    if (kind === AGENT_STATE) {
      const agent = world.owners.agentOf(envelope);
      const { host, state } = body as { readonly host: number; readonly state: number };
      if (agent === null || host !== from || state === BEGUN) return;
      const stop = this.stopOf(agent.index * world.machines.length + from);
      stop.life = machine.lives;
      stop.refused = refusedBy(machine);
      // A disk that lies about what it has synced may have forgotten it after a crash.
      stop.isSaid = !hasLied(world, machine.spec.name);
      return;
    }
    for (const asked of this.lineage.requestsOf((body as Infer).prompt.hash)) {
      if (!('agent' in asked)) continue;
      const stop = this.stops.get(asked.agent * world.machines.length + from);
      this.checked++;
      // What was taken in and not yet on disk is forgotten with a crash, and nobody was told that it had been done.
      if (stop === undefined) continue;
      const isStopped = stop.life === machine.lives && stop.refused === refusedBy(machine);
      const hasEnded = stop.endedLife === machine.lives && stop.endedIn < world.events;
      if (stop.isSaid || isStopped || hasEnded)
        this.violate(world, `${labelOf(asked)}: ${machine.spec.name} runs a step of it after its end`);
    }
  }

  /** What waits for its turn when its agent ends would begin all the same. */
  private judgeEnds(world: World, machine: Machine, { writes }: Store): void {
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
          `${labelOf(owned.asked)}: a step of it waits at ${machine.spec.name} after its end`,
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
