/**
 * `watershed/live`: use a running cluster from a program. `connect` reaches it through a gateway, as a user or an operator.
 * `connectNode` gives orders to a node on this machine, as its owner.
 */
import { OwnNode } from './client/own-node.ts';
import type { NodeManifest } from './client/node-manifest.ts';
import type { ClusterDiscovery } from './node/cluster-discovery.ts';
import type { ModelSync } from './node/model-sync.ts';

export { connect, type Answer, type Client, type ClientOptions, type Question } from './client/client.ts';
export { CallFailed } from './client/caller.ts';
export { GatewayRefused } from './client/gateway-calls.ts';
export type { ByteSource } from './base/byte-source.ts';
export { openFileSource, spoolStream, type FileSource } from './base/file-source.ts';
export { formatGrant, openShared } from './client/pod-grants.ts';
export type { FileState, ListedPod, ListedVersion } from './client/pod-listing.ts';
export type { PodOwner, SharedConsent } from './client/pod-owner.ts';
export type { OpenOptions } from './client/pod-reader.ts';
export type { ListingOptions } from './client/pod-replicas.ts';
export type {
  FileDetails,
  OpenPod,
  OpenVersion,
  PodVersion,
  StoredFile,
  TransferOptions,
  TransferProgress,
} from './client/pod-responses.ts';
export type { UploadOptions } from './client/pod-upload.ts';
export type { Member } from './client/members.ts';
export type { NodeManifest, TrustLevel } from './client/node-manifest.ts';
export { NodeNotRunning } from './folder/admin-socket.ts';
export {
  DiscoveryRefused,
  type Capability,
  type Cluster,
  type ClusterDiscovery,
} from './node/cluster-discovery.ts';
export { ModelRefused, type ModelSync, type ModelVersion } from './node/model-sync.ts';

export interface NodeHandle extends ClusterDiscovery, ModelSync {
  readonly name: string;
  readonly manifest: NodeManifest;
}

/** Connects to the node that runs in a folder. Rejects with NodeNotRunning if none does. */
export async function connectNode(folder: string): Promise<NodeHandle> {
  const node = new OwnNode(folder);
  return Object.assign(node, await node.describe());
}
export type { CodedReason } from '../core/wording/reason.ts';
