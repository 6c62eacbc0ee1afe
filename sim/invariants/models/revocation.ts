import type { Envelope } from '../../../core/kernel/envelope.ts';
import { BEAT, INFER, MODEL_NEWS, type Beat, type Infer } from '../../../core/schema/kinds.ts';
import type { ModelNews } from '../../../core/schema/model-bodies.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import { READY } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';
import { Lives } from '../support/per-boot.ts';

/**
 * R7.2-2: whoever has been told that a version is withdrawn does not run it after its bound, by its own calendar. Who has not
 * been told cannot know: that all are told is a goal, not a promise in any weather.
 */
export class RevokedNotServed extends Invariant {
  readonly name = 'revoked-not-served';
  readonly tier = 'guarantee';
  override readonly subject = 'releases';
  readonly promise =
    'a version that is withdrawn is neither run nor offered after its bound by whoever has been told';
  readonly watches = { handled: [MODEL_NEWS], sent: [BEAT, INFER] };
  /** By version: the earliest bound that a node was told, by wall clocks. */
  private readonly told = new Lives(() => new Map<string, number>());

  override onHandled(world: World, { from, to, body }: Envelope): void {
    const machine = world.machines[to];
    // An adversary's withdrawals may be forged.
    if ((world.machines[from]?.adversary ?? null) !== null) return;
    if (machine?.node.phase !== READY) return;
    const bounds = this.told.of(machine);
    for (const { id, untilWallUs } of (body as ModelNews).withdrawals)
      bounds.set(id, Math.min(untilWallUs, bounds.get(id) ?? Infinity));
  }

  override onSent(world: World, { kind, from, body }: Envelope): void {
    if (kind === BEAT) {
      this.judgeOffer(world, from, body as Beat);
      return;
    }
    const { version, model } = body as Infer;
    for (const id of world.rollouts.withdrawn.keys()) {
      const untilUs = this.boundOf(world, from, id);
      if (world.library!.find(id)!.model === model && untilUs < Infinity)
        this.judge(world, from, model, version === id ? untilUs : Infinity);
    }
  }

  /** Whoever says that it has a model would run it for the next who asks. */
  private judgeOffer(world: World, node: number, { load }: Beat): void {
    if (world.rollouts.withdrawn.size === 0) return;
    const { spec, clock, adversary, node: state } = world.machines[node];
    if (state.models === null || adversary !== null) return;
    const isOver = (id: string): boolean => world.nowUs + clock.wallOffsetUs >= this.boundOf(world, node, id);
    for (const [model, { id, previous }] of state.models.currents) {
      if (!load.installedModels.includes(model) || spec.installedModels.includes(model)) continue;
      this.checked++;
      if (isOver(id) && (previous === '' || isOver(previous)))
        this.violate(world, `${spec.name} offers ${model}, and has only what is withdrawn, as it was told`);
    }
  }

  /** A run by somebody who has been told of a version of that model: withdrawn from some time on, or another. */
  private judge(world: World, node: number, model: string, untilUs: number): void {
    this.checked++;
    const { spec, clock } = world.machines[node];
    if (world.nowUs + clock.wallOffsetUs >= untilUs)
      this.violate(world, `${spec.name} runs a version of ${model} that is withdrawn, and has been told`);
  }

  /** As the node was told, or its disk has it, by the world's time. */
  private boundOf({ machines }: World, node: number, id: string): number {
    const { platter } = machines[node];
    const key = `model/withdrawal/${id}`;
    const kept = platter.isRotten(key) ? null : platter.records.get(key)?.model?.withdrawal;
    const toldWallUs = this.told.of(machines[node]).get(id) ?? Infinity;
    return Math.min(toldWallUs, kept?.untilWallUs ?? Infinity) - WALL_EPOCH_US;
  }
}
