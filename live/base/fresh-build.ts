/** When running from source, starts nodes and threads from an up-to-date build, which is three times faster. */
import { createHash } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';

const BUILD = new URL('../../dist/', import.meta.url);

/** The SHA-256 of each compiled source file, by path relative to the build. */
type Sources = Readonly<Record<string, string>>;

const NOTE = 'sources.json';

/** Records the source hashes of a new build. Files modified after `beganMs` are recorded as stale. */
export function recordSources(build: URL, beganMs: number): void {
  const info = readFileSync(new URL('build.tsbuildinfo', build), 'utf8');
  const { fileNames } = JSON.parse(info) as { readonly fileNames: readonly string[] };
  const sources: Record<string, string> = {};
  for (const name of fileNames) {
    // Declaration files make up most of the list. They belong to packages and change only with the lock file.
    if (/\.d\.[cm]?ts$/.test(name)) continue;
    const file = new URL(name, build);
    // File timestamps lag by a few milliseconds.
    const isSettled = statSync(file).mtimeMs < beganMs - 20;
    sources[name] = isSettled ? hashSource(file) : 'changed while it was compiled';
  }
  writeFileSync(new URL(NOTE, build), JSON.stringify(sources));
}

/** Returns true if the build exists and none of its sources has changed. */
export function isFresh(build: URL): boolean {
  try {
    const sources = JSON.parse(readFileSync(new URL(NOTE, build), 'utf8')) as Sources;
    return Object.entries(sources).every(([name, hash]) => hashSource(new URL(name, build)) === hash);
  } catch {
    return false;
  }
}

function hashSource(file: URL): string {
  return createHash('sha256').update(readFileSync(file)).digest('hex');
}

let known: boolean | null = null;

function isBuildFresh(): boolean {
  return (known ??= isFresh(BUILD));
}

/** Returns the URL of an entry point in `live/`, e.g. `pilot/node-process`. The compiler does not rewrite such URLs. */
export function findProgram(name: string): URL {
  if (!import.meta.url.endsWith('.ts')) return new URL(`../${name}.js`, import.meta.url);
  return isBuildFresh() ? new URL(`live/${name}.js`, BUILD) : new URL(`../${name}.ts`, import.meta.url);
}
