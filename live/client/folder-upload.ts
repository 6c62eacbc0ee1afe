/**
 * Stores files by path, each in its own pod. The hosts' list of pods is the only state, so any device with the owner's
 * key can continue an upload.
 */
import { expiryOf, type DataLocationPolicy } from '../../core/schema/location-policy.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Vector } from '../../core/schema/pod-version.ts';
import type { ByteSource } from '../base/byte-source.ts';
import { hasSameContents, type BatchFile, type FileOutcome } from './file-batch.ts';
import { pathKeyOf, pathOf, splitPath } from './file-paths.ts';
import { DetailsCipher } from './pod-details.ts';
import { GatewayRefused, type PodOwner } from './pod-owner.ts';
import type { KnownPod, StoredFile, TransferOptions } from './pod-responses.ts';

export interface LocalFile extends BatchFile {
  readonly type: string;
  readonly modifiedMs: number;
  open(): Promise<ByteSource & { close?(): Promise<void> }>;
}

export interface FilePod {
  readonly number: number;
  readonly policy: PodPolicy;
  readonly file: StoredFile;
}

export interface UploadPlan {
  readonly cluster: string;
  /** The home region and policy of new pods. */
  readonly home: string;
  readonly policy: DataLocationPolicy;
  readonly shouldReplace: boolean;
}

/** Groups the pods that have a file name by `pathKeyOf`. Nodes cannot read paths, so they cannot keep them unique. */
export function groupByPath(known: readonly KnownPod[]): Map<string, FilePod[]> {
  const groups = new Map<string, FilePod[]>();
  for (const { number, policy, file } of known) {
    if (policy === null || file?.name === undefined) continue;
    const key = pathKeyOf(pathOf(file)!);
    groups.set(key, [...(groups.get(key) ?? []), { number, policy, file }]);
  }
  return groups;
}

export class FolderUpload {
  /** The version vector of each written pod, by number. */
  readonly written = new Map<number, Vector>();
  /** The number of written files that only one host has. */
  fragileCount = 0;
  /** The number of files that were already stored, and keep a policy other than the plan's. */
  otherPolicyCount = 0;
  private readonly owner: PodOwner;
  private readonly plan: UploadPlan;
  private readonly cipher: DetailsCipher;
  private readonly byNumber: ReadonlyMap<number, KnownPod>;
  private readonly byPath: ReadonlyMap<string, FilePod[]>;
  private readonly seenPaths = new Set<string>();

  constructor(owner: PodOwner, known: readonly KnownPod[], plan: UploadPlan) {
    this.owner = owner;
    this.plan = plan;
    this.cipher = new DetailsCipher(owner.identity);
    this.byNumber = new Map(known.map((pod) => [pod.number, pod]));
    this.byPath = groupByPath(known);
  }

  async store(local: LocalFile, options: TransferOptions): Promise<FileOutcome> {
    const key = pathKeyOf(local.path);
    if (this.seenPaths.has(key))
      throw new Error('another file in this upload has an equivalent name; rename one of them');
    this.seenPaths.add(key);
    const pods = this.byPath.get(key) ?? [];
    if (pods.some(({ policy }) => !this.matchesPlan(policy))) this.otherPolicyCount++;
    const source = await local.open();
    try {
      for (const { file } of pods)
        if (await hasSameContents(source, file, options.signal)) return 'identical';
      if (pods.length > 0 && !this.plan.shouldReplace) return 'different';
      if (pods.length > 1)
        throw new Error(`${pods.length} stored files have this name; rename or delete all but one`);
      const { policy, vector } = pods[0]
        ? await this.owner.look(pods[0].number)
        : { policy: await this.choosePod(key), vector: [] };
      const file = { ...splitPath(local.path), type: local.type, modifiedMs: local.modifiedMs };
      const result = await this.owner.upload(policy, source, { ...options, context: vector, file });
      if (result.isSuperseded)
        throw new Error('another device has stored a newer version; repeat the upload to compare them');
      if (!result.hasDetails)
        throw GatewayRefused.definitely(
          'NO_DETAILS',
          'file names cannot be stored until the gateway and the pod hosts are upgraded',
        );
      this.written.set(policy.terms.number, result.vector);
      if (result.isFragile) this.fragileCount++;
      return pods.length > 0 ? 'replaced' : 'copied';
    } finally {
      await source.close?.();
    }
  }

  /**
   * Returns the policy of the pod for a new file. Its number is derived from the path, so a repeated upload finds the
   * unfinished pod and its chunks. The next generation is used if that pod was deleted, renamed or has another policy.
   */
  private async choosePod(pathKey: string): Promise<PodPolicy> {
    const { owner, plan } = this;
    for (let generation = 0; ; generation++) {
      const number = await this.cipher.deriveNumber(JSON.stringify([plan.cluster, pathKey, generation]));
      const pod = this.byNumber.get(number);
      if (pod === undefined) return owner.signPolicy(number, 1, plan.home, plan.policy);
      if (pod.policy === null || pod.contents === undefined || !this.matchesPlan(pod.policy)) continue;
      const expiryUs = expiryOf(plan.policy, pod.policy.terms.sinceWallUs) ?? Infinity;
      if (expiryUs > owner.nowMs() * 1_000) return pod.policy;
    }
  }

  private matchesPlan({ terms }: PodPolicy): boolean {
    return (
      terms.homeRegion === this.plan.home &&
      canonicalTextOf(terms.policy) === canonicalTextOf(this.plan.policy)
    );
  }
}

function canonicalTextOf(policy: DataLocationPolicy): string {
  return JSON.stringify(policy, [...Object.keys(policy), ...Object.keys(policy.retention)].sort());
}
