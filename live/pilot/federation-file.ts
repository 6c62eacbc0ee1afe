/** Lists a running federation's node addresses in its folder, so that other commands can find them. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../base/durable-file.ts';
import type { RunningNode } from './federation.ts';
import { fieldsOf } from '../base/json-shape.ts';

const FILE = 'federation.json';

export function writeFederationFile(folder: string, nodes: readonly RunningNode[]): void {
  const listed = nodes.map(({ name, types, url }) => ({ name, types, url }));
  writeDurably(join(folder, FILE), `${JSON.stringify({ format: 1, nodes: listed }, null, 1)}\n`);
}

export function removeFederationFile(folder: string): void {
  rmSync(join(folder, FILE), { force: true });
}

export interface ListedNode {
  readonly name: string;
  readonly types: readonly string[];
  readonly url: string;
}

/** Returns the nodes of the federation running in a folder, or null if none is running. */
export function readNodes(folder: string): readonly ListedNode[] | null {
  const path = join(folder, FILE);
  if (!existsSync(path)) return null;
  return fieldsOf(JSON.parse(readFileSync(path, 'utf8')), path)['nodes'] as readonly ListedNode[];
}

/** Returns the gateway URLs of the federation running in a folder, or null if none is. Throws if the file is invalid. */
export function readGatewayUrls(folder: string): string[] | null {
  const path = join(folder, FILE);
  if (!existsSync(path)) return null;
  const { nodes } = fieldsOf(JSON.parse(readFileSync(path, 'utf8')), path);
  return (nodes as { types: string[]; url: string }[])
    .filter(({ types }) => types.includes('gateway'))
    .map(({ url }) => url);
}

/** Returns the subfolder of the most recently started running federation, or null. */
export function findRunningFederation(parent: string): string | null {
  return findNewestSubfolder(parent, FILE);
}

/** Returns the subfolder in which `path` was modified most recently, or null if none has it. */
export function findNewestSubfolder(parent: string, path: string): string | null {
  if (!existsSync(parent)) return null;
  const found = readdirSync(parent)
    .map((name) => join(parent, name))
    .filter((folder) => existsSync(join(folder, path)))
    .map((folder) => ({ folder, writtenMs: statSync(join(folder, path)).mtimeMs }))
    .sort((left, right) => right.writtenMs - left.writtenMs);
  return found[0]?.folder ?? null;
}
