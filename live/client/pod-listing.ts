/** Merges the hosts' lists of an owner's pods, and determines the state of each (R6.1-13). */
import { allowsStorage, compilePolicy, expiryOf } from '../../core/schema/location-policy.ts';
import { deletionHash, policyHash } from '../../core/schema/pod-documents.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import {
  contextAfterRead,
  currentVersionsOf,
  dotShape,
  vectorShape,
  type Dot,
  type Vector,
} from '../../core/schema/pod-version.ts';
import { confirmOwnSignature } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import type { PodCalls } from './pod-calls.ts';
import type { KnownPod, PodHostEntry, PodListEntry, PodPage, StoredFile } from './pod-responses.ts';

export type FileState =
  /** A host serves the current version, and knows of no damage to it. */
  | 'stored'
  /** Like `stored`, but the current versions have different contents. */
  | 'concurrent'
  /** A silent host may have a later version, or the hosts with this one are in quarantine. */
  | 'unconfirmed'
  /** Every reachable replica of a current version is damaged. */
  | 'damaged'
  /** No reachable host has both an intact replica of a current version and its key. */
  | 'unreadable'
  /** No host has contents, e.g. because the upload did not finish. */
  | 'empty'
  /** Only a silent host can have contents. */
  | 'unavailable'
  | 'expired'
  | 'deleted';

export interface ListedVersion {
  readonly wallUs: number;
  readonly sizeBytes: number;
  readonly file: StoredFile | null;
}

export interface ListedPod extends KnownPod {
  readonly state: FileState;
  /** The current versions, with the latest last. */
  readonly versions: readonly ListedVersion[];
  /** The context for a write that replaces these versions, and no others. */
  readonly vector: Vector;
  /** Present if only one answering host has a current version that is not known to be damaged or unreadable. */
  readonly isFragile?: true;
  /** Present if a host knows of a consent in force that lets somebody else read the pod. */
  readonly isShared?: true;
}

/** What the hosts report about one version. The flags are true if they hold on any host. */
interface VersionReport {
  readonly wallUs: number;
  readonly sizeBytes: number;
  readonly details: string | null;
  readonly write: { dot: Dot; context: Dot[] };
  /** The pages that list the version without a defect. Each host lists a pod on one page, so they count replicas. */
  readonly pages: number[];
  isIntact: boolean;
  isReadable: boolean;
  isServed: boolean;
}

const PARALLEL_DECRYPTIONS = 256;

export function hasExpired({ terms }: PodPolicy, nowMs: number): boolean {
  return (expiryOf(terms.policy, terms.sinceWallUs) ?? Infinity) <= nowMs * 1_000;
}

/** Two hosts may both store a retried write, so several versions can have the same contents. */
export function countContents(versions: readonly ListedVersion[]): number {
  return new Set(versions.map((version) => version.file?.sha256 ?? version)).size;
}

export class PodListing {
  /** The pods that a host reports as erased by operators. */
  readonly erased = new Set<number>();
  private readonly calls: PodCalls;
  private readonly checks: Map<string, Promise<boolean>>;
  private readonly known = new Map<number, KnownPod>();
  private readonly reports = new Map<number, VersionReport[]>();
  private readonly shared = new Set<number>();
  private pageCount = 0;

  /** @param checks a cache of signature checks, because every host lists the same documents */
  constructor(calls: PodCalls, checks: Map<string, Promise<boolean>>) {
    this.calls = calls;
    this.checks = checks;
  }

  get size(): number {
    return this.known.size;
  }

  async add({ pods, isQuarantined }: PodPage): Promise<void> {
    const page = this.pageCount++;
    for (const entry of pods) {
      if (entry.deletion === '') this.erased.add(entry.number);
      if (entry.isShared === true) this.shared.add(entry.number);
      this.addVersions(entry, page, isQuarantined === true);
    }
    for (const pod of await Promise.all(pods.map((entry) => this.verify(entry)))) {
      if (pod === null) continue;
      const other = this.known.get(pod.number);
      // A deletion overrides every policy, and a newer policy overrides older ones.
      if (other === undefined || rankOf(pod) > rankOf(other)) this.known.set(pod.number, pod);
    }
  }

  /** Returns the pods in the order of their numbers. */
  async finish(silent: readonly PodHostEntry[]): Promise<ListedPod[]> {
    const known = [...this.known.values()].sort((left, right) => left.number - right.number);
    const pods: ListedPod[] = [];
    for (let i = 0; i < known.length; i += PARALLEL_DECRYPTIONS) {
      const batch = known.slice(i, i + PARALLEL_DECRYPTIONS);
      pods.push(...(await Promise.all(batch.map((pod) => this.describe(pod, silent)))));
    }
    return pods;
  }

  private addVersions({ number, versions }: PodListEntry, page: number, isQuarantined: boolean): void {
    const { ids } = this.calls;
    const reports = this.reports.get(number) ?? [];
    this.reports.set(number, reports);
    for (const { wallUs, details, sizeBytes, dot, context, isDamaged, lacksKey } of versions) {
      const write = {
        dot: fromJson(dotShape, dot, ids, 'dot'),
        context: fromJson(vectorShape, context, ids, 'context'),
      };
      let report = reports.find(
        (one) => one.wallUs === wallUs && one.details === details && isSameDot(one.write.dot, write.dot),
      );
      if (report === undefined) {
        report = {
          wallUs,
          sizeBytes,
          details,
          write,
          pages: [],
          isIntact: false,
          isReadable: false,
          isServed: false,
        };
        reports.push(report);
      }
      if (!isDamaged && !lacksKey) report.pages.push(page);
      if (isDamaged) continue;
      report.isIntact = true;
      report.isReadable ||= !lacksKey;
      report.isServed ||= !lacksKey && !isQuarantined;
    }
  }

  private async describe({ number, policy }: KnownPod, silent: readonly PodHostEntry[]): Promise<ListedPod> {
    if (policy === null) return { number, policy, state: 'deleted', versions: [], vector: [] };
    const { cipher, gateways, ids } = this.calls;
    const reports = this.reports.get(number) ?? [];
    const writes = currentVersionsOf(reports.map(({ write }) => write));
    const current = reports
      .filter(({ write }) => writes.includes(write))
      .sort((one, other) => one.wallUs - other.wallUs);
    const versions: ListedVersion[] = [];
    for (const { wallUs, sizeBytes, details } of current) {
      const file = await cipher.decrypt(number, details);
      versions.push({ wallUs, sizeBytes: file?.sizeBytes ?? sizeBytes, file });
    }
    const mayBeStale = this.erased.has(number) || silent.some((host) => mayHaveReplica(host, policy));
    const isEmpty = current.length === 0;
    let state = stateOf(current, versions, mayBeStale);
    if (isEmpty) state = silent.length === 0 ? 'empty' : 'unavailable';
    if (hasExpired(policy, gateways.nowMs())) state = 'expired';
    const file = versions.findLast((version) => version.file !== null)?.file;
    const isFragile = new Set(current.flatMap(({ pages }) => pages)).size === 1;
    return {
      number,
      policy,
      ...(file && { file }),
      ...(isEmpty && { contents: silent.length === 0 ? 'none' : 'unknown' }),
      ...(isFragile && { isFragile }),
      ...(this.shared.has(number) && { isShared: true }),
      state,
      versions,
      vector: contextAfterRead(ids, writes, mayBeStale),
    };
  }

  /** Returns null unless the owner has signed the entry's policy or deletion. */
  private async verify({ number, policy, deletion }: PodListEntry): Promise<KnownPod | null> {
    const { identity, ids } = this.calls;
    const owner = ids.peerOf(identity.id);
    if (typeof deletion === 'string')
      return (await this.isSigned(deletionHash(ids, owner, number), deletion))
        ? { number, policy: null }
        : null;
    const read = fromJson(podPolicyShape, policy, ids, 'policy') as PodPolicy;
    const isOwn =
      read.terms.owner === owner && (await this.isSigned(policyHash(ids, read.terms), read.signature));
    return isOwn ? { number: read.terms.number, policy: read } : null;
  }

  private isSigned(hash: string, signature: string): Promise<boolean> {
    const { identity, ids } = this.calls;
    const key = `${hash} ${signature}`;
    const check =
      this.checks.get(key) ??
      confirmOwnSignature(identity, hash, signature).then(
        (isConfirmed) => isConfirmed || ids.verify(ids.peerOf(identity.id), hash, signature),
      );
    this.checks.set(key, check);
    return check;
  }
}

function stateOf(
  current: readonly VersionReport[],
  versions: readonly ListedVersion[],
  mayBeStale: boolean,
): FileState {
  // A reader can use any of several versions with the same contents.
  const lacks = (flag: 'isIntact' | 'isReadable' | 'isServed'): boolean =>
    countContents(versions.filter((_, i) => current[i]![flag])) < countContents(versions);
  if (lacks('isIntact')) return 'damaged';
  if (lacks('isReadable')) return 'unreadable';
  if (mayBeStale || lacks('isServed')) return 'unconfirmed';
  return countContents(versions) > 1 ? 'concurrent' : 'stored';
}

/** An earlier policy may have allowed other regions. */
function mayHaveReplica({ region }: PodHostEntry, { terms }: PodPolicy): boolean {
  if (region === undefined || terms.version > 1) return true;
  return allowsStorage(compilePolicy(terms.homeRegion, terms.policy), region);
}

function isSameDot(one: Dot, other: Dot): boolean {
  return one.host === other.host && one.epoch === other.epoch && one.n === other.n;
}

const rankOf = ({ policy }: KnownPod): number => policy?.terms.version ?? Infinity;
