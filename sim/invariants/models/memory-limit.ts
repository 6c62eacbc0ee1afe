import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { ModelLoaded } from '../../../core/schema/model-bodies.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { healthyForUs } from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';
import { LOADED, memoryFor } from './expected-versions.ts';

/** Time for a node to notice that a version is unused. */
const SWEPT_US = 3_000_000;

/** Tracks memory from the commands sent to the accelerator (R7.2-3). A restart empties it. */
export class MemoryLimitCheck extends InternalCheck {
  readonly name = 'memory-reserved';
  override readonly subject = 'releases';
  readonly promise =
    'loaded and loading models fit in accelerator memory minus the reserve, a model in use is never unloaded, and unused models are unloaded';
  readonly watches = {
    sent: [kinds.LOAD_MODEL, kinds.UNLOAD_MODEL, kinds.INFER],
    handled: [kinds.MODEL_LOADED, kinds.MODEL_UNLOADED, kinds.INFERRED],
    ticks: true,
  } as const;
  /** Versions in use, keyed by node, boot and job number. */
  private readonly working = new Map<string, string>();
  /** Since when a loaded version has been unused, keyed by node, boot and version. */
  private readonly idle = new Map<string, number>();
  private readonly loaded = new Map<number, { life: number; readonly bytes: Map<string, number> }>();

  override onSent(world: World, { kind, from, n, body }: Envelope): void {
    const machine = world.machines[from];
    const job = `${from} ${machine.lives} `;
    if (kind === kinds.INFER) {
      const { version } = body as kinds.Infer;
      if (version !== '') this.working.set(`${job}${n}`, version);
      return;
    }
    const { id } = body as { id: string };
    if (kind === kinds.UNLOAD_MODEL) {
      const isAtWork = [...this.working].some(([key, version]) => version === id && key.startsWith(job));
      // A model that the operator removes is unloaded immediately.
      const isRemoved =
        machine.node.models?.currents.get(world.library?.find(id)?.model ?? '')?.isWanted === false;
      if (isAtWork && !isRemoved) this.violate(world, `${machine.spec.name} unloads a model that is in use`);
      return;
    }
    const model = world.library?.find(id)?.model;
    const known = world.scenario.models.find(({ name }) => name === model);
    const loaded = this.loadedOn(machine);
    loaded.set(id, known?.requiredMemoryBytes ?? 0);
    this.checked++;
    let bytes = 0;
    for (const each of loaded.values()) bytes += each;
    const has = memoryFor(world, machine);
    if (bytes > has)
      this.violate(
        world,
        `${machine.spec.name} has ${has} bytes of memory for distributed models but loads ${bytes}`,
      );
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      const { index, node, spec, lives } = machine;
      if (node.models === null || healthyForUs(world, machine) < SWEPT_US) continue;
      const running = new Set(
        [...node.models.currents.values()].flatMap(({ id, previous }) => [id, previous]),
      );
      for (const { version } of node.compute?.jobs ?? []) running.add(version);
      for (const { id, state } of node.models.loads) {
        const key = `${index} ${lives} ${id}`;
        const isIdle = state === LOADED && !running.has(id);
        const sinceUs = isIdle ? Math.min(this.idle.get(key) ?? Infinity, world.nowUs) : Infinity;
        this.idle.set(key, sinceUs);
        if (world.nowUs > sinceUs + SWEPT_US)
          this.violate(world, `${spec.name} keeps an unused version loaded`);
      }
    }
  }

  override onHandled(world: World, { kind, from, to, n, body }: Envelope): void {
    // Only replies from devices (negative peer numbers) count.
    if (from >= 0) return;
    if (kind === kinds.INFERRED) this.working.delete(`${to} ${world.machines[to].lives} ${n}`);
    else if (kind === kinds.MODEL_UNLOADED || (body as ModelLoaded).error !== '')
      this.loadedOn(world.machines[to]).delete((body as { id: string }).id);
  }

  private loadedOn({ index, lives }: Machine): Map<string, number> {
    let found = this.loaded.get(index);
    if (found?.life !== lives) this.loaded.set(index, (found = { life: lives, bytes: new Map() }));
    return found.bytes;
  }
}
