import type { Usage } from '../../../../core/economy/usage/state.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { easeUs, ownPeerOf, worldPeerOf } from '../../support/node-conditions.ts';
import { Invariant } from '../../invariant.ts';
import { KnownAccounts, usesOf } from './accounts.ts';

/** By then a use lies where gateways keep it. */
const TOLD_US = 15_000_000;

/** The steps that the agents of one owner have done. */
interface Done {
  readonly owner: Peer;
  readonly cluster: number;
  readonly steps: Set<string>;
  /** For each step whose host knew of an account: when it was seen. */
  readonly owedUs: number[];
}

/** R2-7: by what agents have done, on the disks of their hosts. */
export class StepsCounted extends Invariant {
  readonly name = 'steps-counted';
  override readonly subject = 'agents';
  readonly promise =
    'each step that an agent does for somebody with an account is counted once, however often its host starts';
  readonly watches = { ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  private readonly done = new Map<string, Done>();

  override onTick(world: World): void {
    const { treasurers, machines, owners } = world;
    if (treasurers.list.length === 0 || owners.agents.length === 0) return;
    for (const machine of machines) this.note(world, machine);
    for (const { cluster } of treasurers.list) {
      const members = machines.filter((one) => one.cluster === cluster);
      if (members.some((one) => one.diskLostUs >= 0 || easeUs(world, one) < TOLD_US)) continue;
      for (const done of this.done.values()) if (done.cluster === cluster) this.judge(world, members, done);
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

  private judge(world: World, members: readonly Machine[], { owner, steps, owedUs }: Done): void {
    const ids = new Set(
      members.flatMap((machine) => {
        const usage = machine.node.features['usage'] as Usage | null;
        const uses = usesOf(usage?.accounts.get(ownPeerOf(world, machine, owner)));
        return uses.flatMap(({ id, mibHours }) => (mibHours === null ? [id] : []));
      }),
    );
    this.checked++;
    const due = owedUs.filter((seenUs) => world.nowUs >= seenUs + TOLD_US).length;
    if (ids.size > steps.size || ids.size < due)
      this.violate(
        world,
        `${world.identities.names[owner]} is to pay for ${ids.size} steps, and its agents have done ${steps.size}`,
      );
  }
}
