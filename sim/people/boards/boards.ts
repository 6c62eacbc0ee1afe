/**
 * Runs the board of core/board/ on every node, in a scenario with `boards: true`. This is the simulator's counterpart of
 * live/cluster/: replica.ts is one node's copy, calls.ts carries the exchanges, and signers.ts plays the operators.
 */
import { TICK_US } from '../../../core/board/sync-plan.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';
import { Calls } from './calls.ts';
import { foundBoards } from './founding.ts';
import { Replica } from './replica.ts';
import { Signers } from './signers.ts';

export class Boards implements Actor {
  /** By node index. */
  readonly replicas: readonly Replica[];
  readonly calls: Calls;
  readonly signers: Signers;
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.calls = new Calls(world);
    this.signers = new Signers(world);
    const founded = foundBoards(world, this.signers);
    this.replicas = world.machines.map((machine) => new Replica(world, machine, founded[machine.cluster]));
  }

  start(): void {
    const { world } = this;
    for (const { peer, key } of world.machines)
      world.schedulePlan(this, world.nowUs + ((key >>> 0) % TICK_US), peer, peer);
  }

  act(index: number): void {
    this.replicas[index].tick();
    this.world.schedulePlan(this, this.world.nowUs + TICK_US, index, index);
  }
}
