import type { ClusterRecord } from '../../../core/schema/border-documents.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { healthyForUs, LATE_US, parameterRangesOf, worldPeerOf } from '../support/node-conditions.ts';
import { WhiteBoxGuarantee } from '../support/invariant.ts';

/** Checks that each cluster record that a bridge lists is the one that the cluster's operators signed (R5.1-5). */
export class ClusterRecordsCheck extends WhiteBoxGuarantee {
  readonly name = 'records-authentic';
  readonly promise =
    'a bridge lists each cluster as its operators signed it, and has sessions with exactly the bridges of peered clusters';
  readonly watches = { ticks: true } as const;
  /** Records are immutable, so each is checked once. */
  private readonly judged = new WeakSet<ClusterRecord>();
  /** Pairs of bridges whose session was missing or obsolete at the last tick. */
  private missing = new Set<string>();

  override onTick(world: World): void {
    const missing = new Set<string>();
    for (const machine of world.machines) {
      if (!machine.isUp || machine.node.bridge === null || machine.adversary !== null) continue;
      const { directory, sessions } = machine.node.bridge;
      for (const { record } of directory.entries.values())
        if (!this.judged.has(record)) this.checkRecord(world, machine, record);
      for (const { peer, cluster } of sessions.sessions) this.checkSession(world, machine, peer, cluster);
      if (healthyForUs(world, machine) < LATE_US) continue;
      const { wallUs } = world.stepper.clockOf(machine);
      this.checkMemory(world, machine);
      for (const { peer, genesis } of sessions.sessions) {
        if (isKept(machine, genesis, wallUs)) continue;
        const pair = `${machine.index} ${peer} over`;
        missing.add(pair);
        if (this.missing.has(pair))
          this.violate(world, `${machine.spec.name} keeps a session after its peering has ended`);
      }
      for (const peer of findUnmet(machine, wallUs)) {
        const pair = `${machine.index} ${peer}`;
        missing.add(pair);
        if (!this.missing.has(pair)) continue;
        const { name } = world.machines[worldPeerOf(world, machine, peer)].spec;
        this.violate(
          world,
          `${machine.spec.name} has no session with ${name} although their clusters are peered`,
        );
      }
    }
    this.missing = missing;
  }

  /** A bridge forgets stale cluster records, except those of peered clusters, which its sessions depend on. */
  private checkMemory(world: World, machine: Machine): void {
    const { agreements, directory } = machine.node.bridge!;
    for (const [key, { isProven }] of agreements.held)
      if (isProven && !directory.entries.has(key))
        this.violate(world, `${machine.spec.name} has forgotten a peered cluster`);
    if (directory.entries.size <= agreements.held.size + 1) return;
    const [, { clusterForgetUs, clusterRoundUs }] = parameterRangesOf(world);
    const lastUs = world.stepper.clockOf(machine).monoUs - clusterForgetUs - clusterRoundUs - LATE_US;
    for (const [key, { heardUs, ageUs, record }] of directory.entries)
      if (key !== agreements.own && !agreements.held.has(key) && heardUs - ageUs < lastUs)
        this.violate(
          world,
          `${machine.spec.name} still lists ${record.genesis.cluster} after its record has expired`,
        );
  }

  private checkRecord(world: World, { node, spec }: Machine, record: ClusterRecord): void {
    this.judged.add(record);
    const { names } = world.identities;
    const nameOf = (peer: number): string => names[world.identities.peerOf(node.pure.idOf(peer))];
    const owners = new Set(record.genesis.operators.map((peer) => ownerOf(nameOf(peer))));
    const [owner] = owners;
    const cluster = world.scenario.clusters.find(({ name }) => name === owner);
    // Anyone may found a cluster under any name.
    if (cluster === undefined || owners.size > 1) return;
    this.checked++;
    const own = world.scenario.nodes.filter(
      (other) => other.cluster === cluster.name && other.types.includes('bridge'),
    );
    const stray = record.bridges
      .map(({ peer }) => nameOf(peer))
      .find((name) => !own.some((one) => one.name === name));
    const isSame = record.genesis.cluster === cluster.name && record.region === cluster.region;
    if (stray !== undefined)
      this.violate(world, `${spec.name} wrongly lists ${stray} as a bridge of ${cluster.name}`);
    else if (!isSame) this.violate(world, `${spec.name} lists ${cluster.name} with the wrong region or name`);
  }

  private checkSession(world: World, machine: Machine, peer: number, cluster: string): void {
    this.checked++;
    const { spec } = machine;
    const other = world.machines[worldPeerOf(world, machine, peer)] as Machine | undefined;
    const isBridge = other?.spec.cluster === cluster && other.spec.types.includes('bridge');
    const arePeered = world.peerings.haveAgreed(cluster, spec.cluster, world.nowUs);
    if (!isBridge || !arePeered)
      this.violate(
        world,
        `${spec.name} has an invalid session with ${other?.spec.name ?? 'nobody'} for ${cluster}`,
      );
  }
}

/** Returns true if the bridge's peering with a cluster is in force. */
function isKept({ node }: Machine, key: string, wallUs: number): boolean {
  const held = node.bridge!.agreements.held.get(key);
  if (held === undefined || !held.isProven || held.revocation !== null) return false;
  const { fromWallUs, untilWallUs, left, right } = held.peering;
  const { cluster } = left.genesis === key ? left : right;
  return (
    wallUs >= fromWallUs &&
    wallUs < untilWallUs &&
    node.config.decided?.suspendedClusters.includes(cluster) !== true
  );
}

/** Returns the bridges of peered clusters with which this bridge has no session. */
function findUnmet(machine: Machine, wallUs: number): number[] {
  const { node } = machine;
  const { agreements, directory, sessions } = node.bridge!;
  const unmet: number[] = [];
  for (const key of agreements.held.keys()) {
    const record = directory.entries.get(key)?.record;
    if (record === undefined || !isKept(machine, key, wallUs)) continue;
    for (const { peer } of record.bridges)
      if (peer !== node.self && !sessions.sessions.some((one) => one.peer === peer && one.genesis === key))
        unmet.push(peer);
  }
  return unmet;
}

/** Returns `brazil` for `operator 1 of brazil`, and '' for a name that is not an operator's. */
function ownerOf(name: string): string {
  return /^operator \d+ of (.+)$/.exec(name)?.[1] ?? '';
}
