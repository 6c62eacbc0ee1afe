/** Reads what an earlier start of `watershed live`, of any release, left in the nodes' folders. The nodes may be running. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LiveIds } from '../base/identity.ts';
import { AFFILIATION_KEY } from '../../core/schema/disk-records.ts';
import { readState, type ClusterState } from '../cluster/state-file.ts';
import { documentsFromJson, readDocuments, type Documents } from '../folder/documents.ts';
import { OLD_CONFIG_FILE, readSettings } from '../folder/settings.ts';
import { readLog } from '../cluster/stored-authority.ts';

export interface StoredNode {
  /** A port is 0 if it is unknown. */
  readonly userPort: number;
  readonly peerPort: number;
  readonly roles: readonly string[];
  readonly region: string;
  readonly documents: Documents | null;
  /** Null in a folder of a release up to 0.2.0. */
  readonly state: ClusterState | null;
}

interface OldConfig {
  readonly port?: number;
  readonly node?: { readonly manifest?: { readonly types: string[]; readonly region: string } };
}

/** A damaged file counts as missing, because the launcher can write each of them again. */
export function readStoredNode(folder: string, ids: LiveIds): StoredNode {
  const settings = attempt(() => readSettings(folder));
  const old = attempt(() => JSON.parse(readFileSync(join(folder, OLD_CONFIG_FILE), 'utf8')) as OldConfig);
  return {
    userPort: settings?.users?.port ?? old?.port ?? 0,
    peerPort: settings?.address?.port ?? 0,
    roles: settings?.roles ?? old?.node?.manifest?.types ?? [],
    region: settings?.region ?? old?.node?.manifest?.region ?? '',
    documents:
      attempt(() => readDocuments(folder, ids)) ??
      // Release 0.1.0 stored the documents only in config.json.
      attempt(() => documentsFromJson({ ...old?.node, format: 1 }, ids, OLD_CONFIG_FILE)),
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
