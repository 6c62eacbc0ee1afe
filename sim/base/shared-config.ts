import type { Peer } from '../../core/kernel/peers.ts';
import type { Attestation, Manifest } from '../../core/schema/manifest.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import type { Certificate } from '../../core/schema/admission-documents.ts';
import type { Audit, Vouch } from '../../core/schema/standing-documents.ts';
import type { ResolvedNode } from '../scenario/resolved.ts';

/** Default model disk size, in effect unlimited. */
const UNLIMITED_BYTES = 2 ** 50;
const NONE: never[] = [];

/** The notice period in a scenario whose operators erase pods. */
export const SIMULATED_NOTICE_US = 8_000_000;

export interface CertificateAuthority {
  manifestOf(node: ResolvedNode, peer: Peer): Manifest;
  attestationsOf(node: ResolvedNode, peer: Peer): readonly Attestation[];
  certificateOf(node: ResolvedNode, peer: Peer): Certificate | null;
  vouchesOf(node: ResolvedNode, peer: Peer): readonly Vouch[];
  auditsOf(node: ResolvedNode, peer: Peer): readonly Audit[];
}

type ClusterWide = Pick<
  NodeConfig,
  | 'genesis'
  | 'orderedBy'
  | 'attestors'
  | 'auditors'
  | 'detector'
  | 'seeds'
  | 'indexNodes'
  | 'record'
  | 'peerings'
  | 'seedBridges'
  | 'models'
  | 'publishers'
  | 'parameters'
  | 'erasureNoticeUs'
>;

export interface ClusterConfig extends ClusterWide {
  readonly office: CertificateAuthority;
}

/** A memory-efficient `NodeConfig`. It shares cluster-wide values and creates per-node documents lazily. */
export class SharedConfig implements NodeConfig {
  private readonly node: ResolvedNode;
  private readonly peer: Peer;
  private readonly cluster: ClusterConfig;
  private ownManifest: Manifest | null = null;
  private ownAttestations: readonly Attestation[] | null = null;

  constructor(node: ResolvedNode, peer: Peer, cluster: ClusterConfig) {
    this.node = node;
    this.peer = peer;
    this.cluster = cluster;
  }

  get manifest(): Manifest {
    return (this.ownManifest ??= this.cluster.office.manifestOf(this.node, this.peer));
  }

  get attestations(): readonly Attestation[] {
    return (this.ownAttestations ??= this.cluster.office.attestationsOf(this.node, this.peer));
  }

  get certificate(): Certificate | null {
    return this.cluster.office.certificateOf(this.node, this.peer);
  }

  get vouches(): readonly Vouch[] {
    return this.cluster.office.vouchesOf(this.node, this.peer);
  }

  get audits(): readonly Audit[] {
    return this.cluster.office.auditsOf(this.node, this.peer);
  }

  get auditors(): NodeConfig['auditors'] {
    return this.cluster.auditors;
  }

  get address(): string {
    return this.node.name;
  }

  get installedModels(): readonly string[] {
    return this.node.installedModels;
  }

  get publishers(): readonly Peer[] {
    return this.cluster.publishers;
  }

  get wantedModels(): readonly string[] {
    return this.node.wantedModels ?? NONE;
  }

  get modelDiskBytes(): number {
    return this.node.modelDiskBytes ?? UNLIMITED_BYTES;
  }

  get slots(): number {
    return this.node.slots;
  }

  get queueLimit(): number {
    return this.node.queueLimit;
  }

  get isQueueElastic(): boolean {
    return this.node.isQueueElastic === true;
  }

  get genesis(): NodeConfig['genesis'] {
    return this.cluster.genesis;
  }

  get orderedBy(): NodeConfig['orderedBy'] {
    return this.cluster.orderedBy;
  }

  get attestors(): NodeConfig['attestors'] {
    return this.cluster.attestors;
  }

  get detector(): NodeConfig['detector'] {
    return this.cluster.detector;
  }

  get seeds(): NodeConfig['seeds'] {
    return this.cluster.seeds;
  }

  get indexNodes(): NodeConfig['indexNodes'] {
    return this.cluster.indexNodes;
  }

  get record(): NodeConfig['record'] {
    return this.cluster.record;
  }

  get peerings(): NodeConfig['peerings'] {
    return this.cluster.peerings;
  }

  get seedBridges(): NodeConfig['seedBridges'] {
    return this.cluster.seedBridges;
  }

  get models(): NodeConfig['models'] {
    return this.cluster.models;
  }

  get erasureNoticeUs(): number | undefined {
    return this.cluster.erasureNoticeUs;
  }

  get parameters(): NodeConfig['parameters'] {
    return this.cluster.parameters;
  }
}
