/** Works out what an archive restores, from its record log and the blobs that pass through a backup, restore or verification. */
import { createHash, type Hash } from 'node:crypto';
import { decodeDocument } from '../../core/kernel/document-codec.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { hostsIn } from '../../core/majority/host-set.ts';
import { Encoder } from '../../core/node/codec.ts';
import { NO_CONSENT_LOG } from '../../core/pods/metadata/metadata.ts';
import { outlivesBackup, recordOf } from '../../core/schema/disk-records.ts';
import { KNOWN_HOSTS_KEY, metadataKey } from '../../core/schema/pod-records.ts';
import { tombstoneShape } from '../../core/schema/pod-terms.ts';
import { LiveIds } from '../base/identity.ts';
import { chunkPathOf } from '../devices/chunk-files.ts';
import { refsOf } from '../devices/content-files.ts';
import { RecordLog } from '../devices/record-log.ts';
import { CONTENTS_FOLDER } from '../devices/stored-format.ts';
import { BackupError } from './backup-format.ts';
import type { PodKeys } from './backup-keys.ts';

/**
 * What a restore does with a pod. `no-key` and `key-elsewhere` both lack a key, but with `key-elsewhere` the original node
 * did not have it either, and relied on other hosts.
 */
export type PodState = 'whole' | 'deleted' | 'damaged' | 'no-record' | 'no-key' | 'key-elsewhere';

export interface ArchivedPod {
  readonly pod: string;
  /** The owner's id and number for the pod, or null if its policy is lost. */
  readonly name: { readonly owner: string; readonly number: number } | null;
  readonly keyIds: readonly number[];
  readonly state: PodState;
}

export interface Assessment {
  readonly pods: readonly ArchivedPod[];
  /** The number of pod hosts that the node knew, including itself but not removed ones. It is 0 if the node was no pod host. */
  readonly hosts: number;
  /** True if the record log lacks records that the node had acknowledged. */
  readonly hasLostRecords: boolean;
  /** The number of missing or damaged blobs outside pods, such as parts of published models. */
  readonly lostBlobs: number;
}

/** An archive's copy of the record log. It touches no file. */
export class LogSnapshot {
  private readonly ids = new LiveIds([]);
  private readonly log: RecordLog;

  /** Throws UnknownFormat, which names `path`. */
  constructor(path: string, bytes: Buffer) {
    this.log = new RecordLog(path, this.ids, { bytes, isSnapshot: true });
  }

  get isDamaged(): boolean {
    return this.log.isDamaged;
  }

  /** Returns the blobs of the records that an archive with these files lacks. A restore needs no unfinished transfer. */
  findMissing(files: ReadonlySet<string>): string[] {
    return [...this.log.records.values()].flatMap(({ record }) =>
      (record.podStaged === null ? refsOf(record) : [])
        .map(({ hash }) => pathsOf(hash, record.pod?.pod))
        .filter((paths) => !paths.some((path) => files.has(path)))
        .map(([path]) => path!),
    );
  }

  /** The signed deletions, encoded, by pod. */
  get tombstones(): Map<string, Buffer> {
    const encoder = new Encoder(this.ids);
    const found = new Map<string, Buffer>();
    for (const { record } of this.log.records.values())
      if (record.podMetadata?.deletion)
        found.set(
          record.podMetadata.pod,
          Buffer.from(encoder.document(tombstoneShape, record.podMetadata.deletion)),
        );
    return found;
  }

  /** Returns the log lines that add the tombstones that this log lacks, and the offset at which they belong. */
  linesFor(tombstones: PodKeys['tombstones']): { readonly at: number; readonly lines: string } {
    let lines = '';
    for (const [pod, encoded] of tombstones) {
      if (this.metadataOf(pod)?.deletion) continue;
      const deletion = decodeDocument(encoded, tombstoneShape, this.ids);
      if (deletion === null) throw new BackupError('the key file has an invalid tombstone; use another copy');
      const record = recordOf({ podMetadata: { pod, policy: null, deletion, consentLog: NO_CONSENT_LOG } });
      lines += this.log.lineOf([{ key: metadataKey(pod), record }]);
    }
    return { at: this.log.intactBytes, lines };
  }

  assess(blobs: IntactBlobs, saved: PodKeys | null): Assessment {
    const { records, loss } = this.log;
    const refsByPod = new Map<string, Ref[]>();
    const lost = new Set<string>();
    for (const { record } of records.values()) {
      const refs = outlivesBackup(record) ? refsOf(record) : [];
      if (record.pod === null) refs.forEach(({ hash }) => blobs.has(hash) || lost.add(hash));
      else if (refs.length > 0)
        refsByPod.set(record.pod.pod, refs.concat(refsByPod.get(record.pod.pod) ?? []));
    }
    const pods = [...refsByPod].map(([pod, refs]): ArchivedPod => {
      const { policy, deletion } = this.metadataOf(pod) ?? {};
      const keyIds = [...new Set(refs.map(({ keyId }) => keyId))].filter((keyId) => keyId !== 0);
      const keys = keyIds.map((keyId) => saved?.keys.get(keyId)?.key);
      let state: PodState = 'whole';
      if (deletion || saved?.tombstones.has(pod) === true) state = 'deleted';
      else if (!refs.every(({ hash }) => blobs.has(hash, pod))) state = 'damaged';
      else if (keys.includes(undefined)) state = 'no-key';
      else if (keys.includes(null)) state = 'key-elsewhere';
      const name = policy ? { owner: this.ids.idOf(policy.terms.owner), number: policy.terms.number } : null;
      return { pod, name, keyIds, state };
    });
    const known = records.get(KNOWN_HOSTS_KEY)?.record.knownHosts;
    // Stored formats 1 to 5 have no set of counted hosts.
    const listed = known?.hosts.filter((host) => known.removals?.retired.includes(host) !== true) ?? [];
    const hosts = hostsIn(known?.majority?.set ?? null).length || listed.length;
    return { pods, hosts, hasLostRecords: loss !== null, lostBlobs: lost.size };
  }

  private metadataOf(pod: string) {
    return this.log.records.get(metadataKey(pod))?.record.podMetadata;
  }
}

/** The assessment of a node that has never started. */
export const NOTHING_STORED: Assessment = { pods: [], hosts: 0, hasLostRecords: false, lostBlobs: 0 };

/** Returns the paths that a blob may have. A pod's chunk has the second one in stored formats 1 to 4. */
function pathsOf(hash: string, pod: string | undefined): string[] {
  return [...(pod === undefined ? [] : [chunkPathOf(pod, hash)]), `${CONTENTS_FOLDER}/${hash}`];
}

export function isBlob(name: string): boolean {
  return name.startsWith(`${CONTENTS_FOLDER}/`);
}

/** Hashes the blobs of an archive as they stream past, and remembers those that match their names. */
export class IntactBlobs {
  readonly damagedPaths: string[] = [];
  private readonly paths = new Set<string>();
  private current: { readonly path: string; readonly hash: Hash } | null = null;

  begin(name: string): void {
    this.end();
    if (isBlob(name)) this.current = { path: name, hash: createHash('sha256') };
  }

  add(piece: Buffer): void {
    this.current?.hash.update(piece);
  }

  end(): void {
    if (this.current === null) return;
    const { path, hash } = this.current;
    if (path.endsWith(hash.digest('hex'))) this.paths.add(path);
    else this.damagedPaths.push(path);
    this.current = null;
  }

  /** Returns the pods that have an intact chunk. */
  listPods(): string[] {
    return [...new Set([...this.paths].flatMap((path) => /\/(\w+)-/.exec(path)?.[1] ?? []))];
  }

  has(hash: string, pod?: string): boolean {
    return pathsOf(hash, pod).some((path) => this.paths.has(path));
  }
}
