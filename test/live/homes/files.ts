/** The photos and models that cross the slow links, and their hashes. */
import { createHash, randomBytes } from 'node:crypto';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const MODELS = fileURLToPath(new URL('../../tiny-models', import.meta.url));
export const CHAT_MODEL = join(MODELS, 'tiny-chat');

export function writePhotos(folder: string, sizesBytes: readonly number[]): void {
  mkdirSync(folder, { recursive: true });
  for (const [i, size] of sizesBytes.entries()) writeFileSync(join(folder, `${i}.jpg`), randomBytes(size));
}

/** Writes a working model with padded weights, and returns their hash. */
export function writeModel(folder: string, paddingBytes: number): string {
  cpSync(join(MODELS, 'builder/llama-fp32-cpu'), folder, { recursive: true });
  appendFileSync(join(folder, 'model.onnx.data'), randomBytes(paddingBytes));
  return hashFiles(folder)['model.onnx.data'];
}

/** Returns the SHA-256 of each file below a folder, by relative path. */
export function hashFiles(folder: string): Record<string, string> {
  const hashOf = (path: string) =>
    createHash('sha256')
      .update(readFileSync(join(folder, path)))
      .digest('hex');
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(
    paths.filter((path) => statSync(join(folder, path)).isFile()).map((path) => [path, hashOf(path)]),
  );
}

export function hashChunks(nodeFolder: string): Record<string, string> {
  return hashFiles(join(nodeFolder, 'contents'));
}

/** Overwrites the start of each chunk that a node stores, and returns the hashes that a repair must restore. */
export function damageChunks(nodeFolder: string): Record<string, string> {
  const hashes = hashChunks(nodeFolder);
  if (Object.keys(hashes).length === 0) throw new Error(`${nodeFolder} has no chunks to damage`);
  for (const path of Object.keys(hashes))
    writeFileSync(join(nodeFolder, 'contents', path), 'damaged', { flag: 'r+' });
  return hashes;
}
