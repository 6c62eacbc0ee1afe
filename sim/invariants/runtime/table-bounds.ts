import type { Parameters } from '../../../core/schema/parameters.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { searchersOf } from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';

/** Maximum sessions per bridge, however many bridges the cluster records name. */
const MAX_SESSIONS = 256;

/** Checks that all tables are bounded, so that no input from other nodes can exhaust a node's memory. */
export class TableBoundsCheck extends InternalCheck {
  readonly name = 'tables-bounded';
  readonly holds = ALWAYS;
  readonly promise = 'every table of a node stays within the limit that its parameters set';
  readonly watches = { ticks: true } as const;
  /** Each node's parameters at the last check. `isChanged` is true if the current node's have changed since. */
  private readonly known: Parameters[] = [];
  private isChanged = false;
  /** Sizes of tables that exceed a lowered limit. Such a table must not grow until it is below the limit again. */
  private readonly over = new Map<string, number>();

  override onTick(world: World): void {
    for (const machine of world.machines) if (machine.isUp) this.check(world, machine);
  }

  private check(world: World, { node, spec, index: place }: Machine): void {
    const { parameters } = node.config;
    this.isChanged = this.known[place] !== undefined && this.known[place] !== parameters;
    this.known[place] = parameters;
    const { maxSearches, maxRemembered, maxClusters, maxPeerings, maxRecalled, maxTargets } = parameters;
    const { gateway, index, compute, bridge, pods, podClient } = node;
    const { name } = spec;
    if (gateway !== null) {
      this.compare(world, name, maxSearches, gateway.searcher.searches.size, 'requests as a gateway');
      this.compare(world, name, maxRemembered, gateway.remembered.size, 'remembered outcomes');
      this.compare(world, name, maxRecalled, gateway.searcher.recall.answers.length, 'cached lookup results');
    }
    for (const searcher of searchersOf(node))
      this.compare(world, name, maxTargets, searcher.targets.size, 'circuit breakers');
    for (const role of [compute, bridge])
      if (role !== null) this.compare(world, name, maxRemembered, role.answered.size, 'remembered answers');
    if (pods !== null)
      this.compare(world, name, parameters.maxPodRequests, pods.works.size, 'requests about pods');
    if (podClient !== null)
      this.compare(world, name, parameters.maxPodRequests, podClient.pending.size, 'requests for pod hosts');
    if (index !== null) {
      const { maxDirectory, maxEvidence } = node.config.parameters;
      this.compare(world, name, maxDirectory, index.directory.size, 'nodes in its directory');
      this.compare(world, name, maxDirectory, index.pending.size, 'pending directory updates');
      this.compare(world, name, maxEvidence, index.evidence.size, 'equivocations');
    }
    if (compute !== null)
      this.compare(
        world,
        name,
        spec.slots + (spec.isQueueElastic === true ? 1_024 : spec.queueLimit),
        compute.jobs.length,
        'jobs',
      );
    if (bridge !== null) {
      this.compare(world, name, maxSearches, bridge.outward.searches.size, 'outbound requests');
      this.compare(world, name, maxSearches, bridge.inward.searches.size, 'inbound requests');
      this.compare(world, name, maxClusters, bridge.directory.entries.size, 'clusters');
      this.compare(world, name, maxClusters, bridge.directory.news.length, 'pending cluster updates');
      this.compare(world, name, maxPeerings, bridge.agreements.held.size, 'peerings');
      this.compare(world, name, MAX_SESSIONS, bridge.sessions.sessions.length, 'sessions');
    }
  }

  private compare(world: World, name: string, most: number, count: number, table: string): void {
    this.checked++;
    if (count <= most && this.over.size === 0) return;
    const key = `${name} ${table}`;
    const before = this.over.get(key) ?? (this.isChanged ? Infinity : most);
    if (count <= most) this.over.delete(key);
    else this.over.set(key, Math.min(before, count));
    if (count > before) this.violate(world, `${name} holds ${count} ${table}, at most ${most} are allowed`);
  }
}
