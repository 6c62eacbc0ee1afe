/** What gateways and pod hosts tell an owner of a pod. */
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Receipt } from '../../core/schema/pod-records.ts';
import type { Vector, Version } from '../../core/schema/pod-version.ts';

/** What a pod holds: one version, or several that were written without knowledge of each other (R6.1-6). */
export interface PodContents {
  readonly policy: PodPolicy;
  readonly versions: readonly (Version & { readonly bytes: Uint8Array })[];
  /** What whoever has read this has seen: the context of what is written next. */
  readonly vector: Vector;
  /** To its owner: how many receipts hosts hold of it. */
  readonly receiptCount: number;
}

/** The same without the bytes; to its owner also the receipts of what others have done with it (R6.2-1). */
export interface PodDescription {
  readonly pod: string;
  readonly policy: PodPolicy;
  readonly versions: readonly Version[];
  readonly vector: Vector;
  readonly receipts: readonly Receipt[];
  /** Up to where the owner has taken receipts over: hosts hold them no more. */
  readonly taken: Vector;
  /** Of nodes, by id. */
  readonly names: Readonly<Record<string, string>>;
}

export interface PodWriting {
  /** The context of what is written next. */
  readonly vector: Vector;
  readonly isFragile: boolean;
  readonly primary: string;
}

/** How far a deletion has come. */
export interface PodDeletionState {
  readonly pod: string;
  readonly isCertified: boolean;
  /** Names of pod hosts that have not confirmed. */
  readonly missing: readonly string[];
  /** Who certifies, when (µs, wall), and with what signature. */
  readonly by: string;
  readonly atWallUs: number;
  readonly signature: string;
}

/** A pod that hosts know of: under which policy it is, or null if it is deleted. */
export interface KnownPod {
  readonly number: number;
  readonly policy: PodPolicy | null;
}

/** What a pod host says to have on its disk of a pod. */
export interface PodPlace {
  readonly host: string;
  /** It has not answered, and nothing is known. */
  readonly isSilent: boolean;
  readonly region: string;
  /** How large each version is that lies there, in bytes. */
  readonly sizes: readonly number[];
  /** Whether something lies there that can be read without a key. */
  readonly isOpen: boolean;
  readonly policyVersion: number;
  readonly isDeleted: boolean;
  /** Present if the host keeps its replicas but does not serve them (R6.2-2). */
  readonly isQuarantined?: true;
}

/** What hosts say of a pod on their disk, and of pods that they know. */
export interface CopyTold {
  readonly region: string;
  /** Hosts of an earlier release do not say whether a version is sealed. */
  readonly versions: readonly { readonly sizeBytes: number; readonly isSealed?: boolean }[];
  readonly policyVersion: number;
  readonly isDeleted: boolean;
  readonly isQuarantined?: true;
}
/** Pods of an owner; `next` is where the next page begins, if there is one. */
export interface PageTold {
  readonly pods: readonly PodTold[];
  readonly next?: number;
}
export interface PodTold {
  readonly number: number;
  readonly policy: unknown;
  readonly deletion: string | null;
}

/** The versions whose hash begins so, one for each content: between equal ones nobody could choose. */
export function versionsBeginning({ versions }: PodContents, beginning: string): PodContents['versions'] {
  const meant = versions.filter(({ content }) => content.hash.startsWith(beginning));
  return [...new Map(meant.map((version) => [version.content.hash, version])).values()];
}
