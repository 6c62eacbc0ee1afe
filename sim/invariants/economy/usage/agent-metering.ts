import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { KnownAccounts, usesOnDisk } from '../support/accounts.ts';
import { ASK, STEP_RESULT, STORE } from '../../../../core/schema/kinds.ts';

/** Time for a usage record to reach the gateways that store it. */
const REPORTED_US = 15_000_000;

/** The completed steps of one owner's agents. */
interface Done {
  readonly owner: Peer;
  readonly cluster: number;
  readonly steps: Set<string>;
  /** When each result was first sent, or Infinity if its host did not know the owner's account. */
  readonly owedUs: Map<string, number>;
}

/** Checks usage records against the steps that hosts have completed (R2-7). */
export class AgentMeteringCheck extends Guarantee {
  readonly name = 'steps-counted';
  readonly holds = onceSettled();
  override readonly subject = 'agents';
  readonly promise =
    'each agent step of a subscriber is metered exactly once, however often its host restarts';
  readonly watches = { handled: [ASK], sent: [STORE, STEP_RESULT], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  private readonly done = new Map<string, Done>();
  /** The possible ids of the usage records of requests, which share an account with the steps. */
  private readonly ofRequests = new Set<string>();

  override onTick(world: World): void {
    const { treasurers, machines, owners } = world;
    if (treasurers.list.length === 0 || owners.agents.length === 0) return;

    for (const { cluster } of treasurers.list) {
      const members = machines.filter((one) => one.cluster === cluster);
      if (members.some((one) => hasLostData(one) || healthyForUs(world, one) < REPORTED_US)) continue;
      for (const done of this.done.values()) if (done.cluster === cluster) this.check(world, members, done);
    }
  }

  override onHandled(
    { treasurers, users, payers, scenario }: World,
    envelope: Handled<AgentMeteringCheck>,
  ): void {
    if (treasurers.list.length === 0 || scenario.hasSharedAccounts !== true) return;
    const request = users.requestOf(envelope);
    if (request !== null) for (const id of payers.useIdsOf(request)) this.ofRequests.add(id);
  }

  override onSent(world: World, { kind, from, origin, originBoot, n, body }: Sent<AgentMeteringCheck>): void {
    const host = world.machines[from];
    if (world.treasurers.list.length === 0 || host?.adversary !== null) return;
    if (kind === STORE) {
      for (const { owner, ownerBoot, n: number, results } of body.writes.flatMap(
        ({ record }) => record?.agent ?? [],
      ))
        results.forEach((_, step) => this.doneBy(host, owner).steps.add(`${ownerBoot} ${number} ${step}`));
      return;
    }
    const { steps, owedUs } = this.doneBy(host, origin);
    const name = `${originBoot} ${n} ${body.step}`;
    if (steps.has(name) && !owedUs.has(name))
      owedUs.set(name, this.accounts.termsOf(world, host, origin) === null ? Infinity : world.nowUs);
  }

  private doneBy({ cluster }: Machine, owner: Peer): Done {
    const key = `${cluster} ${owner}`;
    if (!this.done.has(key)) this.done.set(key, { owner, cluster, steps: new Set(), owedUs: new Map() });
    return this.done.get(key)!;
  }

  private check(world: World, members: readonly Machine[], { owner, steps, owedUs }: Done): void {
    const ids = new Set(
      members.flatMap((machine) => {
        const uses = usesOnDisk(world, machine, owner);
        return uses.flatMap(({ id, mibHours }) =>
          mibHours === null && !this.ofRequests.has(id) ? [id] : [],
        );
      }),
    );
    this.checked++;
    const due = [...owedUs.values()].filter((seenUs) => world.nowUs >= seenUs + REPORTED_US).length;
    if (ids.size > steps.size || ids.size < due)
      this.violate(
        world,
        `${world.identities.names[owner]} is charged for ${ids.size} steps, but their agents have run ${steps.size}`,
      );
  }
}
