/**
 * An operator's own choices in forks, in its key folder. Each is stored before it is sent. Otherwise the operator could
 * choose again at a node that lacks it, and complete two settlements (core/governance/log/settlement.ts).
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Resolution } from '../../core/governance/documents/documents.ts';
import { documentOf } from '../../core/governance/log/archive.ts';
import { documentJson, readDocument } from '../../core/governance/log/exported-log.ts';
import { writeDurably } from '../base/durable-file.ts';
import type { LiveIds } from '../base/identity.ts';
import { fieldsOf, JsonError, parseJson } from '../base/json-shape.ts';
import { withLock } from '../base/lock.ts';

const FILE = 'choices.json';
const FORMAT = 1;

export function readOwnChoices(folder: string, ids: LiveIds): Resolution[] {
  const path = join(folder, FILE);
  if (!existsSync(path)) return [];
  const { format, documents } = fieldsOf(parseJson(readFileSync(path), path), path);
  if (format !== FORMAT || !Array.isArray(documents))
    throw new JsonError(`${path}: expected choices of format ${FORMAT}`);
  return documents.flatMap((one, i) => readDocument(one, ids, `${path}: documents[${i}]`).resolution ?? []);
}

/** Stores the choices that `choose` signs, given the earlier ones, and returns all. No other command chooses meanwhile. */
export function addOwnChoices(
  folder: string,
  ids: LiveIds,
  choose: (earlier: readonly Resolution[]) => Resolution[],
): Resolution[] {
  const path = join(folder, FILE);
  return withLock(`${path}.lock`, () => {
    const earlier = readOwnChoices(folder, ids);
    const all = [...earlier, ...choose(earlier)];
    const documents = all.map((resolution) => documentJson(documentOf({ resolution }), ids));
    writeDurably(path, `${JSON.stringify({ format: FORMAT, documents })}\n`, 0o600);
    return all;
  });
}
