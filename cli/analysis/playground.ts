/** `watershed playground`: serves the playground, with a scenario file or the scenario of a run in its editor. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isMap, isScalar } from 'yaml';
import { withChecks } from '../../sim/checks/suspensions.ts';
import { withSwarm } from '../../sim/generators/fault-schedule.ts';
import { listDifferences } from '../../sim/scenario/differences.ts';
import { SHIPPED } from '../../sim/scenario/bundled.ts';
import { FILES_ON_DISK, readScenarioFile } from '../../sim/scenario/read-scenario.ts';
import { readText } from '../../formats/read-text.ts';
import { resolveScenarioText } from '../../sim/scenario/resolve-text.ts';
import { readWhole } from '../../sim/scenario/data/data-content.ts';
import { readResolved } from '../../sim/scenario/resolved-file.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { parseSource, isResolved } from '../../formats/source.ts';
import { ViewError } from '../../viz/data/view.ts';
import { servePlayground } from '../../viz/playground-server.ts';
import type { OpenedScenario } from '../../viz/playground-start.ts';
import { printError } from '../terminal/lines.ts';
import { serveUntilStopped } from './serve.ts';
import { noteRecordedRelease } from '../terminal/recorded-release.ts';
import { withFastMode } from '../../sim/base/fast-mode.ts';

/** How deep below the current folder to look for the YAML file of a run. */
const MAX_DEPTH = 2;
const SKIPPED = /^(\.|node_modules$|runs$|dist$)/;

/** Returns the exit code. */
export async function openPlayground(path: string | undefined, options: { port: number }): Promise<number> {
  const title = path === undefined ? 'Playground' : `Playground for ${path}`;
  return await serveUntilStopped(title, options, () =>
    servePlayground(options.port, path === undefined ? null : readPlaygroundScenario(path)),
  );
}

/** Reads a scenario file, or finds the scenario of a run. Throws ViewError. */
export function readPlaygroundScenario(path: string, searchRoot = '.'): OpenedScenario {
  try {
    const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
    const file = isFolder ? join(path, 'scenario.json') : path;
    if (isFolder && !existsSync(file))
      throw new ViewError(`${path}: not a run folder: scenario.json is missing`);
    const text = readScenarioFile(file);
    const recorded = isResolved(text) ? readResolved(text, file) : null;
    if (recorded === null) return load(file, text).opened;
    noteRecordedRelease(file);
    const { source, opened, differences } = findSource(recorded, searchRoot);
    if (differences === 0) return opened;
    printError(`note: the run differs from ${source}; the playground shows both, with their differences`);
    return { ...opened, original: text };
  } catch (error) {
    throw error instanceof ScenarioError ? new ViewError(error.message) : error;
  }
}

/** Returns a scenario's text with the files that it names. */
export function openScenarioText(path: string, text: string): OpenedScenario {
  return load(path, text).opened;
}

/** Resolves a scenario to learn which files it names. The playground reports its errors, so they are ignored here. */
function load(path: string, text: string): { opened: OpenedScenario; scenario: ResolvedScenario | null } {
  const own: Record<string, string> = {};
  let scenario: ResolvedScenario | null = null;
  try {
    scenario = resolveScenarioText(text, path, {}, withSwarm, {
      ...FILES_ON_DISK,
      find: (main, name) => {
        const found = FILES_ON_DISK.find(main, name);
        // Only YAML files reach the browser, whatever else the scenario names.
        if (/\.ya?ml$/i.test(name) && 'text' in readText(found)) own[name] = readFileSync(found, 'base64');
        return found;
      },
      readData: (main, name) => {
        const content = readWhole(FILES_ON_DISK.readData(main, name, false));
        own[name] = Buffer.from(content).toString('base64');
        return content;
      },
    });
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
  }
  return { opened: { name: basename(path), text, own }, scenario };
}

/** A run stores only its resolved scenario. This finds the YAML file of the same name that comes closest to it. */
function findSource(
  recorded: ResolvedScenario,
  root: string,
): { source: string; opened: OpenedScenario; differences: number } {
  const candidates = [...listYamlFiles(root, MAX_DEPTH), ...listYamlFiles(SHIPPED, 0)].flatMap((source) => {
    const read = readText(source);
    if ('problem' in read || !read.text.includes(recorded.name)) return [];
    const text = withSeed(read.text, recorded);
    if (text === null) return [];
    const { opened, scenario } = load(source, text);
    const differences =
      scenario === null
        ? Number.MAX_SAFE_INTEGER
        : listDifferences(withChecks(withFastMode(recorded, false), 'all'), scenario).length;
    return [{ source, opened, differences }];
  });
  const [best] = candidates.sort((left, right) => left.differences - right.differences);
  if (best !== undefined) return best;
  throw new ViewError(
    `no YAML file in or near this folder defines the scenario "${recorded.name}"; name the file instead: watershed playground FILE`,
  );
}

/** Sets the seed in a scenario's text. Returns null if the text does not define the scenario of that name. */
function withSeed(text: string, { name, seed }: ResolvedScenario): string | null {
  const { source } = parseSource('', text);
  const contents = source?.document.contents;
  if (source?.data['scenario'] !== name || !isMap(contents)) return null;
  const written = contents.get('seed', true);
  if (isScalar(written)) return text.slice(0, written.range![0]) + seed + text.slice(written.range![1]);
  return contents.flow === true ? text : text.replace(/^scenario\s*:/m, `seed: ${seed}\n$&`);
}

function listYamlFiles(folder: string, depth: number): string[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (!entry.isDirectory()) return /\.ya?ml$/i.test(entry.name) ? [path] : [];
      return depth === 0 || SKIPPED.test(entry.name) ? [] : listYamlFiles(path, depth - 1);
    });
  } catch {
    // An unreadable folder holds no candidates.
    return [];
  }
}
