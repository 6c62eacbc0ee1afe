import type { Join, Pending } from '../../core/membership/affiliation-bodies.ts';
import { expectBody, type BodyFor, type Kind, type BodyOf } from '../../core/kernel/payload.ts';
import { hasType, type Manifest, type NodeType } from '../../core/schema/manifest.ts';
import {
  CLUSTERS,
  FIND_CLUSTERS,
  JOIN,
  JOINED,
  LEAVE,
  LEFT,
  PENDING,
  type ListedCluster,
  REFUSED,
} from '../../core/schema/kinds.ts';
import { isStarted } from '../../core/membership/members.ts';
import { ERROR_CODES, isRetryable } from '../../core/schema/outcomes.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import type { Certificate, Seed } from '../../core/schema/admission-documents.ts';
import type { NodeConsole } from '../../core/node/console.ts';
import { codeOf, explain, type Reason, type CodedReason } from '../../core/wording/reason.ts';

/** A discovered cluster. Discovery does not imply trust. */
export interface Cluster {
  /** Hash of the cluster's genesis record. Names are not unique. */
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly exports: readonly string[];
  /** Time since the cluster's own bridges last announced it. */
  readonly ageUs: number;
  /** True if a peering lets requests cross to this cluster. */
  readonly isPeered: boolean;
  readonly isOwn: boolean;
}

export interface NodeManifest {
  readonly id: string;
  readonly type: readonly NodeType[];
  readonly cluster: string;
  readonly region: string;
}

/** A node type, or the name of a model that the node offers. */
export type Capability = string;

export interface ClusterDiscovery {
  discoverClusters(): Promise<Cluster[]>;
  joinCluster(clusterId: string, manifest: NodeManifest): Promise<void>;
  leaveCluster(clusterId: string): Promise<void>;
  announceCapabilities(capabilities: readonly Capability[]): Promise<void>;
}

export class OrderRefused extends Error {
  readonly code: string;
  readonly canBeTriedAgain: boolean;
  /** The reason code and its arguments, or null if the node gave none. */
  readonly reason: CodedReason | null;

  constructor(code: string, reason: Reason, canBeTriedAgain: boolean) {
    super(`${code}: ${explain(reason)}`);
    this.reason = typeof reason === 'string' ? null : reason;
    this.code = code;
    this.canBeTriedAgain = canBeTriedAgain;
  }
}

export class DiscoveryRefused extends OrderRefused {
  override readonly name = 'DiscoveryRefused';
}

export interface JoinOptions {
  /** Seed nodes to contact in addition to the configured ones. */
  readonly seeds?: readonly Seed[];
  /** An admission certificate, in the node's own peer numbers. */
  readonly certificate?: Certificate | null;
  /** Called with each admission ticket that operators must sign while the join waits. Only the latest ticket is valid. */
  readonly onPending?: (pending: Pending) => void;
}

/** Implements `ClusterDiscovery` by sending orders to a simulated or live node. */
export class NodeDiscovery implements ClusterDiscovery {
  private readonly console: NodeConsole;
  private readonly options: JoinOptions;

  constructor(console: NodeConsole, options: JoinOptions = {}) {
    this.console = console;
    this.options = options;
  }

  async discoverClusters(): Promise<Cluster[]> {
    const { manifest } = this.console.node.config;
    if (!hasType(manifest, 'gateway') && !hasType(manifest, 'bridge'))
      throw refusal('NO_CAPABLE_NODE', 'only gateways and bridges list clusters; query one of those');
    const found: Cluster[] = [];
    for (;;) {
      const { clusters, total } = await this.request(FIND_CLUSTERS, { from: found.length }, CLUSTERS);
      found.push(...clusters.map(describeCluster));
      if (clusters.length === 0 || found.length >= total) return found;
    }
  }

  async joinCluster(clusterId: string, manifest: NodeManifest): Promise<void> {
    this.checkCluster(clusterId);
    this.checkManifest(manifest);
    const { seeds = [], certificate = null } = this.options;
    const body: Join = { application: null, certificate, seeds: [...seeds] };
    await this.request(JOIN, body, JOINED);
  }

  async leaveCluster(clusterId: string): Promise<void> {
    this.checkCluster(clusterId);
    const remaining = (await this.request(LEAVE, {}, LEFT)).remaining ?? [];
    if (remaining.length === 0) return;
    const detail = `no other node has taken over ${remaining.map((one) => explain(one)).join('; ')}`;
    if (remaining.some((one) => codeOf(one) !== 'unmoved-model')) throw refusal('NO_ELIGIBLE_NODE', detail);
    // Released programs pull a model and then leave. Unlike other state, a model can be published again.
    process.emitWarning(detail);
  }

  /** Only verifies that the node offers these capabilities, because its manifest and heartbeats already announce them. */
  announceCapabilities(capabilities: readonly Capability[]): Promise<void> {
    const { node } = this.console;
    const { manifest, installedModels } = node.config;
    const unknown = capabilities.find(
      (one) => !manifest.types.includes(one) && !installedModels.includes(one),
    );
    if (unknown !== undefined)
      return Promise.reject(refusal('NO_CAPABLE_NODE', `${unknown} is not in the node's signed manifest`));
    return isStarted(node)
      ? Promise.resolve()
      : Promise.reject(
          refusal(
            'NOT_ADMITTED',
            'the node has not joined a cluster; join one before announcing capabilities',
          ),
        );
  }

  private request<K extends Kind, Reply extends Kind>(
    kind: K,
    body: BodyFor<K>,
    wanted: Reply,
  ): Promise<BodyOf<Reply>> {
    return new Promise((resolve, reject) => {
      this.console.ask(kind, body, (reply) => {
        if (reply.kind === PENDING) {
          this.options.onPending?.(reply.body);
          return false;
        }
        if (reply.kind === wanted) resolve(expectBody(reply, wanted));
        else if (reply.kind !== REFUSED) return false;
        else {
          const { code, detail } = reply.body;
          reject(new DiscoveryRefused(ERROR_CODES[code], detail, isRetryable(code)));
        }
        return true;
      });
    });
  }

  private checkCluster(clusterId: string): void {
    const { pure, config } = this.console.node;
    const id = genesisHash(pure, config.genesis);
    if (clusterId !== id && clusterId !== config.genesis.cluster)
      throw refusal('NOT_ADMITTED', `the node is configured for ${config.genesis.cluster} (${id})`);
  }

  private checkManifest({ id, type, cluster, region }: NodeManifest): void {
    const { pure, config } = this.console.node;
    const own = manifestFor(config.manifest, pure.idOf(config.manifest.id));
    const isSame =
      id === own.id &&
      cluster === own.cluster &&
      region === own.region &&
      type.length === own.type.length &&
      type.every((one) => own.type.includes(one));
    if (!isSame) throw refusal('NOT_ADMITTED', "the manifest differs from the node's signed manifest");
  }
}

export function manifestFor({ types, cluster, region }: Manifest, id: string): NodeManifest {
  return { id, type: types as NodeType[], cluster, region };
}

export function describeCluster({
  genesis,
  cluster,
  region,
  exports,
  ageUs,
  isPeered,
  isOwn,
}: ListedCluster): Cluster {
  return { id: genesis, name: cluster, region, exports, ageUs, isPeered, isOwn };
}

function refusal(code: string, detail: string): DiscoveryRefused {
  return new DiscoveryRefused(code, detail, false);
}
