import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { healthyForUs, ownPeerOf, worldPeerOf } from '../../support/node-conditions.ts';
import { Guarantee } from '../../support/invariant.ts';
import { KnownAccounts, usesAt } from '../support/accounts.ts';

/** Time for a usage record to reach the gateways that store it. */
const TOLD_US = 15_000_000;

/** The completed steps of one owner's agents. */
interface Done {
  readonly owner: Peer;
  readonly cluster: number;
  readonly steps: Set<string>;
  /** The time at which each billable step was observed. A step is billable if its host knew the owner's account. */
  readonly owedUs: number[];
}

/** Checks usage records against the steps that hosts have completed (R2-7). */
export class AgentMeteringCheck extends Guarantee {
  readonly name = 'steps-counted';
  override readonly subject = 'agents';
  readonly promise =
    'each agent step of a subscriber is metered exactly once, however often its host restarts';
  readonly watches = { ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  private readonly done = new Map<string, Done>();

  override onTick(world: World): void {
    const { treasurers, machines, owners } = world;
    if (treasurers.list.length === 0 || owners.agents.length === 0) return;
    for (const machine of machines) this.note(world, machine);
    for (const { cluster } of treasurers.list) {
      const members = machines.filter((one) => one.cluster === cluster);
      if (members.some((one) => one.diskLostUs >= 0 || healthyForUs(world, one) < TOLD_US)) continue;
      for (const done of this.done.values()) if (done.cluster === cluster) this.check(world, members, done);
    }
  }

  private note(world: World, machine: Machine): void {
    const { node, cluster } = machine;
    for (const { origin, originBoot, n, released } of node.agents?.agents.entries() ?? []) {
      const owner = worldPeerOf(world, machine, origin);
      const key = `${cluster} ${owner}`;
      const done = this.done.get(key) ?? {
        owner,
        cluster,
        steps: new Set(),
        owedUs: [],
      };
      this.done.set(key, done);
      for (let step = 0; step < released; step++) {
        const name = `${originBoot} ${n} ${step}`;
        if (done.steps.has(name)) continue;
        done.steps.add(name);
        if (this.accounts.termsOf(world, machine, owner) !== null) done.owedUs.push(world.nowUs);
      }
    }
  }

  private check(world: World, members: readonly Machine[], { owner, steps, owedUs }: Done): void {
    const ids = new Set(
      members.flatMap((machine) => {
        const uses = [...usesAt(machine.node, ownPeerOf(world, machine, owner)).values()];
        return uses.flatMap(({ id, mibHours }) => (mibHours === null ? [id] : []));
      }),
    );
    this.checked++;
    const due = owedUs.filter((seenUs) => world.nowUs >= seenUs + TOLD_US).length;
    if (ids.size > steps.size || ids.size < due)
      this.violate(
        world,
        `${world.identities.names[owner]} is charged for ${ids.size} steps, but their agents have run ${steps.size}`,
      );
  }
}
