/** Stopped hosts whose folders hold one member's library, written directly in the form that `pod upload-folder` leaves. */
import {
  appendFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { NO_CONSENT_LOG } from '../../core/pods/metadata/metadata.ts';
import { recordOf, type DiskWrite } from '../../core/schema/disk-records.ts';
import { ciphertextBindingHash, deletionHash } from '../../core/schema/pod-documents.ts';
import { EMPTY_COPY, metadataKey, podKey } from '../../core/schema/pod-records.ts';
import { hashBytes, readIdentity, signHash } from '../../live/base/identity.ts';
import { DetailsCipher } from '../../live/client/pod-details.ts';
import { PodOwner } from '../../live/client/pod-owner.ts';
import { chunkPathOf } from '../../live/devices/chunk-files.ts';
import { createKey, encryptContent, idOfKey } from '../../live/devices/encryption.ts';
import { keyFileName, KEYS_FOLDER } from '../../live/devices/key-files.ts';
import { RecordLog } from '../../live/devices/record-log.ts';
import { CONTENTS_FOLDER, RECORDS_FILE } from '../../live/devices/stored-format.ts';
import { Host } from '../../test/live/hosts.ts';
import { PodCluster } from '../../test/live/support/pod-cluster.ts';
import { AT_HOME } from '../../test/support/pods.ts';
import { say } from './progress.ts';

export interface LibraryPlan {
  readonly files: number;
  readonly deleted: number;
  readonly hosts: number;
}

const BATCH = 500;

/** Returns the hosts and the member's key. A library that is already in `cache` is used again. */
export async function openLibrary(cache: string, plan: LibraryPlan): Promise<{ hosts: Host[]; key: string }> {
  const root = join(cache, `${plan.files}-${plan.deleted}-${plan.hosts}`);
  if (!existsSync(root)) await createLibrary(root, plan);
  const saved = JSON.parse(readFileSync(join(root, 'hosts.json'), 'utf8')) as Pick<Host, 'name' | 'ports'>[];
  const hosts = saved.map((one) => Object.assign(new Host(), one, { folder: join(root, one.name) }));
  return { hosts, key: join(root, 'key-user') };
}

async function createLibrary(root: string, plan: LibraryPlan): Promise<void> {
  const cluster = new PodCluster({ storageBytes: 1e10 });
  try {
    await cluster.form(['a', 'b', 'c'].slice(0, plan.hosts));
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    await fill(cluster, plan);
    const saved = cluster.nodes.map(({ name, ports }) => ({ name, ports }));
    writeFileSync(join(cluster.hosts.root, 'hosts.json'), JSON.stringify(saved));
    // A node would take a copy of its folder for a restored backup.
    renameSync(cluster.hosts.root, root);
  } finally {
    await cluster.close();
  }
}

async function fill({ nodes, key: keyFolder }: PodCluster, { files, deleted }: LibraryPlan): Promise<void> {
  const [first, ...others] = nodes;
  const owner = new PodOwner(readIdentity(keyFolder), [first.url]);
  const { ids, peer, identity } = owner;
  const cipher = new DetailsCipher(identity);
  const log = new RecordLog(join(first.folder, RECORDS_FILE), ids);
  const host = ids.peerOf(first.id);
  for (const { folder } of nodes) mkdirSync(join(folder, CONTENTS_FOLDER), { recursive: true });

  function writeEverywhere(path: string, bytes: Uint8Array): void {
    writeFileSync(join(first.folder, path), bytes, { mode: 0o600 });
    for (const { folder } of others) linkSync(join(first.folder, path), join(folder, path));
  }

  function tombstoneOf(number: number): DiskWrite[] {
    const pod = owner.podId(number);
    const deletion = { owner: peer, number, signature: signHash(identity, deletionHash(ids, peer, number)) };
    return [
      {
        key: metadataKey(pod),
        record: recordOf({ podMetadata: { pod, policy: null, deletion, consentLog: NO_CONSENT_LOG } }),
      },
    ];
  }

  async function storeFile(number: number, n: number): Promise<DiskWrite[]> {
    const pod = owner.podId(number);
    const policy = owner.signPolicy(number, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true });
    const wallUs = policy.terms.sinceWallUs;
    const plain = Buffer.from(`photo ${n}`);
    const key = createKey();
    const bound = ciphertextBindingHash(ids, pod, peer, wallUs, n, { index: 0, isLast: true });
    const bytes = encryptContent(key, plain, pod, bound);
    const content = { hash: hashBytes(bytes), sizeBytes: bytes.length, keyId: idOfKey(key) };
    writeEverywhere(chunkPathOf(pod, content.hash), bytes);
    writeEverywhere(join(KEYS_FOLDER, keyFileName(pod, content.keyId)), key);
    const details = await cipher.encrypt(number, {
      name: `IMG_${n}.jpg`,
      folder: `Photos/${Math.floor(n / 1_000)}`,
      type: 'image/jpeg',
      modifiedMs: Date.now(),
      sizeBytes: plain.length,
      sha256: hashBytes(plain),
    });
    const request = { writer: peer, writerBoot: wallUs, n };
    const version = { content, dot: { host, epoch: 1, n: 1 }, context: [], ...request, wallUs, details };
    const copy = { ...EMPTY_COPY, versions: [version], recent: [request] };
    return [
      {
        key: metadataKey(pod),
        record: recordOf({ podMetadata: { pod, policy, deletion: null, consentLog: NO_CONSENT_LOG } }),
      },
      { key: podKey(pod), record: recordOf({ pod: { pod, copy, policy } }) },
    ];
  }

  async function lineOf(n: number): Promise<string> {
    const number = parseInt(hashBytes(`${n}`).slice(0, 12), 16);
    return log.lineOf(n < files ? await storeFile(number, n) : tombstoneOf(number));
  }

  for (let done = 0; done < files + deleted; done += BATCH) {
    if (done % 50_000 === 0) say(`writing pod ${done + 1} of ${files + deleted}`);
    const length = Math.min(BATCH, files + deleted - done);
    const lines = await Promise.all(Array.from({ length }, (_, i) => lineOf(done + i)));
    for (const { folder } of nodes) appendFileSync(join(folder, RECORDS_FILE), lines.join(''));
  }
}
