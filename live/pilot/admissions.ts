/** Signs the admissions of `watershed live` with the operator keys in the federation's folder. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { findInForce } from '../../core/governance/effects.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { beginChain, extendChain, findCharterFault, type Chain } from '../../core/governance/log/chain.ts';
import { governanceRecordShape } from '../../core/governance/state.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Certificate, Genesis } from '../../core/schema/admission-documents.ts';
import { presentSinceWallUs, withOperatorTerms } from '../../core/trust/genesis.ts';
import { certify } from '../../sim/base/configure.ts';
import { hasIdentity, readIdentity, signHash, type LiveIds } from '../base/identity.ts';
import { RecordLog } from '../devices/record-log.ts';
import { RECORDS_FILE, UnknownFormat } from '../devices/stored-format.ts';

export const DAY_MS = 24 * 3_600_000;
/** Lifetime of an admission certificate. It is renewed when half of it has passed. */
export const ADMISSION_MS = 365 * DAY_MS;

/** Too few operators in office have their key in the federation's folder. */
export class MissingOperators extends Error {
  override readonly name = 'MissingOperators';
}

/** Returns the genesis record as amended by the longest decision log in these node folders. The nodes may be running. */
export function readAuthority(folders: readonly string[], genesis: Genesis, ids: LiveIds): Genesis {
  const chains = folders.flatMap((folder) => readChain(folder, genesis, ids) ?? []);
  const [longest] = chains.sort((left, right) => right.height - left.height);
  if (longest === undefined) return genesis;
  const { terms, removedNodes } = findInForce(longest, Date.now() * 1_000);
  return withOperatorTerms(genesis, terms, removedNodes);
}

/** Returns a certificate that is valid from now, signed by the operators in office. Throws MissingOperators. */
export function signAdmission(
  federation: string,
  authority: Genesis,
  subject: Peer,
  ids: LiveIds,
): Certificate {
  const { cluster, operators, threshold } = authority;
  const folder = join(federation, 'operators', cluster);
  const found = readdirSync(folder).map((name) => join(folder, name));
  const keys = new Map(
    found
      .filter(hasIdentity)
      .map(readIdentity)
      .map((key) => [ids.peerOf(key.id), key]),
  );
  const signers = operators.filter((operator) => keys.has(operator));
  if (signers.length < threshold)
    throw new MissingOperators(
      `an admission needs the keys of ${threshold} operators in office, but ${folder} has ${signers.length}; copy their key folders there`,
    );
  const nowUs = Date.now() * 1_000;
  // The start is a day back in case the clock is corrected, but never before these operators took office.
  const fromWallUs = Math.max(nowUs - DAY_MS * 1_000, presentSinceWallUs(authority));
  const terms = { subject, fromWallUs, untilWallUs: nowUs + ADMISSION_MS * 1_000 };
  const sign = (signer: Peer, hash: string): string => signHash(keys.get(signer)!, hash);
  return certify(ids, authority, terms, sign, signers.slice(0, threshold));
}

function readChain(folder: string, genesis: Genesis, ids: LiveIds): Chain | null {
  let log: RecordLog;
  try {
    log = new RecordLog(join(folder, RECORDS_FILE), ids);
  } catch (error) {
    // Skip an unreadable log. The node reports the error itself when it starts.
    if (error instanceof UnknownFormat || (error as NodeJS.ErrnoException).syscall !== undefined) return null;
    throw error;
  }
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
