import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  INFER,
  INFERRED,
  LOAD_MODEL,
  MODEL_LOADED,
  MODEL_UNLOADED,
  UNLOAD_MODEL,
  type Infer,
} from '../../../core/schema/kinds.ts';
import type { ModelLoaded } from '../../../core/schema/model-bodies.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { easeUs } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';
import { LOADED, memoryFor } from './expected-versions.ts';

/** By then a node has seen that nothing runs a version any more. */
const SWEPT_US = 3_000_000;

/** R7.2-3, counted by what the accelerator was told: a loss of power empties it. */
export class MemoryReserved extends Invariant {
  readonly name = 'memory-reserved';
  readonly tier = 'internal';
  override readonly subject = 'releases';
  readonly promise =
    'what is loaded, and being loaded, never needs more memory than the accelerator has besides its reserve, nothing is unloaded that is at work, and nothing stays that nobody runs';
  readonly watches = {
    sent: [LOAD_MODEL, UNLOAD_MODEL, INFER],
    handled: [MODEL_LOADED, MODEL_UNLOADED, INFERRED],
    ticks: true,
  } as const;
  /** Versions that are at work, by node, life and number of the job. */
  private readonly working = new Map<string, string>();
  /** By node, life and version: since when it is loaded, and nothing runs it. */
  private readonly idle = new Map<string, number>();
  private readonly loaded = new Map<number, { life: number; readonly bytes: Map<string, number> }>();

  override onSent(world: World, { kind, from, n, body }: Envelope): void {
    const machine = world.machines[from];
    const job = `${from} ${machine.lives} `;
    if (kind === INFER) {
      const { version } = body as Infer;
      if (version !== '') this.working.set(`${job}${n}`, version);
      return;
    }
    const { id } = body as { id: string };
    if (kind === UNLOAD_MODEL) {
      const isAtWork = [...this.working].some(([key, version]) => version === id && key.startsWith(job));
      // What whoever runs the node has removed goes at once.
      const isRemoved =
        machine.node.models?.currents.get(world.library?.find(id)?.model ?? '')?.isWanted === false;
      if (isAtWork && !isRemoved) this.violate(world, `${machine.spec.name} unloads a model that is at work`);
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
        `${machine.spec.name} has ${has} bytes of memory for models that move, and loads some that need ${bytes}`,
      );
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      const { index, node, spec, lives } = machine;
      if (node.models === null || easeUs(world, machine) < SWEPT_US) continue;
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
          this.violate(world, `${spec.name} keeps a version loaded that nothing runs any more`);
      }
    }
  }

  override onHandled(world: World, { kind, from, to, n, body }: Envelope): void {
    // Devices are below zero: of others nobody would believe it.
    if (from >= 0) return;
    if (kind === INFERRED) this.working.delete(`${to} ${world.machines[to].lives} ${n}`);
    else if (kind === MODEL_UNLOADED || (body as ModelLoaded).error !== '')
      this.loadedOn(world.machines[to]).delete((body as { id: string }).id);
  }

  private loadedOn({ index, lives }: Machine): Map<string, number> {
    let found = this.loaded.get(index);
    if (found?.life !== lives) this.loaded.set(index, (found = { life: lives, bytes: new Map() }));
    return found.bytes;
  }
}
