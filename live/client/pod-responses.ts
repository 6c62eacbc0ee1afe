/** The responses that gateways and pod hosts send to a pod's owner. */
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Receipt } from '../../core/schema/pod-records.ts';
import type { Vector, Version } from '../../core/schema/pod-version.ts';

/** A pod's contents: one version, or several concurrent ones (R6.1-6). */
export interface PodContents {
  readonly policy: PodPolicy;
  readonly versions: readonly (Version & { readonly bytes: Uint8Array })[];
  /** The version vector to pass as the context of the next write. */
  readonly vector: Vector;
  /** The number of receipts that hosts store. Only the owner receives it. */
  readonly receiptCount: number;
}

/** A pod's metadata. The owner also receives the receipts of other people's access (R6.2-1). */
export interface PodDescription {
  readonly pod: string;
  readonly policy: PodPolicy;
  readonly versions: readonly Version[];
  readonly vector: Vector;
  readonly receipts: readonly Receipt[];
  /** The receipts that the owner has collected, and that hosts no longer store. */
  readonly taken: Vector;
  readonly names: Readonly<Record<string, string>>;
}

export interface PodWriteResult {
  /** The version vector to pass as the context of the next write. */
  readonly vector: Vector;
  readonly isFragile: boolean;
  readonly primary: string;
}

export interface PodDeletionState {
  readonly pod: string;
  readonly isCertified: boolean;
  /** True for a qualified certificate: the hosts in `missing` have left or were removed, and all others confirmed. */
  readonly isQualified: boolean;
  /** Names of pod hosts that have not confirmed. */
  readonly missing: readonly string[];
  /** The certifying node, the wall time and the signature. */
  readonly by: string;
  readonly atWallUs: number;
  readonly signature: string;
}

/** A pod that hosts know. Its policy is null if it was deleted. */
export interface KnownPod {
  readonly number: number;
  readonly policy: PodPolicy | null;
}

/** A pod host's report on its replica of a pod. */
export interface ReplicaState {
  readonly host: string;
  /** True if the host did not respond, in which case the other fields are meaningless. */
  readonly isSilent: boolean;
  readonly region: string;
  /** The size of each stored version in bytes. */
  readonly sizes: readonly number[];
  /** True if any stored version is plaintext. */
  readonly isOpen: boolean;
  readonly policyVersion: number;
  readonly isDeleted: boolean;
  /** Present if the host keeps its replicas but does not serve them (R6.2-2). */
  readonly isQuarantined?: true;
}

/** A host's response about one replica. */
export interface ReplicaResponse {
  readonly region: string;
  /** Hosts of an earlier release omit `isSealed` (encrypted). */
  readonly versions: readonly { readonly sizeBytes: number; readonly isSealed?: boolean }[];
  readonly policyVersion: number;
  readonly isDeleted: boolean;
  readonly isQuarantined?: true;
}
/** One page of an owner's pods. `next` is the cursor of the next page, if any. */
export interface PodPage {
  readonly pods: readonly PodListEntry[];
  readonly next?: number;
}
export interface PodListEntry {
  readonly number: number;
  readonly policy: unknown;
  readonly deletion: string | null;
}

/** Returns the versions whose hash starts with a prefix, omitting versions with duplicate data. */
export function versionsWithPrefix({ versions }: PodContents, beginning: string): PodContents['versions'] {
  const meant = versions.filter(({ content }) => content.hash.startsWith(beginning));
  return [...new Map(meant.map((version) => [version.content.hash, version])).values()];
}
