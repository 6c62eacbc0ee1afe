/** Reads what an earlier start of `watershed live`, of any release, left in the nodes' folders. The nodes may be running. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findActiveEffects } from '../../core/governance/rules/effects.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { beginChain, extendChain, findCharterFault, type Chain } from '../../core/governance/log/chain.ts';
import { governanceRecordShape } from '../../core/governance/state.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { withOperatorTerms } from '../../core/trust/genesis.ts';
import type { LiveIds } from '../base/identity.ts';
import { RecordLog } from '../devices/record-log.ts';
import { RECORDS_FILE, UnknownFormat } from '../devices/stored-format.ts';
import { AFFILIATION_KEY } from '../../core/schema/disk-records.ts';
import { readState, type ClusterState } from '../cluster/state-file.ts';
import { documentsFromJson, readDocuments, type Documents } from '../folder/documents.ts';
import { OLD_CONFIG_FILE, readSettings } from '../folder/settings.ts';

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

/** Returns the genesis record as amended by the longest decision log in these node folders. */
export function readAuthority(folders: readonly string[], genesis: Genesis, ids: LiveIds): Genesis {
  const chains = folders.flatMap((folder) => readChain(folder, genesis, ids) ?? []);
  const [longest] = chains.sort((left, right) => right.height - left.height);
  if (longest === undefined) return genesis;
  const { terms, removedNodes } = findActiveEffects(longest, Date.now() * 1_000);
  return withOperatorTerms(genesis, terms, removedNodes);
}

function readLog(folder: string, ids: LiveIds): RecordLog | null {
  try {
    return new RecordLog(join(folder, RECORDS_FILE), ids);
  } catch (error) {
    // Skip an unreadable log. The node reports the error itself when it starts.
    if (error instanceof UnknownFormat || (error as NodeJS.ErrnoException).syscall !== undefined) return null;
    throw error;
  }
}

function readChain(folder: string, genesis: Genesis, ids: LiveIds): Chain | null {
  const log = readLog(folder, ids);
  if (log === null) return null;
  let chain: Chain | null = null;
  // The keys sort the charter first, and then the decisions by height.
  for (const key of [...log.records.keys()].sort()) {
    const stored = log.records.get(key)!.record.feature;
    if (!stored || !new RegExp(`^governance/${CLUSTER}/(charter|decision)`).test(key)) continue;
    const { charter, decision } = readDocument(ids, governanceRecordShape, stored.document)?.document ?? {};
    if (charter && findCharterFault(ids, genesis, charter) === null)
      chain = beginChain(ids, genesis, charter);
    else if (decision && chain !== null && decision.entry.height === chain.height + 1)
      chain = extendChain(ids, chain, decision);
  }
  return chain;
}
