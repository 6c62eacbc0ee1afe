/** `cluster.json` in a node's folder: its copy of the board, and the invitations that it has issued. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ids } from '../../core/kernel/peers.ts';
import {
  flag,
  list,
  peer,
  record,
  trailingField,
  type Of,
  type WithOptional,
} from '../../core/kernel/shape.ts';
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { trustDocumentShape } from '../../core/board/trust-documents.ts';
import { fieldsOf, fromJson, JsonError, parseJson } from '../base/json-shape.ts';
import { onDiskThread } from '../devices/disk-thread.ts';
import { writeWithSpare } from '../devices/spare-files.ts';
import { issuedInvitationShape, MAX_INVITATIONS } from './invitations.ts';
import { boardShape, jsonOf, MAX_BATCHES } from '../../core/board/shapes.ts';

const CLUSTER_FILE = 'cluster.json';
const FORMAT = 1;

const heldShape = record({ sender: peer, document: trustDocumentShape });
export type HeldTrust = Of<typeof heldShape>;

const stateShape = record({
  board: boardShape,
  invitations: list(issuedInvitationShape, MAX_INVITATIONS),
  /** True from `node leave` until the next `node join`. */
  hasLeft: flag,
  /** What operators have resubmitted to a closed node (resubmitted-trust.ts). */
  held: trailingField(list(heldShape, MAX_OPERATORS * MAX_BATCHES)),
});
export type ClusterState = WithOptional<Of<typeof stateShape>, 'held'>;

/** Returns null for a node that has no such file. Throws JsonError if the file is damaged. */
export function readState(folder: string, ids: Ids): ClusterState | null {
  const path = join(folder, CLUSTER_FILE);
  if (!existsSync(path)) return null;
  const fields = fieldsOf(parseJson(readFileSync(path), path), path);
  if (fields['format'] !== FORMAT)
    throw new JsonError(`${path}: this release reads format ${FORMAT} only; upgrade Watershed`);
  return fromJson(stateShape, fields, ids, path);
}

export function writeState(folder: string, state: ClusterState, ids: Ids): void {
  writeWithSpare(folder, CLUSTER_FILE, textOf(state, ids));
}

/** Like `writeState`, but does not block. */
export function writeStateLater(folder: string, state: ClusterState, ids: Ids): Promise<void> {
  return onDiskThread('writeWithSpare', folder, CLUSTER_FILE, textOf(state, ids));
}

function textOf(state: ClusterState, ids: Ids): string {
  return `${JSON.stringify({ format: FORMAT, ...(jsonOf(stateShape, { held: null, ...state }, ids) as object) })}\n`;
}
