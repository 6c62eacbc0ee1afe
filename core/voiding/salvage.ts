/** The changes that a driver makes to a stopped node's records, so that the node can run without the lost ones (R6.1-12). */
import { readDocument, writeDocument } from '../kernel/document-codec.ts';
import type { Pure } from '../kernel/peers.ts';
import { NO_CONSENT_LOG, versionOf } from '../pods/metadata/metadata.ts';
import {
  outlivesBackup,
  recordOf,
  type DiskEntry,
  type DiskRecord,
  type DiskWrite,
} from '../schema/disk-records.ts';
import { KNOWN_HOSTS_KEY, metadataKey } from '../schema/pod-records.ts';
import { voiding, VOIDING_KEY, voidingShape } from './voiding.ts';

type Records = ReadonlyMap<string, DiskRecord>;

/**
 * Returns the writes that salvage a node with these intact records. The first voids all grants and API keys up to
 * `wallUs`. The others give the node a new epoch, and restore lost policies from the replicas' records.
 */
export function salvageWritesOf(pure: Pure, intact: readonly DiskEntry[], wallUs: number): DiskWrite[] {
  const records: Records = new Map(intact.map(({ key, record }) => [key, record]));
  const unsafe = intact.filter(({ record }) => !outlivesBackup(record));
  return [
    voidingWriteOf(pure, records, wallUs),
    ...unsafe.map(({ key }) => ({ key, record: null })),
    ...intact.flatMap(({ record }) => policyWriteOf(records, record) ?? []),
  ];
}

/** The clock may have been reset with the machine, so the time is never before one that the records show. */
function voidingWriteOf(pure: Pure, records: Records, nowWallUs: number): DiskWrite {
  const key = `${voiding.name}/${VOIDING_KEY}`;
  const stored = records.get(key)?.feature?.document;
  const earlier = stored === undefined ? null : readDocument(pure, voidingShape, stored);
  const seenWallUs = records.get(KNOWN_HOSTS_KEY)?.knownHosts?.seenWallUs ?? 0;
  const wallUs = Math.max(nowWallUs, earlier?.wallUs ?? 0, earlier?.keysWallUs ?? 0, seenWallUs);
  const document = writeDocument(pure, voidingShape, { wallUs, keysWallUs: null });
  return { key, record: recordOf({ feature: { feature: voiding.name, document } }) };
}

/** Returns the write of a replica's policy, if the pod's metadata is lost or has an older one. */
function policyWriteOf(records: Records, { pod: replica }: DiskRecord): DiskWrite | null {
  if (!replica?.policy) return null;
  const { pod, policy } = replica;
  const key = metadataKey(pod);
  const known = records.get(key)?.podMetadata ?? {
    pod,
    policy: null,
    deletion: null,
    consentLog: NO_CONSENT_LOG,
  };
  if (known.deletion !== null || versionOf(known) >= policy.terms.version) return null;
  return { key, record: recordOf({ podMetadata: { ...known, policy } }) };
}
