/** What differs in the folders that earlier releases of `watershed live` laid out. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** The settings and documents of a node, in releases up to 0.2.0. */
const CONFIG_FILE = 'config.json';

interface ConfigFile {
  readonly port?: number;
  readonly node?: { readonly manifest?: { readonly types: string[]; readonly region: string } };
}

/** Returns true if the folder gets its node.yaml only at its next start. */
export function hasConfigFile(folder: string): boolean {
  return existsSync(join(folder, CONFIG_FILE));
}

/** Throws if there is no readable file. `documents` has the form of documents.json, which 0.1.0 lacked. */
export function readConfigFile(folder: string): {
  userPort: number;
  roles: string[];
  region: string;
  documents: object;
} {
  const { port = 0, node } = JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')) as ConfigFile;
  const { types: roles = [], region = '' } = node?.manifest ?? {};
  return { userPort: port, roles, region, documents: { ...node, format: 1 } };
}

export function removeConfigFile(folder: string): void {
  rmSync(join(folder, CONFIG_FILE), { force: true });
}

/** Returns when the launcher signed a peering. Release 0.1.0 gave each the version 1, so only its default lifetime shows that. */
export function signingTimeOf(
  { version, untilWallUs }: { readonly version: number; readonly untilWallUs: number },
  lifetimeUs: number,
): number {
  return version === 1 ? untilWallUs - lifetimeUs : version * 1_000;
}

/** The start that earlier releases signed for a peering without one. */
export const EARLIER_PEERING_START_US = 0;
