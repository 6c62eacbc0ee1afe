import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';
import { Treasurer } from './treasurer.ts';

export class Treasurers implements Actor {
  readonly list: readonly Treasurer[];
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.list = world.scenario.clusters.flatMap(({ economy }, cluster) =>
      economy === undefined ? [] : [new Treasurer(world, cluster, economy)],
    );
  }

  start(): void {
    for (const treasurer of this.list) if (this.world.owns(treasurer)) treasurer.start();
  }

  /** Deducts an amount from a cluster's levy funds. Returns false if they are insufficient. */
  payByLevy(cluster: number, micros: number): boolean {
    const outlays = this.list.find((one) => one.cluster === cluster)?.outlays;
    if (outlays === undefined || outlays.levyMicros < micros) return false;
    outlays.levyMicros -= micros;
    return true;
  }

  /** Returns the hash of a tariff, given its name in the scenario. */
  nameOfTariff(cluster: number, name: string): string {
    return this.list.find((one) => one.cluster === cluster)!.nameOfTariff(name);
  }

  plan(treasurer: Treasurer, atUs: number, task: number): void {
    const slot = task * this.list.length + this.list.indexOf(treasurer);
    this.world.schedulePlan(this, atUs, treasurer.speaker, slot);
  }

  act(slot: number): void {
    this.list[slot % this.list.length].act(Math.floor(slot / this.list.length));
  }

  hear(key: string, envelope: Envelope): void {
    for (const treasurer of this.list) treasurer.hear(key, envelope);
  }
}
