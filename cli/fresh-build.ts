/** Tells whether a checkout's build matches its source. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';

/** The SHA-256 of each compiled source file, by path relative to the build. */
type Sources = Readonly<Record<string, string>>;

const UNSETTLED = 'changed while it was compiled';
const NOTE = 'sources.json';
/** Some file systems round timestamps to two seconds. */
const TIMESTAMP_MS = 2_000;

/**
 * Records the source hashes of a new build. Files modified after `beganMs` are recorded as stale. `bundled` lists the
 * files and folders (ending in a slash) that the compiler does not read.
 */
export function recordSources(build: URL, beganMs: number, bundled: readonly string[] = []): void {
  const info = readFileSync(new URL('build.tsbuildinfo', build), 'utf8');
  const { fileNames } = JSON.parse(info) as { readonly fileNames: readonly string[] };
  const sources: Record<string, string> = {};
  const others = bundled.flatMap((path) => (path.endsWith('/') ? listSources(build, path) : path));
  for (const name of [...fileNames, ...others]) {
    // Declaration files make up most of the list. They belong to packages and change only with the lock file.
    if (/\.d\.[cm]?ts$/.test(name)) continue;
    const file = new URL(name, build);
    // File timestamps lag by a few milliseconds.
    const isSettled = statSync(file).mtimeMs < beganMs - 20;
    sources[name] = isSettled ? hashSource(file) : UNSETTLED;
  }
  writeFileSync(new URL(NOTE, build), JSON.stringify(sources));
}

function listSources(build: URL, folder: string): string[] {
  return readdirSync(new URL(folder, build), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(ts|css|html)$/.test(name))
    .map((name) => folder + name);
}

/** Returns true if the build exists and none of its sources has changed. */
export function isFresh(build: URL): boolean {
  try {
    const sources = JSON.parse(readFileSync(new URL(NOTE, build), 'utf8')) as Sources;
    const recordedMs = statSync(new URL(NOTE, build)).mtimeMs - TIMESTAMP_MS;
    // Every command calls this, so it reads only the files that were touched since the build.
    return Object.entries(sources).every(([name, hash]) => {
      const file = new URL(name, build);
      return hash !== UNSETTLED && (statSync(file).ctimeMs < recordedMs || hashSource(file) === hash);
    });
  } catch {
    return false;
  }
}

function hashSource(file: URL): string {
  return createHash('sha256').update(readFileSync(file)).digest('hex');
}
