/** Access to the samples of earlier releases, which README.md describes. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { itLong } from '../support/long.ts';
import { ROOT } from './release.ts';

export const VERSIONS = {
  '94c1fc3': '0.1.0',
  '23499b29': '0.1.0',
  aedcc328: '0.2.0',
  b23ea472: '0.3.0',
  a8d93e5a: '0.4.0',
  '0cd9cb0c': '0.5.0',
  '68192ef9': '0.6.0',
} as const;
export type Commit = keyof typeof VERSIONS;
export const COMMITS = Object.keys(VERSIONS) as Commit[];

/** The only release whose programs must keep working, and whose interfaces are listed. */
export const LATEST: Commit = '68192ef9';

/** The samples' attestations and API keys last a year. From this day on, the tests renew them as an operator would. */
export const isRenewalDue = Date.now() > Date.parse('2027-12-29');

/** Returns `it` for the latest release, and `itLong` for older ones, whose slow repetitions CI omits. */
export function itLongUnlessLatest(commit: Commit): typeof itLong {
  return commit === LATEST ? it : itLong;
}

export function samplePath(commit: Commit, name: string): string {
  return join(ROOT, 'test/compat/samples', commit, name);
}

export function hasSample(commit: Commit, name: string): boolean {
  return existsSync(samplePath(commit, name));
}

/** Names that exist only for earlier programs or nodes. The changelog lists them with their replacements. */
const REMOVED = /^\.pods\.(unknown|usage\.awaitingUpgrade)\b|^\.pending\[\]\.terms\.entry\.(?!spending)/;

/** Returns the lines of a list of the latest release's interfaces, without comments. */
export function readOffered(name: string): string[] {
  const lines = readFileSync(samplePath(LATEST, `offered/${name}`), 'utf8').split('\n');
  return lines.filter((line) => line !== '' && !line.startsWith('# ') && !REMOVED.test(line));
}

/** Returns the routes of a node, or of the dashboard, whose paths start with /api/. */
export function readRoutes(server: 'node' | 'dashboard'): { method: string; path: string; status: number }[] {
  return readOffered('routes.txt')
    .map((line) => line.split(' '))
    .filter(([, path]) => path.startsWith('/api/') === (server === 'dashboard'))
    .map(([method, path, status]) => ({ method, path, status: Number(status) }));
}

/** Unpacks a release's stored data into a temporary folder, in which `watershed` resolves to this checkout. */
export function unpack(commit: Commit): string {
  const folder = mkdtempSync(join(tmpdir(), `${commit}-`));
  cpSync(samplePath(commit, 'kept'), folder, { recursive: true });
  for (const name of readdirSync(folder))
    if (name.endsWith('.tar.gz')) execFileSync('tar', ['-xzf', name, '--no-same-owner'], { cwd: folder });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(ROOT, join(folder, 'node_modules/watershed'));
  return folder;
}

/** Fails with the list of released names that are gone. */
export function expectKept(released: readonly string[], current: Iterable<string>): void {
  const known = new Set(current);
  expect(released).not.to.have.length(0);
  expect(
    released.filter((name) => !known.has(name)),
    'released, but now missing',
  ).to.deep.equal([]);
}

/** Fails unless the JSON texts together have every field and type of the release's list with this name. */
export function expectFields(name: string, ...texts: string[]): void {
  expectKept(
    readOffered(`json/${name}.txt`),
    texts.flatMap((text) => listFields(JSON.parse(text))),
  );
}

/** Lists the path of each field of a JSON value, and also the path with its type unless the field is null. */
export function listFields(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listFields(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, field]) => {
    const own = `${path}.${key}`;
    const type = Array.isArray(field) ? 'array' : typeof field;
    return field === null ? [own] : [own, `${own}: ${type}`, ...listFields(field, own)];
  });
}
