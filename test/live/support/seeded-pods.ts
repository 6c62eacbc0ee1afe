/** Fills the folders of stopped hosts with pods, which is much faster than writing them through a gateway. */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ref } from '../../../core/kernel/shape.ts';
import { NO_CONSENT_LOG } from '../../../core/pods/metadata/metadata.ts';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { EMPTY_COPY, metadataKey, podKey } from '../../../core/schema/pod-records.ts';
import { CHUNK_BYTES } from '../../../core/schema/pod-version.ts';
import { hashBytes, readIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { chunkPathOf } from '../../../live/devices/chunk-files.ts';
import { RecordLog } from '../../../live/devices/record-log.ts';
import { CONTENTS_FOLDER, RECORDS_FILE } from '../../../live/devices/stored-format.ts';
import type { Host } from '../hosts.ts';
import { seededBytes, type PodCluster } from './pod-cluster.ts';
import { AT_HOME } from '../../support/pods.ts';

/** Gives each of the `holders` one unencrypted pod of each size, numbered from `first`. A pod's number is its seed. */
export async function seedPods(
  cluster: PodCluster,
  holders: readonly Host[],
  sizes: readonly number[],
  first = 1,
) {
  const owner = new PodOwner(readIdentity(cluster.key), [holders[0].url]);
  const log = new RecordLog(join(holders[0].folder, RECORDS_FILE), owner.ids);
  const host = owner.ids.peerOf(holders[0].id);
  for (const { folder } of holders) mkdirSync(join(folder, CONTENTS_FOLDER), { recursive: true });
  let lines = '';
  for (const [i, size] of sizes.entries()) {
    const n = first + i;
    const pod = owner.podId(first + i);
    const source = seededBytes(first + i, size);
    const chunks: Ref[] = [];
    for (let at = 0; at < size; at += CHUNK_BYTES) {
      const bytes = await source.read(at, Math.min(size, at + CHUNK_BYTES));
      const hash = hashBytes(bytes);
      for (const { folder } of holders) writeFileSync(join(folder, chunkPathOf(pod, hash)), bytes);
      chunks.push({ hash, sizeBytes: bytes.length, keyId: 0 });
    }
    const policy = owner.signPolicy(n, 1, 'eu/fr', AT_HOME);
    const request = { writer: owner.peer, writerBoot: 1, n };
    const content = chunks.pop()!;
    const version = {
      content,
      chunks: chunks.length === 0 ? null : chunks,
      ...request,
      dot: { host, epoch: 1, n },
      context: [],
      wallUs: policy.terms.sinceWallUs - 60e6,
    };
    const copy = { ...EMPTY_COPY, versions: [version], recent: [request] };
    lines += log.lineOf([
      {
        key: metadataKey(pod),
        record: recordOf({ podMetadata: { pod, policy, deletion: null, consentLog: NO_CONSENT_LOG } }),
      },
      { key: podKey(pod), record: recordOf({ pod: { pod, copy } }) },
    ]);
  }
  for (const { folder } of holders) appendFileSync(join(folder, RECORDS_FILE), lines);
}
