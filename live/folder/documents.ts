/**
 * `documents.json` in a node's folder: the signed documents of the node and of its cluster.
 *
 * The file is state. Founding or joining creates it, and only a newly signed document changes it.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ids } from '../../core/kernel/peers.ts';
import { integer, list, optional, peer, record, type Of } from '../../core/kernel/shape.ts';
import {
  address,
  certificateShape,
  genesisShape,
  MAX_SEEDS,
  seedShape,
} from '../../core/schema/admission-documents.ts';
import { clusterRecordShape, peeringShape, revocationShape } from '../../core/schema/border-documents.ts';
import { attestationShape, MAX_ATTESTATIONS, name } from '../../core/schema/manifest.ts';
import { MAX_SUBJECTS, vouchShape } from '../../core/schema/standing-documents.ts';
import { fieldsOf, fromJson, JsonError, parseJson, toJson } from '../base/json-shape.ts';
import { onDiskThread } from '../devices/disk-thread.ts';
import { writeWithSpare } from '../devices/spare-files.ts';
import { parametersShape } from '../node/config.ts';
import { upgradeParameters } from '../../migrations/nodes/folders.ts';

export const DOCUMENTS_FILE = 'documents.json';
const FORMAT = 1;

const documentsShape = record({
  genesis: genesisShape,
  /** Null until enough operators have signed the node's admission. */
  certificate: optional(certificateShape),
  attestations: list(attestationShape, MAX_ATTESTATIONS),
  /** The vouches of a `watershed live` scenario. Those made with `trust vouch` are in the node's records. */
  vouches: list(vouchShape, 2 * MAX_SUBJECTS),
  seeds: list(seedShape, MAX_SEEDS),
  /** The attestors and publishers at founding. */
  attestors: list(peer, 256),
  publishers: list(peer, 64),
  record: optional(clusterRecordShape),
  peerings: list(record({ peering: peeringShape, revocation: optional(revocationShape) }), 1_024),
  seedBridges: list(record({ peer, address }), 256),
  /** The models that the cluster knew at founding. */
  models: list(record({ name, requiredMemoryBytes: integer }), 1_024),
  /** The protocol parameters at founding. Every node of the cluster has the same, and only decisions change them. */
  parameters: parametersShape,
});
/** Every field has the name and the meaning of a field of `NodeConfig`. */
export type Documents = Of<typeof documentsShape>;

/** Returns null if the node has neither founded nor joined a cluster. Throws JsonError if the file is damaged. */
export function readDocuments(folder: string, ids: Ids): Documents | null {
  const path = join(folder, DOCUMENTS_FILE);
  if (!existsSync(path)) return null;
  return documentsFromJson(parseJson(readFileSync(path), path), ids, path);
}

/** Replaces the file atomically. */
export function writeDocuments(folder: string, documents: Documents, ids: Ids): void {
  writeWithSpare(folder, DOCUMENTS_FILE, textOf(documents, ids));
}

/** Like `writeDocuments`, but does not block. */
export function writeDocumentsLater(folder: string, documents: Documents, ids: Ids): Promise<void> {
  return onDiskThread('writeWithSpare', folder, DOCUMENTS_FILE, textOf(documents, ids));
}

function textOf(documents: Documents, ids: Ids): string {
  return `${JSON.stringify(documentsToJson(documents, ids), null, 1)}\n`;
}

export function documentsToJson(documents: Documents, ids: Ids): object {
  return { format: FORMAT, ...(toJson(documentsShape, documents, (one) => ids.idOf(one)) as object) };
}

export function documentsFromJson(json: unknown, ids: Ids, place: string): Documents {
  const fields = fieldsOf(json, place);
  if (fields['format'] !== FORMAT)
    throw new JsonError(`${place}: this release reads format ${FORMAT} only; upgrade Watershed`);
  const parameters = upgradeParameters(fieldsOf(fields['parameters'], `${place}.parameters`));
  return fromJson(documentsShape, { vouches: [], ...fields, parameters }, ids, place);
}
