import type { Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, INFER, INFERRED, type Answer } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { InternalCheck } from '../support/invariant.ts';

/** A node's job durations during one boot. */
interface Served {
  readonly life: number;
  /** Start times, by job number. */
  readonly begunUs: Map<number, number>;
  leastUs: number;
  mostUs: number;
}

/** Checks the service time that a node reports, which other nodes use for routing (R3-4). */
export class ServiceTimeEstimateCheck extends InternalCheck {
  readonly name = 'services-timed';
  readonly promise = 'a node’s reported service time lies between its shortest and longest actual job';
  readonly watches = { sent: [INFER, ANSWER], handled: [INFERRED] } as const;
  private readonly served: (Served | undefined)[] = [];

  override onSent(world: World, { kind, from, n, body }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null) return;
    if (kind === INFER) this.servedBy(machine).begunUs.set(n, world.stepper.clockOf(machine).monoUs);
    else if ((body as Answer).servedBy === from) this.check(world, machine);
  }

  override onHandled(world: World, { to, n }: Envelope): void {
    const machine = world.machines[to];
    const served = this.servedBy(machine);
    const begunUs = served.begunUs.get(n);
    if (begunUs === undefined) return;
    served.begunUs.delete(n);
    const tookUs = world.stepper.clockOf(machine).monoUs - begunUs;
    served.leastUs = Math.min(served.leastUs, tookUs);
    served.mostUs = Math.max(served.mostUs, tookUs);
  }

  private servedBy({ index, lives: life }: Machine): Served {
    let served = this.served[index];
    if (served?.life !== life)
      this.served[index] = served = { life, begunUs: new Map(), leastUs: Infinity, mostUs: 0 };
    return served;
  }

  private check(world: World, machine: Machine): void {
    const { leastUs, mostUs } = this.servedBy(machine);
    const serviceUs = machine.node.compute?.serviceUs ?? 0;
    if (mostUs === 0 || serviceUs === 0) return;
    this.checked++;
    if (serviceUs < leastUs || serviceUs > mostUs)
      this.violate(
        world,
        `${machine.spec.name} reports a service time of ${serviceUs} µs, but its jobs took ${leastUs} to ${mostUs} µs`,
      );
  }
}
