import { BEAT, INFER, MODEL_NEWS, type Beat } from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { READY } from '../support/node-conditions.ts';
import { Guarantee, type Handled, type Sent } from '../support/invariant.ts';
import { PerBoot } from '../support/per-boot.ts';
import { isWholeOn } from './last-copy.ts';

/** Checks that a node that has received a withdrawal obeys its deadline, by the node's own clock (R7.2-2). */
export class ModelRevocationCheck extends Guarantee {
  readonly name = 'revoked-not-served';
  readonly holds = ALWAYS;
  override readonly subject = 'releases';
  readonly promise =
    'a node that has received a version’s withdrawal neither runs nor offers it after the deadline';
  readonly watches = { handled: [MODEL_NEWS], sent: [BEAT, INFER] };
  /** The earliest wall-clock deadline that a node has received for each version. */
  private readonly notified = new PerBoot(() => new Map<string, number>());

  override onHandled(world: World, { from, to, body }: Handled<ModelRevocationCheck>): void {
    const machine = world.machines[to];
    // An adversary's withdrawals may be forged.
    if ((world.machines[from]?.adversary ?? null) !== null) return;
    if (machine?.node.phase !== READY) return;
    const bounds = this.notified.of(machine);
    for (const { id, untilWallUs } of body.withdrawals)
      bounds.set(id, Math.min(untilWallUs, bounds.get(id) ?? Infinity));
  }

  override onSent(world: World, { kind, from, body }: Sent<ModelRevocationCheck>): void {
    if (kind === BEAT) {
      this.checkOffer(world, from, body);
      return;
    }
    const { version, model } = body;
    for (const id of world.rollouts.withdrawn.keys()) {
      const untilUs = this.boundOf(world, from, id);
      if (world.library!.find(id)!.model === model && untilUs < Infinity)
        this.check(world, from, model, version === id ? untilUs : Infinity);
    }
  }

  /** Checks a heartbeat, because a node that offers a model would run it on request. */
  private checkOffer(world: World, node: number, { load }: Beat): void {
    if (world.rollouts.withdrawn.size === 0) return;
    const machine = world.machines[node];
    const { spec, clock, adversary } = machine;
    if (adversary !== null) return;
    const isOver = (id: string): boolean => world.nowUs + clock.wallOffsetUs >= this.boundOf(world, node, id);
    for (const { name: model, moves } of world.scenario.models) {
      if (
        moves === undefined ||
        !load.installedModels.includes(model) ||
        spec.installedModels.includes(model)
      )
        continue;
      this.checked++;
      const versions = moves.versions.map((_, i) => world.library!.versionOf(model, i + 1));
      if (
        versions.some(({ id }) => isOver(id)) &&
        versions.every((one) => isOver(one.id) || !isWholeOn(machine, one))
      )
        this.violate(
          world,
          `${spec.name} offers ${model} although it knows that all its versions are withdrawn`,
        );
    }
  }

  /** Checks a run at a node that knows of a withdrawal. `untilUs` is Infinity if the run uses another version. */
  private check(world: World, node: number, model: string, untilUs: number): void {
    this.checked++;
    const { spec, clock } = world.machines[node];
    if (world.nowUs + clock.wallOffsetUs >= untilUs)
      this.violate(world, `${spec.name} runs a version of ${model} that it knows is withdrawn`);
  }

  /** Returns the deadline that the node has received or stored, in simulated time. */
  private boundOf({ machines }: World, node: number, id: string): number {
    const { disk } = machines[node];
    const key = `model/withdrawal/${id}`;
    const kept = disk.isRotten(key) ? null : disk.records.get(key)?.model?.withdrawal;
    const notifiedWallUs = this.notified.of(machines[node]).get(id) ?? Infinity;
    return Math.min(notifiedWallUs, kept?.untilWallUs ?? Infinity) - WALL_EPOCH_US;
  }
}
