/** Lets a stopped node continue with its intact records when no peer or backup has the others (R6.1-12). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { metadataKey, podKey } from '../../core/schema/pod-records.ts';
import type { DiskRecord, DiskWrite } from '../../core/schema/disk-records.ts';
import { markWriteOf } from '../../core/rollback/mark.ts';
import { salvageWritesOf } from '../../core/voiding/salvage.ts';
import { LiveIds } from '../base/identity.ts';
import { refsOf } from './content-files.ts';
import { readKeys } from './key-files.ts';
import { inspectFolder } from './folder-inspection.ts';
import { clearLoss, LOG_PARTS, noteLoss, type Loss } from './loss.ts';
import { KEPT_RESERVE, MAX_LINE_WRITES, RecordLog } from './record-log.ts';
import { repairFiles } from './spare-files.ts';
import { checkStoredFormat, CONTENTS_FOLDER, listChunkFiles, RECORDS_FILE } from './stored-format.ts';
import { readAndMigrate } from '../../migrations/nodes/usage-log.ts';
import { UsageRepair } from './usage-repair.ts';

export interface SalvagedPod {
  readonly pod: string;
  /** The owner's id and number for the pod, or null if its policy is lost. */
  readonly name: { readonly owner: string; readonly number: number } | null;
  /** `stray-chunks`: no record lists some of its chunks, so its latest version may be lost. */
  readonly state: 'whole' | 'no-replica' | 'no-policy' | 'no-chunks' | 'no-key' | 'stray-chunks';
}

export interface Salvage {
  readonly loss: Loss;
  /** The number of intact, current records. */
  readonly records: number;
  readonly pods: readonly SalvagedPod[];
  /** False if the loss cannot include a revocation or a vote. */
  readonly voidsAccess: boolean;
}

/** Works out what `salvageFolder` would keep. It writes nothing. */
export function assessSalvage(folder: string): Salvage {
  checkStoredFormat(folder);
  const ids = new LiveIds([]);
  const log = new RecordLog(join(folder, RECORDS_FILE), ids);
  const loss = inspectFolder(folder);
  // An undamaged folder is salvaged because it was rolled back, which the node cannot detect.
  const voidsAccess =
    log.isPutBack || 'ledger' in loss || 'policies' in loss || Object.keys(loss).length === 0;
  const records = new Map<string, DiskRecord | null>(
    [...log.records].map(([key, { record }]) => [key, record]),
  );
  // These writes also rebuild lost policies from the replicas.
  if (voidsAccess) for (const { key, record } of voidingOf(log, ids)) records.set(key, record);
  return { loss, records: log.records.size, pods: assessPods(folder, records, ids), voidsAccess };
}

/** Keeps every intact record and every chunk, and accounts for the loss. It can be repeated after an interruption. */
export async function salvageFolder(
  folder: string,
  report: (progress: string) => void = () => undefined,
): Promise<Salvage> {
  repairFiles(folder);
  const salvage = assessSalvage(folder);
  const { usage, ledger = 'a salvage was interrupted' } = salvage.loss;
  if (salvage.voidsAccess) noteLoss(folder, LOG_PARTS, ledger);
  const repair = new UsageRepair(folder);
  if (usage !== undefined && repair.findDamage(Infinity) !== null) {
    noteLoss(folder, ['usage'], usage);
    repair.rebuild(report);
  }
  if (salvage.voidsAccess) {
    const ids = new LiveIds([]);
    const log = readAndMigrate(folder, ids, report);
    // The node keeps chunks without a record for as long as this copy exists.
    if (salvage.pods.some(({ state }) => state !== 'whole')) log.preserve();
    await appendVoiding(log, ids);
  }
  clearLoss(folder);
  return salvage;
}

/** Voids the grants and API keys that were issued until now. The node must be stopped. */
export async function voidEarlierAccess(folder: string): Promise<void> {
  const ids = new LiveIds([]);
  const log = readAndMigrate(folder, ids, () => undefined);
  if (log.loss !== null) noteLoss(folder, LOG_PARTS, log.loss);
  await appendVoiding(log, ids);
}

function voidingOf({ records }: RecordLog, ids: LiveIds): DiskWrite[] {
  return salvageWritesOf(
    ids,
    [...records].map(([key, { record }]) => ({ key, record })),
    Date.now() * 1_000,
  );
}

async function appendVoiding(log: RecordLog, ids: LiveIds): Promise<void> {
  const writes = voidingOf(log, ids);
  await log.forgetStale([markWriteOf(ids)]);
  while (writes.length > 0) await log.append(writes.splice(0, MAX_LINE_WRITES), KEPT_RESERVE.none);
}

function assessPods(
  folder: string,
  records: ReadonlyMap<string, DiskRecord | null>,
  ids: LiveIds,
): SalvagedPod[] {
  const files = listChunkFiles(folder);
  const keyIds = new Set(readKeys(folder).map(({ keyId }) => keyId));
  const replicas = [...records].flatMap(([key, record]) =>
    record?.pod && key === podKey(record.pod.pod) ? record.pod.pod : [],
  );
  return [...new Set([...replicas, ...files.keys()])].flatMap((pod) => {
    const { policy, deletion } = records.get(metadataKey(pod))?.podMetadata ?? {};
    if (deletion) return [];
    const replica = records.get(podKey(pod)) ?? null;
    const refs = refsOf(replica);
    const hashes = new Set(refs.map(({ hash }) => hash));
    const stored = files.get(pod) ?? new Set();
    // Stored formats 1 to 4 name a chunk by its hash alone.
    const isStored = (hash: string): boolean =>
      stored.has(hash) || existsSync(join(folder, CONTENTS_FOLDER, hash));
    let state: SalvagedPod['state'] = 'whole';
    if (replica === null) state = 'no-replica';
    else if (!policy) state = 'no-policy';
    else if (![...hashes].every(isStored)) state = 'no-chunks';
    else if (refs.some(({ keyId }) => keyId !== 0 && !keyIds.has(keyId))) state = 'no-key';
    else if ([...stored].some((hash) => !hashes.has(hash))) state = 'stray-chunks';
    const name = policy ? { owner: ids.idOf(policy.terms.owner), number: policy.terms.number } : null;
    return { pod, name, state };
  });
}
