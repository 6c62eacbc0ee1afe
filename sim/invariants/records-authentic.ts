import type { ClusterRecord } from '../../core/schema/border-documents.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { easeUs, LATE_US, worldPeerOf } from './conditions.ts';
import { Invariant } from './invariant.ts';

/** R5.1-5: hearing is not trusting, but what was heard is what operators have signed. */
export class RecordsAuthentic extends Invariant {
  readonly name = 'records-authentic';
  readonly promise =
    'what a bridge lists of a cluster is what its operators say, and sessions are with the bridges of peered clusters, with each of them';
  readonly watches = { ticks: true } as const;
  /** Bodies never change: each is judged once. */
  private readonly judged = new WeakSet<ClusterRecord>();
  /** Bridges, and those with whom they had no session at the last tick, and should. */
  private missing = new Set<string>();

  override onTick(world: World): void {
    const missing = new Set<string>();
    for (const machine of world.machines) {
      if (!machine.isUp || machine.node.bridge === null || machine.adversary !== null) continue;
      const { directory, sessions } = machine.node.bridge;
      for (const { record } of directory.entries.values()) this.judgeRecord(world, machine, record);
      for (const { peer, cluster } of sessions.sessions) this.judgeSession(world, machine, peer, cluster);
      if (easeUs(world, machine) < LATE_US) continue;
      for (const peer of findUnmet(machine, world.stepper.clockOf(machine).wallUs)) {
        const pair = `${machine.index} ${peer}`;
        missing.add(pair);
        if (!this.missing.has(pair)) continue;
        const { name } = world.machines[worldPeerOf(world, machine, peer)].spec;
        this.violate(
          world,
          `${machine.spec.name} has no session with ${name}, and a peering with its cluster`,
        );
      }
    }
    this.missing = missing;
  }

  private judgeRecord(world: World, { node, spec }: Machine, record: ClusterRecord): void {
    if (this.judged.has(record)) return;
    this.judged.add(record);
    const { names } = world.identities;
    const nameOf = (peer: number): string => names[world.identities.peerOf(node.pure.idOf(peer))];
    const owners = new Set(record.genesis.operators.map((peer) => ownerOf(nameOf(peer))));
    const [owner] = owners;
    const cluster = world.scenario.clusters.find(({ name }) => name === owner);
    // Anybody may found a cluster of his own, of whatever name.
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
      this.violate(world, `${spec.name} takes ${stray} for a bridge of ${cluster.name}`);
    else if (!isSame)
      this.violate(world, `${spec.name} lists ${cluster.name} in another place or by another name`);
  }

  private judgeSession(world: World, machine: Machine, peer: number, cluster: string): void {
    this.checked++;
    const { spec } = machine;
    const other = world.machines[worldPeerOf(world, machine, peer)] as Machine | undefined;
    const isBridge = other?.spec.cluster === cluster && other.spec.types.includes('bridge');
    const arePeered = world.peerings.haveAgreed(cluster, spec.cluster, world.nowUs);
    if (!isBridge || !arePeered)
      this.violate(world, `${spec.name} has a session with ${other?.spec.name ?? 'nobody'} for ${cluster}`);
  }
}

/** Bridges of clusters with which a peering is in force, without a session. */
function findUnmet({ node }: Machine, wallUs: number): number[] {
  const { agreements, directory, sessions } = node.bridge!;
  const suspended = node.config.decided?.suspendedClusters ?? [];
  const unmet: number[] = [];
  for (const [key, { peering, isProven, revocation }] of agreements.held) {
    const isInForce = wallUs >= peering.fromWallUs && wallUs < peering.untilWallUs;
    const record = directory.entries.get(key)?.record;
    if (!isProven || revocation !== null || !isInForce || record === undefined) continue;
    if (suspended.includes(record.genesis.cluster)) continue;
    for (const { peer } of record.bridges)
      if (peer !== node.self && !sessions.sessions.some((one) => one.peer === peer && one.genesis === key))
        unmet.push(peer);
  }
  return unmet;
}

/** `brazil` for `operator 1 of brazil`; '' of whoever operates no cluster. */
function ownerOf(name: string): string {
  return /^operator \d+ of (.+)$/.exec(name)?.[1] ?? '';
}
