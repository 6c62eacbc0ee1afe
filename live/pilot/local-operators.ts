/** Signs a cluster's board as `cluster sign` does, with the operators' keys in the federation's folder. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { endorse, type Grant } from '../../core/board/batches.ts';
import {
  batchShape,
  DAY_US,
  jsonOf,
  MAX_AHEAD_US,
  type Batch,
  type BatchTerms,
} from '../../core/board/shapes.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { presentSinceWallUs } from '../../core/trust/genesis.ts';
import { hasIdentity, LiveIds, readIdentity } from '../base/identity.ts';
import { liveBoard, signerOf, wallUs, type LiveBoard } from '../cluster/live-board.ts';
import { callAdmin } from '../folder/admin-socket.ts';
import { readAuthority } from '../cluster/stored-authority.ts';
import { readStoredNode, type StoredNode } from './stored-node.ts';
import { explain } from '../../core/wording/reason.ts';
import { isDraftFor } from '../../core/board/drafts.ts';

const ADMISSION_US = 365 * DAY_US;
/** A document is renewed when it has less than this time left. */
export const RENEWAL_US = ADMISSION_US / 2;

/** Too few operators have their key in the federation's folder. */
export class MissingOperators extends Error {
  override readonly name = 'MissingOperators';
}

/** Merges the copies of a cluster's board in its nodes' folders. It skips whatever belongs to another genesis record. */
export function readBoard(
  nodes: readonly { readonly folder: string; readonly stored: StoredNode }[],
  genesis: Genesis,
  ids: LiveIds,
): LiveBoard {
  const authority = readAuthority(
    nodes.map(({ folder }) => folder),
    genesis,
    ids,
  );
  const board = liveBoard(ids, () => authority);
  const copies = nodes.flatMap(({ stored }) => stored.state?.board ?? []);
  // `adopt` keeps the last of two versions.
  return board.adopt({
    drafts: copies
      .flatMap(({ drafts }) => drafts ?? [])
      .filter(({ terms }) => isDraftFor(terms, board.genesis, authority))
      .sort((left, right) => left.endorsements.length - right.endorsements.length),
    cards: copies
      .flatMap(({ cards }) => cards.filter((card) => card.genesis === board.genesis))
      .sort((left, right) => left.issuedWallUs - right.issuedWallUs),
    batches: copies
      .flatMap(({ batches }) => batches)
      .filter(({ terms }) => terms.genesis === board.genesis && terms.fromWallUs < wallUs() + MAX_AHEAD_US)
      .sort((left, right) => left.endorsements.length - right.endorsements.length),
    partners: copies
      .flatMap(({ partners }) => partners.filter(({ report }) => report.to === board.genesis))
      .sort((left, right) => left.report.issuedWallUs - right.report.issuedWallUs),
  });
}

/** Returns true if an admission expires soon, or if the operators have changed since it was signed. */
export function isDue({ authority }: LiveBoard, { certificate }: Grant, withinUs = RENEWAL_US): boolean {
  return (
    certificate.untilWallUs - wallUs() < withinUs || certificate.fromWallUs < presentSinceWallUs(authority)
  );
}

/** Adds a batch to the board. Throws MissingOperators. */
export function signBatch(federation: string, board: LiveBoard, contents: Partial<BatchTerms>): Batch {
  const { ids, authority } = board;
  const { cluster, operators, threshold } = authority;
  const folder = join(federation, 'operators', cluster);
  const found = existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
  const present = found.filter(hasIdentity).map((one) => signerOf(readIdentity(one), ids));
  const signers = operators.flatMap((operator) => present.find(({ peer }) => peer === operator) ?? []);
  if (signers.length < threshold)
    throw new MissingOperators(
      `signing for ${cluster} needs the keys of ${threshold} of its operators in office, but ${folder} has ${signers.length}; copy their key folders there`,
    );
  const lastUs = board.complete.at(-1)?.terms.fromWallUs ?? 0;
  const terms: BatchTerms = {
    genesis: board.genesis,
    // The start is a day back in case the clock is corrected, but within the current term and after every earlier batch.
    fromWallUs: Math.max(wallUs() - DAY_US, presentSinceWallUs(authority), lastUs + 1),
    untilWallUs: wallUs() + ADMISSION_US,
    admissions: [],
    record: null,
    peerings: [],
    revocations: [],
    ...contents,
  };
  // Every operator signs, so that the nodes keep their trust levels if one is removed.
  const endorsements = signers.flatMap((signer) => endorse(terms, signer).endorsements);
  const batch = { terms, endorsements, isComplete: true };
  const error = board.mergeBatch(batch);
  if (error !== null) throw new Error(`the board of ${cluster} refuses a new batch: ${explain(error)}`);
  return batch;
}

/** Renews a cluster's admissions that are due, through its running nodes in `folders`. Returns their number. */
export async function renewAdmissions(
  federation: string,
  folders: readonly string[],
  withinUs?: number,
): Promise<number> {
  const ids = new LiveIds([]);
  const nodes = folders.map((folder) => ({ folder, stored: readStoredNode(folder, ids) }));
  const [genesis] = nodes.flatMap(({ stored }) => stored.documents?.genesis ?? []);
  if (genesis === undefined) return 0;
  const board = readBoard(nodes, genesis, ids);
  const admissions = board.members.flatMap(({ grant, card }) =>
    card && isDue(board, grant, withinUs) ? [grant] : [],
  );
  if (admissions.length === 0) return 0;
  const batches = [jsonOf(batchShape, signBatch(federation, board, { admissions }), ids)];
  await Promise.all(folders.map((folder) => callAdmin(folder, 'POST', '/v1/cluster', { batches })));
  return admissions.length;
}
