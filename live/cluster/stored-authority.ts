/** Reads the operators and removals that votes have decided from nodes' record logs. The nodes may be running. */
import { join } from 'node:path';
import { findActiveEffects } from '../../core/governance/rules/effects.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { beginChain, extendChain, findCharterError, type Chain } from '../../core/governance/log/chain.ts';
import { governanceRecordShape } from '../../core/governance/state.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { withOperatorTerms } from '../../core/trust/genesis.ts';
import type { LiveIds } from '../base/identity.ts';
import { RecordLog } from '../devices/record-log.ts';
import { RECORDS_FILE, UnknownFormat } from '../devices/stored-format.ts';

/** Returns the genesis record as amended by the longest decision log in these node folders. */
export function readAuthority(folders: readonly string[], genesis: Genesis, ids: LiveIds): Genesis {
  const chains = folders.flatMap((folder) => readChain(folder, genesis, ids) ?? []);
  const [longest] = chains.sort((left, right) => right.height - left.height);
  if (longest === undefined) return genesis;
  const { terms, removedNodes } = findActiveEffects(longest, Date.now() * 1_000);
  return withOperatorTerms(genesis, terms, removedNodes);
}

export function readLog(folder: string, ids: LiveIds): RecordLog | null {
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
    if (charter && findCharterError(ids, genesis, charter) === null)
      chain = beginChain(ids, genesis, charter);
    else if (decision && chain !== null && decision.entry.height === chain.height + 1)
      chain = extendChain(ids, chain, decision);
  }
  return chain;
}
