/** Encodes a resource tree deterministically as a pod's data, so that it has the same hash in every federation. */
import { z } from 'zod';
import { ArchiveError } from './archive-error.ts';
import { RDF_FORMATS } from './rdf-formats.ts';
import { packFiles, unpackFiles } from './packing.ts';
import { readTreeFiles, writeTreeFiles } from './tree-files.ts';
import type { ResourceTree } from './tree.ts';

const LIST = 'tree.json';
const FORMAT = 'watershed pod tree';
/** The signature of a ZIP local file header. */
const BEGINNING = Buffer.from('PK\u0003\u0004', 'latin1');

export const listedSchema = z.array(
  z.strictObject({
    path: z.string(),
    mediaType: z.string(),
    file: z.string(),
    bytes: z.int().nonnegative(),
    sha256: z.string().regex(/^[0-9a-f]{64}$/),
  }),
);
const listSchema = z.strictObject({
  format: z.literal(FORMAT),
  version: z.literal(1),
  containers: z.array(z.string()),
  resources: listedSchema,
});

export async function contentOfTree(tree: ResourceTree): Promise<Uint8Array> {
  const { files, listed } = await writeTreeFiles(tree, RDF_FORMATS['n-quads']);
  const list = { format: FORMAT, version: 1, containers: tree.containers, resources: listed };
  return packFiles(new Map([[LIST, bytesOfJson(list)], ...files]));
}

/** Returns null if the bytes are not a tree. Throws ArchiveError for a malformed tree. */
export async function treeOfContent(content: Uint8Array): Promise<ResourceTree | null> {
  if (!isTree(content)) return null;
  const files = unpackFiles(content);
  const list = readJson(files.get(LIST)!, LIST, listSchema);
  return readTreeFiles(files, list.resources, list.containers, RDF_FORMATS['n-quads']);
}

/** Checks the name of the ZIP's first file, which starts at byte 30 (APPNOTE.TXT 4.3.7). */
export function isTree(content: Uint8Array): boolean {
  const start = Buffer.from(content.subarray(0, 30 + LIST.length));
  return start.subarray(0, 4).equals(BEGINNING) && start.subarray(30).toString('latin1') === LIST;
}

export function bytesOfJson(value: object): Uint8Array {
  return Buffer.from(`${JSON.stringify(value, null, 2)}\n`);
}

/** Parses and validates JSON, which must be formatted exactly as `bytesOfJson` writes it. Throws ArchiveError. */
export function readJson<T>(bytes: Uint8Array, where: string, schema: z.ZodType<T>): T {
  let json: unknown;
  try {
    json = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch (error) {
    throw new ArchiveError(where, `is not valid JSON: ${(error as Error).message}`);
  }
  const read = schema.safeParse(json);
  if (!read.success) {
    const [issue] = read.error.issues;
    throw new ArchiveError([where, ...issue!.path].join('.'), issue!.message);
  }
  if (!Buffer.from(bytesOfJson(read.data as object)).equals(bytes))
    throw new ArchiveError(where, 'is not in canonical form');
  return read.data;
}
