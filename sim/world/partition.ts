import { assert } from '../../core/kernel/assert.ts';
import { Digest } from '../../core/kernel/digest.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { addChain, sumOfNodes, USERS } from './machine.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { WINDOW_US } from './events.ts';
import { World } from './world.ts';

/** Connects one part of a partitioned world to its coordinator. */
export interface Part {
  /** Returns true if this part simulates the cluster, including its nodes and users. */
  owns(cluster: number): boolean;
  /** Passes an envelope to another part. The implementation must copy it, because the caller reuses the object. */
  handOver(toCluster: number, envelope: Envelope, atUs: number, source: Peer, counter: number): void;
}

/** An envelope in transit between parts, with the ordering key of its arrival event. */
export interface Crossing {
  readonly envelope: Envelope;
  readonly atUs: number;
  readonly source: Peer;
  readonly counter: number;
}

/**
 * Runs one scenario as several event loops, using conservative parallel simulation.
 *
 * Parts advance in windows as long as the minimum latency between them, so they are independent within a window. Events
 * are ordered by source, so the digest equals that of a single `World`. Each part applies the faults to its own
 * clusters.
 */
export class PartitionedWorld {
  readonly parts: readonly World[];
  /** The window length: the minimum latency between any two parts. */
  readonly lookaheadUs: number;
  /** The digest at the end of every 10 simulated seconds, as in `World.windows`. */
  readonly windows: string[] = [];
  private readonly mail: Crossing[][];
  private doneUs: number;

  /**
   * @param partOf each cluster's part, numbered consecutively from 0 (see `divideClusters`)
   * @param isChecking see the `World` constructor
   * @throws RangeError if the scenario cannot be divided in this way
   */
  constructor(scenario: ResolvedScenario, partOf: readonly number[], isChecking = false) {
    checkParts(scenario, partOf);
    this.mail = Array.from({ length: Math.max(...partOf) + 1 }, () => []);
    this.parts = this.mail.map(
      (_, own) =>
        new World(scenario, null, isChecking, {
          owns: (cluster) => partOf[cluster] === own,
          handOver: (toCluster, envelope, atUs, source, counter) =>
            this.mail[partOf[toCluster]].push({
              envelope: copyEnvelope(envelope, new Envelope()),
              atUs,
              source,
              counter,
            }),
        }),
    );
    this.doneUs = this.parts[0].nowUs - 1;
    this.lookaheadUs = leastLatencyUs(this.parts[0], partOf);
    if (this.lookaheadUs === 0)
      throw new RangeError('the latency between any two parts must be greater than zero');
  }

  start(): void {
    for (const part of this.parts) part.start();
    this.deliver();
  }

  /** Processes all events up to and including `untilUs`. */
  run(untilUs: number): void {
    while (this.doneUs < untilUs) {
      const firstUs = Math.min(...this.parts.map(({ nextUs }) => nextUs));
      const windowEndUs = (this.windows.length + 1) * WINDOW_US;
      this.doneUs = Math.min(firstUs + this.lookaheadUs - 1, windowEndUs, untilUs);
      for (const part of this.parts) part.run(this.doneUs);
      this.deliver();
      if (this.doneUs === windowEndUs) this.windows.push(this.digest());
    }
  }

  digest(): string {
    return mergeDigests(this.parts.map(partDigestsOf));
  }

  private deliver(): void {
    this.mail.forEach((crossings, part) => {
      for (const { envelope, atUs, source, counter } of crossings) {
        assert(atUs > this.doneUs, 'nothing reaches another part in the window in which it was sent');
        this.parts[part].transport.accept(envelope, atUs, source, counter);
      }
      crossings.length = 0;
    });
  }
}

export interface PartDigests {
  readonly nodes: Sum;
  readonly users: Sum;
}
type Sum = Pick<Digest, 'high' | 'low'>;

/** @internal */
export function partDigestsOf({ own, users }: World): PartDigests {
  return { nodes: sumOfNodes(own), users: users.digest };
}

export function mergeDigests(parts: readonly PartDigests[]): string {
  const users = join(parts.map((part) => part.users));
  return addChain(join(parts.map(({ nodes }) => nodes)), USERS, users).hex();
}

function join(sums: readonly Sum[]): Digest {
  const joined = new Digest();
  const none = new Digest();
  // Every part's sum includes the digest's initial value, which must be counted only once.
  for (const { high, low } of sums) joined.add(high, low).subtract(none.high, none.low);
  return joined;
}

/** Throws a `RangeError` if the scenario cannot be divided in this way. */
export function checkParts(
  { clusters, faults, nodes, workloads, computers = [], hasBoards }: ResolvedScenario,
  partOf: readonly number[],
): void {
  if (partOf.length !== clusters.length) throw new RangeError('partOf must have one entry for each cluster');
  if (faults.some(({ after }) => after !== undefined))
    throw new RangeError('a scenario with event-triggered faults cannot be partitioned');
  if (hasBoards === true) throw new RangeError('a scenario with boards cannot be partitioned');
  if (nodes.some(({ accelerator }) => (accelerator?.prefixCache ?? 0) > 0))
    throw new RangeError('a scenario with a prefix cache cannot be partitioned');
  // Only the user's own part knows a request's prefix hashes.
  if (
    clusters.some(({ routing }) => routing !== undefined) &&
    workloads.some((one) => one.prefixBlockTokens !== undefined)
  )
    throw new RangeError('a scenario with a routing policy and prefix hashes cannot be partitioned');
  const partOfCluster = new Map(clusters.map(({ name }, i) => [name, partOf[i]]));
  const partOfNode = new Map(nodes.map(({ name, cluster }) => [name, partOfCluster.get(cluster)]));
  if (computers.some((one) => new Set(one.nodes.map((name) => partOfNode.get(name))).size > 1))
    throw new RangeError('nodes that share a computer must be in the same part');
}

/** Returns the minimum latency between two parts, or Infinity if there is only one part. */
export function leastLatencyUs(world: World, partOf: readonly number[]): number {
  const { clusters } = world.scenario;
  const places = [
    ...world.machines,
    ...clusters.map(({ region }, cluster) => ({ cluster, region: world.regionOf(region) })),
  ];
  // Deduplicate by region and part, to keep the quadratic loop small.
  const byPlace = new Map(
    places.map(({ cluster, region }) => [`${region} ${partOf[cluster]}`, { cluster, region }]),
  );
  let leastUs = Infinity;
  for (const from of byPlace.values()) {
    for (const to of byPlace.values()) {
      if (partOf[from.cluster] === partOf[to.cluster]) continue;
      leastUs = Math.min(leastUs, world.network.leastDelayUs(from.region, to.region));
    }
  }
  return leastUs;
}
