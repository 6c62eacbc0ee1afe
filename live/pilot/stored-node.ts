/** Reads what an earlier start of `watershed live` left in the nodes' folders. The nodes may be running. */
import type { LiveIds } from '../base/identity.ts';
import { AFFILIATION_KEY } from '../../core/schema/disk-records.ts';
import { readState, type ClusterState } from '../cluster/state-file.ts';
import { documentsFromJson, readDocuments, type Documents } from '../folder/documents.ts';
import { readSettings } from '../folder/settings.ts';
import { readLog } from '../cluster/stored-authority.ts';
import { readConfigFile } from '../../migrations/nodes/pilots.ts';

export interface StoredNode {
  /** A port is 0 if it is unknown. */
  readonly userPort: number;
  readonly peerPort: number;
  readonly roles: readonly string[];
  readonly region: string;
  readonly documents: Documents | null;
  /** Null if the folder has no board. */
  readonly state: ClusterState | null;
}

/** A damaged file counts as missing, because the launcher can write each of them again. */
export function readStoredNode(folder: string, ids: LiveIds): StoredNode {
  const settings = attempt(() => readSettings(folder));
  const old = attempt(() => readConfigFile(folder));
  return {
    userPort: settings?.users?.port ?? old?.userPort ?? 0,
    peerPort: settings?.address?.port ?? 0,
    roles: settings?.roles ?? old?.roles ?? [],
    region: settings?.region ?? old?.region ?? '',
    documents:
      attempt(() => readDocuments(folder, ids)) ??
      attempt(() => documentsFromJson(old?.documents, ids, folder)),
    state: attempt(() => readState(folder, ids)),
  };
}

function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}

/** Returns whether a node has joined or left by an order. Without a board, only its records say so. */
export function readAffiliation(folder: string, ids: LiveIds): { hasJoined: boolean; hasLeft: boolean } {
  const affiliation = readLog(folder, ids)?.records.get(AFFILIATION_KEY)?.record.affiliation;
  return { hasJoined: Boolean(affiliation?.certificate), hasLeft: affiliation?.hasLeft === true };
}
