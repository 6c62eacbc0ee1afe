/** The file in which operators pass a ledger entry or a charter around to sign it. */
import { draftsShape, jsonOf, type Draft } from '../../core/board/shapes.ts';
import { upgradeDraftFile, type DraftDefaults } from '../../migrations/nodes/draft-files.ts';
import type { LiveIds } from '../base/identity.ts';
import { fieldsOf, fromJson, JsonError } from '../base/json-shape.ts';

const FORMAT = 2;

export interface DraftFile {
  /** Its signatures are not verified. */
  readonly draft: Draft;
  /** For a charter, the cluster's decision log as JSON, so that operators can read and sign it offline. */
  readonly decisions?: unknown;
}

/** Throws JsonError. `what` names the file in errors. */
export function readDraftFile(
  json: unknown,
  ids: LiveIds,
  what: string,
  defaults?: DraftDefaults,
): DraftFile {
  const fields = fieldsOf(json, what);
  const upgraded = upgradeDraftFile(fields, ids, what, defaults);
  if (upgraded !== null) return upgraded;
  const { format, drafts, decisions } = fields;
  const [draft] = format === FORMAT ? fromJson(draftsShape, drafts, ids, `${what}: drafts`) : [];
  if (draft === undefined || (draft.terms.charter === null) === (draft.terms.entry === null))
    throw new JsonError(`${what}: expected a file from \`watershed ledger\` or \`watershed charter\``);
  return { draft, decisions };
}

export function formatDraftFile({ draft, decisions }: DraftFile, ids: LiveIds): Buffer {
  const json = { format: FORMAT, drafts: jsonOf(draftsShape, [draft], ids), decisions };
  return Buffer.from(`${JSON.stringify(json, null, 1)}\n`);
}
