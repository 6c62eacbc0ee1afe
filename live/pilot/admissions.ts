/** Signs the documents of `watershed live` as `cluster sign` does, with the operator keys in the federation's folder. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { findInForce } from '../../core/governance/rules/effects.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { beginChain, extendChain, findCharterFault, type Chain } from '../../core/governance/log/chain.ts';
import { governanceRecordShape } from '../../core/governance/state.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Certificate, Genesis } from '../../core/schema/admission-documents.ts';
import { EXPERIMENTAL } from '../../core/trust/attestation.ts';
import { genesisHash, presentSinceWallUs, withOperatorTerms } from '../../core/trust/genesis.ts';
import { hasIdentity, readIdentity, type LiveIds } from '../base/identity.ts';
import { endorse, grantsOf } from '../../core/board/batches.ts';
import type { Batch, BatchTerms } from '../../core/board/shapes.ts';
import { RecordLog } from '../devices/record-log.ts';
import { RECORDS_FILE, UnknownFormat } from '../devices/stored-format.ts';
import { signerOf } from '../cluster/live-board.ts';

export const DAY_MS = 24 * 3_600_000;
/** Lifetime of an admission certificate. It is renewed when half of it has passed. */
export const ADMISSION_MS = 365 * DAY_MS;

/** Returns true if a document has less than half an admission's lifetime left. */
export function expiresSoon({ untilWallUs }: Pick<Certificate, 'untilWallUs'>): boolean {
  return untilWallUs / 1_000 - Date.now() < ADMISSION_MS / 2;
}

/** Too few operators have their key in the federation's folder. */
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
  // The cluster's attestor sets the trust level, so the admission itself grants none.
  const admissions = [{ subject, name: '', trust: EXPERIMENTAL, runBy: '' }];
  const signers = { ...authority, need: 'an admission needs', role: 'operators in office' };
  return grantsOf(signBatch(federation, authority, { admissions }, signers, ids))[0]!.certificate;
}

/**
 * Signs a cluster record or peerings. The clusters of `watershed live` know only each other's founders, so founders
 * sign, and those who are still in office come first. Throws MissingOperators.
 */
export function signAsFounders(
  federation: string,
  { founding, authority }: { readonly founding: Genesis; readonly authority: Genesis },
  contents: Partial<Pick<BatchTerms, 'record' | 'peerings'>>,
  ids: LiveIds,
): Batch {
  const isOut = (operator: Peer): number => Number(!authority.operators.includes(operator));
  const operators = founding.operators.toSorted((left, right) => isOut(left) - isOut(right));
  const need = `a new ${contents.record === undefined ? 'peering' : 'cluster record'} needs`;
  return signBatch(federation, authority, contents, { ...founding, operators, need, role: 'founders' }, ids);
}

/** The first `threshold` operators whose keys are present sign. `need` and `role` are for the error message. */
interface Signers extends Pick<Genesis, 'operators' | 'threshold'> {
  readonly need: string;
  readonly role: string;
}

function signBatch(
  federation: string,
  authority: Genesis,
  contents: Partial<BatchTerms>,
  { operators, threshold, need, role }: Signers,
  ids: LiveIds,
): Batch {
  const folder = join(federation, 'operators', authority.cluster);
  const found = existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
  const present = found.filter(hasIdentity).map(readIdentity);
  const keys = operators.flatMap((operator) => present.find(({ id }) => id === ids.idOf(operator)) ?? []);
  if (keys.length < threshold)
    throw new MissingOperators(
      `${need} ${threshold} of the keys of the ${role}, but ${folder} has ${keys.length}; copy their key folders there`,
    );
  const nowUs = Date.now() * 1_000;
  const terms: BatchTerms = {
    genesis: genesisHash(ids, authority),
    // The start is a day back in case the clock is corrected, but never before these operators took office.
    fromWallUs: Math.max(nowUs - DAY_MS * 1_000, presentSinceWallUs(authority)),
    untilWallUs: nowUs + ADMISSION_MS * 1_000,
    ...{ admissions: [], record: null, peerings: [], revocations: [] },
    ...contents,
  };
  const endorsements = keys
    .slice(0, threshold)
    .flatMap((key) => endorse(terms, signerOf(key, ids)).endorsements);
  return { terms, endorsements, isComplete: true };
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
