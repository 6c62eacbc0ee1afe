/** The responses that gateways and pod hosts send to a pod's owner. */
import type { Ref } from '../../core/kernel/shape.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Receipt } from '../../core/schema/pod-records.ts';
import type { Dot, Vector } from '../../core/schema/pod-version.ts';

/** What an owner says about a file. Nodes store it encrypted, and only the owner's key decrypts it. */
export interface FileDetails {
  /** Up to 256 characters. Slashes and control characters become `_`, so the name is safe to print and to use in a folder. */
  readonly name?: string;
  /** The file's folder, e.g. `Photos/2024`. Each part is made safe like `name`. With the name, it may have 1,024 bytes. */
  readonly folder?: string;
  /** The media type, e.g. `image/jpeg`. */
  readonly type?: string;
  /** The time of the last change, in milliseconds since 1970. */
  readonly modifiedMs?: number;
}

export interface StoredFile extends FileDetails {
  readonly sizeBytes: number;
  readonly sha256: string;
}

export interface TransferProgress {
  /** An upload hashes the file, sends it, and waits for a second host to copy it. */
  readonly phase: 'hashing' | 'sending' | 'replicating' | 'receiving';
  readonly bytes: number;
  readonly totalBytes: number;
}

export interface TransferOptions {
  readonly onProgress?: (progress: TransferProgress) => void;
  /** Stops the transfer, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

export interface PodVersion {
  /** The plaintext's size and SHA-256. A large version without `file` has a hash of its stored chunks instead. */
  readonly content: Ref;
  readonly dot: Dot;
  readonly context: Dot[];
  /** With `writerBoot` and `n`, the id of the write request. */
  readonly writer: number;
  readonly writerBoot: number;
  readonly n: number;
  /** The time of the write, in microseconds since 1970. */
  readonly wallUs: number;
  /** Null if the reader is not the owner, or if the version has no details. */
  readonly file: StoredFile | null;
}

export interface OpenVersion extends PodVersion {
  /** Yields the contents in pieces of up to 4 MiB. It throws instead of yielding the last piece if verification fails. */
  download(options?: TransferOptions): AsyncGenerator<Uint8Array>;
}

/** The result of a read: one version, or several concurrent ones (R6.1-6). */
export interface OpenPod<V extends PodVersion = OpenVersion> {
  readonly policy: PodPolicy;
  readonly versions: readonly V[];
  /** The version vector to pass as the context of the next write. */
  readonly vector: Vector;
  /** The number of receipts that hosts store. Only the owner receives it. */
  readonly receiptCount: number;
  /** True if the read may lack an acknowledged write, e.g. because a host did not respond (R6.1-8). */
  readonly mayBeStale: boolean;
}

export interface PodContents extends OpenPod<PodVersion & { readonly bytes: Uint8Array }> {
  /**
   * Present if no reachable host has the key of some versions. `mayBeStale` is then true, and `vector` does not cover
   * them. To replace them too, write with the `vector` that `look` returns.
   */
  readonly unreadable?: readonly PodVersion[];
}

/** A pod's metadata. The owner also receives the receipts of other people's access (R6.2-1). */
export interface PodDescription {
  readonly pod: string;
  readonly policy: PodPolicy;
  readonly versions: readonly PodVersion[];
  readonly vector: Vector;
  readonly mayBeStale: boolean;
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
  /** False if no details were sent. */
  readonly hasDetails: boolean;
  /**
   * True if a later write has already replaced this one, so that the pod does not have these contents. That happens when
   * an earlier upload is repeated. To store them again, pass a new `key`, or the `vector` of a new read as `context`.
   */
  readonly isSuperseded: boolean;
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
  /** The details of the latest version that a host reports, if it has any. */
  readonly file?: StoredFile;
  /** Present if no host reports a version: `none` if all hosts responded, and otherwise `unknown`. */
  readonly contents?: 'none' | 'unknown';
}

/** A pod host's report on its replica of a pod. */
export interface ReplicaState {
  readonly host: string;
  /** True if the host did not respond, in which case the other fields are meaningless. */
  readonly isSilent: boolean;
  readonly region: string;
  /** The size of each stored version in bytes. */
  readonly sizes: readonly number[];
  /** A hash of each version's stored bytes. */
  readonly hashes: readonly string[];
  /** The host's limit for a pod. Absent if the host is silent. */
  readonly maxPodBytes?: number;
  /** Present if the host has found damage, and has not repaired it yet. */
  readonly isDamaged?: true;
  /** True if any stored version is plaintext. */
  readonly isOpen: boolean;
  readonly policyVersion: number;
  readonly isDeleted: boolean;
  /** Present if the host keeps its replicas but does not serve them (R6.2-2). */
  readonly isQuarantined?: true;
}

/** A host's response about one replica. */
export interface ReplicaResponse extends Pick<ReplicaState, 'maxPodBytes' | 'isDamaged'> {
  readonly region: string;
  readonly versions: readonly {
    readonly hash: string;
    readonly sizeBytes: number;
    /** True if the version is encrypted. */
    readonly isSealed: boolean;
  }[];
  readonly policyVersion: number;
  readonly isDeleted: boolean;
  readonly isQuarantined?: true;
}
/** An entry of `GET /v1/pod-hosts`. */
export interface PodHostEntry {
  readonly name: string;
  readonly url: string;
  /** False if the gateway's failure detector suspects the host, or has declared it dead. */
  readonly isAlive: boolean;
  /** Present if the gateway has the host's admission. */
  readonly region?: string;
}
/** One page of an owner's pods. `next` is the cursor of the next page, if any. */
export interface PodPage {
  readonly pods: readonly PodListEntry[];
  readonly next?: number;
  readonly isQuarantined?: true;
}
export interface PodListEntry {
  readonly number: number;
  readonly policy: unknown;
  readonly deletion: string | null;
  readonly versions: readonly PodListVersion[];
  readonly isShared?: true;
}
interface PodListVersion {
  readonly wallUs: number;
  readonly details: string | null;
  readonly sizeBytes: number;
  readonly dot: unknown;
  readonly context: unknown;
  readonly isDamaged?: true;
  readonly lacksKey?: true;
}

/** Returns the versions whose hash starts with a prefix, omitting versions with duplicate data. */
export function versionsWithPrefix<V extends PodVersion>({ versions }: OpenPod<V>, beginning: string): V[] {
  const meant = versions.filter(({ content }) => content.hash.startsWith(beginning));
  return [...new Map(meant.map((version) => [version.content.hash, version])).values()];
}
