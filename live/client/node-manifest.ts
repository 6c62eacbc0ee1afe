/** A node's manifest in its public JSON form. */
import type { Now } from '../../core/kernel/time.ts';
import type { Node } from '../../core/node/node-state.ts';
import { ownTrust, TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { manifestFor, type NodeManifest as ManifestIdentity } from '../node/cluster-discovery.ts';

export type TrustLevel = Exclude<(typeof TRUST_LEVELS)[number], ''>;

/** There is no `health` field, because a node's health is observed by other nodes and not self-reported. */
export interface NodeManifest extends ManifestIdentity {
  /** Sizes are in GB, and 0 if the node lacks the role. */
  readonly capabilities: {
    readonly podStorage: { readonly available: number; readonly maxPodSize: number };
    readonly compute: { readonly gpuMemory: number; readonly supportedModels: readonly string[] };
  };
  /** The level in force, which may be lower than the claimed one. */
  readonly trustLevel: TrustLevel;
}

const GB = 1e9;

export function describeManifest(node: Node, now: Now): NodeManifest {
  const { manifest } = node.config;
  const { availableBytes = 0, maxPodBytes = 0 } = manifest.podStorage ?? {};
  const { gpuMemoryBytes = 0, supportedModels = [] } = manifest.compute ?? {};
  return {
    ...manifestFor(manifest, node.pure.idOf(node.self)),
    capabilities: {
      podStorage: { available: availableBytes / GB, maxPodSize: maxPodBytes / GB },
      compute: { gpuMemory: gpuMemoryBytes / GB, supportedModels },
    },
    trustLevel: TRUST_LEVELS[ownTrust(node, now)] || 'experimental',
  };
}
