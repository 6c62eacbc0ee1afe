import type { Usage } from '../../core/economy/usage-state.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { easeUs, ownPeerOf, worldPeerOf } from './conditions.ts';
import { Invariant } from './invariant.ts';
import { KnownAccounts, usesOf } from './known-accounts.ts';

/** By then a use lies where gateways keep it. */
const TOLD_US = 15_000_000;

/** What agents of one owner have done that were to begin by the same time. */
interface Done {
  readonly owner: Peer;
  readonly cluster: number;
  readonly beginByWallUs: number;
  readonly steps: Set<string>;
  /** When the last of them was seen. */
  lastUs: number;
  /** Whether its host knew of an account whenever one was done. */
  isOwed: boolean;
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
      for (const done of this.done.values())
        if (done.cluster === cluster && world.nowUs >= done.lastUs + TOLD_US)
          this.judge(world, members, done);
    }
  }

  private note(world: World, machine: Machine): void {
    const { node, cluster } = machine;
    for (const { origin, originBoot, n, released, plan } of node.agents?.agents.entries() ?? []) {
      const owner = worldPeerOf(world, machine, origin);
      const { beginByWallUs } = plan;
      const key = `${cluster} ${owner} ${beginByWallUs}`;
      const done = this.done.get(key) ?? {
        owner,
        cluster,
        beginByWallUs,
        steps: new Set(),
        lastUs: 0,
        isOwed: true,
      };
      this.done.set(key, done);
      for (let step = 0; step < released; step++) {
        const name = `${originBoot} ${n} ${step}`;
        if (done.steps.has(name)) continue;
        done.steps.add(name);
        done.lastUs = world.nowUs;
        done.isOwed &&= this.accounts.termsOf(world, machine, owner) !== null;
      }
    }
  }

  private judge(
    world: World,
    members: readonly Machine[],
    { owner, beginByWallUs, steps, isOwed }: Done,
  ): void {
    const ids = new Set(
      members.flatMap((machine) => {
        const usage = machine.node.features['usage'] as Usage | null;
        const uses = usesOf(usage?.accounts.get(ownPeerOf(world, machine, owner)));
        return uses.flatMap(({ id, wallUs }) => (wallUs === beginByWallUs ? [id] : []));
      }),
    );
    this.checked++;
    if (ids.size > steps.size || (isOwed && ids.size < steps.size))
      this.violate(
        world,
        `${world.identities.names[owner]} is to pay for ${ids.size} steps of an agent that has done ${steps.size}`,
      );
  }
}
