/** `cluster.json` in a node's folder: its copy of the board, and the invitations that it has issued. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ids } from '../../core/kernel/peers.ts';
import { flag, list, record, type Of } from '../../core/kernel/shape.ts';
import { fieldsOf, fromJson, JsonError, parseJson } from '../base/json-shape.ts';
import { writeWithSpare } from '../devices/spare-files.ts';
import { issuedInvitationShape, MAX_INVITATIONS } from './invitations.ts';
import { boardShape, jsonOf } from '../../core/board/shapes.ts';

const CLUSTER_FILE = 'cluster.json';
const FORMAT = 1;

const stateShape = record({
  board: boardShape,
  invitations: list(issuedInvitationShape, MAX_INVITATIONS),
  /** True from `node leave` until the next `node join`. */
  hasLeft: flag,
});
export type ClusterState = Of<typeof stateShape>;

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
  const text = `${JSON.stringify({ format: FORMAT, ...(jsonOf(stateShape, state, ids) as object) })}\n`;
  writeWithSpare(folder, CLUSTER_FILE, text);
}
