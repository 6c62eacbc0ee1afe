import type { Peer, Pure } from '../../core/kernel/peers.ts';
import type { ClusterRecord, Peering, PeeringTerms } from '../../core/schema/border-documents.ts';
import { clusterRecordHash } from '../../core/peering/cluster-record.ts';
import { peeringHash } from '../../core/peering/peering.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import type { Genesis, OperatorSignature } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import type {
  ResolvedCluster,
  ResolvedNode,
  ResolvedPeering,
  ResolvedScenario,
} from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';
import { WALL_EPOCH_US } from './clocks.ts';

/** The part of a node's configuration that concerns other clusters. */
export type PeeringConfig = Pick<NodeConfig, 'record' | 'peerings' | 'seedBridges'>;

export interface Registrar {
  readonly pure: Pure;
  readonly geneses: ReadonlyMap<string, Genesis>;
  sign(operator: Peer, hash: string): string;
  /** Wall-clock time at the start of the scenario. */
  readonly startWallUs: number;
  /** The time after the start at which a peering without an end needs renewal. Default: `NO_EXPIRY_US`. */
  readonly peeringUs?: number;
}

export function registrarOf({ identities, machines, operators, scenario }: World): Registrar {
  const geneses = new Map<string, Genesis>();
  for (const machine of machines)
    if (!geneses.has(machine.spec.cluster)) geneses.set(machine.spec.cluster, operators.genesisOf(machine));
  const sign = (operator: Peer, hash: string): string => identities.mint(operator, hash);
  return { pure: identities, geneses, sign, startWallUs: WALL_EPOCH_US, peeringUs: peeringUsOf(scenario) };
}

export interface BridgeRegistrar extends Registrar {
  peerOf(node: ResolvedNode): Peer;
  addressOf(node: ResolvedNode): string;
}

/** Ten years, which is longer than any scenario. */
export const NO_EXPIRY_US = 10 * 365 * 24 * 3_600 * 1_000_000;
/** Peerings are dated from wall time 0, so one that ends this long after the start is already past half its lifetime. */
const RENEWED_PEERING_US = Math.floor(WALL_EPOCH_US * 0.9);

/** Operators who renew admissions on a board also get peerings that are due for renewal, but that outlast the run. */
function peeringUsOf({ hasBoards, clusters, durationUs }: ResolvedScenario): number {
  const isRenewed =
    hasBoards === true && clusters.some(({ operators }) => operators?.renewBeforeUs !== undefined);
  return isRenewed && durationUs < RENEWED_PEERING_US ? RENEWED_PEERING_US : NO_EXPIRY_US;
}

/** Number of seed bridges per remote cluster. Two seeds keep the cluster reachable while one is down. */
const SEEDS = 2;

/** Creates the signed cluster record and peerings of each cluster, keyed by cluster name. */
export function configurePeerings(
  scenario: ResolvedScenario,
  registrar: BridgeRegistrar,
): Map<string, PeeringConfig> {
  const peeringUs = peeringUsOf(scenario);
  const peerings = scenario.peerings.map((peering) => mintPeering(peering, { ...registrar, peeringUs }));
  const bridges = bridgesByCluster(scenario);
  return new Map(
    scenario.clusters.map((cluster): [string, PeeringConfig] => [
      cluster.name,
      {
        record: mintRecord(cluster, bridges.get(cluster.name)!, registrar),
        peerings: scenario.peerings.flatMap(({ between }, i) =>
          between.includes(cluster.name) ? [{ peering: peerings[i], revocation: null }] : [],
        ),
        seedBridges: seedsOf(scenario, cluster, bridges, registrar),
      },
    ]),
  );
}

function mintRecord(
  { name, region, exports }: ResolvedCluster,
  bridges: readonly ResolvedNode[],
  registrar: BridgeRegistrar,
): ClusterRecord {
  const { pure, geneses, startWallUs } = registrar;
  const genesis = geneses.get(name)!;
  const terms = {
    genesis,
    region,
    bridges: bridges.map((node) => ({
      peer: registrar.peerOf(node),
      region: node.region,
      address: registrar.addressOf(node),
    })),
    exports: [...exports],
    version: { epoch: Math.floor(startWallUs / 1_000_000), version: 1 },
  };
  return Object.assign(terms, { signatures: signWith(genesis, clusterRecordHash(pure, terms), registrar) });
}

export function mintPeering(
  { between, exports, fromUs, untilUs, maxInFlight, price }: ResolvedPeering,
  registrar: Registrar,
  version = 1,
): Peering {
  const { pure, geneses, startWallUs, peeringUs = NO_EXPIRY_US } = registrar;
  const left = geneses.get(between[0])!;
  const right = geneses.get(between[1])!;
  const terms: PeeringTerms = {
    left: { cluster: between[0], genesis: genesisHash(pure, left), exports: [...exports[0]] },
    right: { cluster: between[1], genesis: genesisHash(pure, right), exports: [...exports[1]] },
    version,
    // An initial peering starts at wall time 0, so that it is valid even on nodes with slow clocks.
    fromWallUs: fromUs === 0 ? 0 : startWallUs + fromUs,
    untilWallUs: startWallUs + (untilUs ?? peeringUs),
    maxInFlight: maxInFlight ?? 0,
    price:
      price === undefined
        ? null
        : { currency: price.currency, leftMicros: price.micros[0], rightMicros: price.micros[1] },
  };
  const hash = peeringHash(pure, terms);
  return {
    ...terms,
    left: Object.assign({}, terms.left, { signatures: signWith(left, hash, registrar) }),
    right: Object.assign({}, terms.right, { signatures: signWith(right, hash, registrar) }),
  };
}

export function signWith(
  { operators, threshold }: Genesis,
  hash: string,
  registrar: Registrar,
): OperatorSignature[] {
  return operators
    .slice(0, threshold)
    .map((operator) => ({ operator, signature: registrar.sign(operator, hash) }));
}

function seedsOf(
  scenario: ResolvedScenario,
  { name, seedClusters = [] }: ResolvedCluster,
  bridges: ReadonlyMap<string, readonly ResolvedNode[]>,
  registrar: BridgeRegistrar,
): PeeringConfig['seedBridges'] {
  const isSeed = ({ name: other }: ResolvedCluster): boolean =>
    other !== name &&
    (seedClusters.includes(other) ||
      scenario.peerings.some(({ between }) => between.includes(name) && between.includes(other)));
  return scenario.clusters.filter(isSeed).flatMap((other) =>
    bridges
      .get(other.name)!
      .slice(0, SEEDS)
      .map((node) => ({ peer: registrar.peerOf(node), address: registrar.addressOf(node) })),
  );
}

function bridgesByCluster({ clusters, nodes }: ResolvedScenario): Map<string, ResolvedNode[]> {
  const bridges = new Map(clusters.map(({ name }) => [name, [] as ResolvedNode[]]));
  for (const node of nodes) if (node.types.includes('bridge')) bridges.get(node.cluster)!.push(node);
  return bridges;
}
