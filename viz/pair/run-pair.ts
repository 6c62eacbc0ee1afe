/** Compares two recorded runs. This module needs Node. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { differenceOf, replayToDivergence, type ComparedEvent, type Pair } from '../../sim/run/divergence.ts';
import { describeExtension, findLoaded } from '../../sim/extensions/registry.ts';
import type { Frame } from '../../sim/record/frame.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { listDifferences } from '../../sim/scenario/differences.ts';
import { readResolved } from '../../sim/scenario/resolved-file.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { parseLine, readBytes, readLines } from '../data/line-file.ts';
import { pathOf } from '../data/run-files.ts';
import { openRun } from '../data/run-folder.ts';
import type { RunView } from '../data/run-view.ts';
import type { Comparison, Divergence } from '../data/comparison.ts';

interface Run {
  readonly name: 'A' | 'B';
  readonly view: RunView;
  readonly summary: Partial<Summary> | null;
  /** Null if scenario.json is missing or was edited. */
  readonly scenario: ResolvedScenario | null;
  /** The Watershed version that recorded the run. */
  readonly version: string | undefined;
  readonly endUs: number;
}

const TRACE = 'trace.jsonl';

export class RunPair {
  /** The comparison so far. `search` updates its `divergence`. */
  comparison: Comparison;
  private readonly runs: Pair<Run>;
  private readonly untilUs: number;

  private constructor(folders: Pair<string>, [a, b]: Pair<Run>) {
    this.runs = [a, b];
    this.untilUs = Math.min(a.endUs, b.endUs);
    const settings =
      a.scenario === null || b.scenario === null ? null : listDifferences(a.scenario, b.scenario);
    this.comparison = { labels: folders, settings, divergence: { state: 'searching', share: 0 } };
  }

  /** @throws ViewError if a run is unreadable */
  static async open(folders: Pair<string>): Promise<RunPair> {
    const a = await readRun('A', folders[0]);
    try {
      return new RunPair(folders, [a, await readRun('B', folders[1])]);
    } catch (error) {
      await a.view.close();
      throw error;
    }
  }

  /**
   * Finds the first divergence, and then closes the runs. It replays both scenarios if this Watershed `version` can
   * reproduce the runs, and otherwise compares their traces. It returns to the event loop after each simulated second.
   */
  async search(version: string, signal?: AbortSignal): Promise<void> {
    const [a, b] = this.runs;
    const isSameRun =
      a.summary?.digest !== undefined &&
      a.summary.digest === b.summary?.digest &&
      this.comparison.settings?.length === 0;
    try {
      let found: Divergence = { state: 'equal', untilUs: this.untilUs };
      if (!isSameRun) found = await this.replay(version, signal);
      if (found.state === 'unknown' && this.runs.every(({ view }) => view.files.has(TRACE)))
        found = await this.compareTraces(signal);
      this.report(found);
    } catch (error) {
      this.report({ state: 'unknown', reason: `the search failed (${(error as Error).message})` });
    } finally {
      for (const { view } of this.runs) await view.close();
    }
  }

  private report(divergence: Divergence): void {
    this.comparison = { ...this.comparison, divergence };
  }

  private async replay(version: string, signal?: AbortSignal): Promise<Divergence> {
    const { runs, untilUs } = this;
    for (const run of runs) {
      const reason = findObstacle(run, version);
      if (reason !== null) return { state: 'unknown', reason };
    }
    const recorded = runs.map(({ view }) => view.frames({ fromUs: 0, untilUs, every: 1 }));
    const steps = replayToDivergence([runs[0].scenario!, runs[1].scenario!], untilUs);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) {
        if (step.value !== null) return { state: 'found', method: 'replay', ...step.value };
        const [a, b] = runs;
        const isComplete = a.endUs === b.endUs && runs.every(({ summary }) => summary?.digest !== undefined);
        // With equal scenarios, only different code can explain different digests.
        if (isComplete && this.comparison.settings?.length === 0 && a.summary!.digest !== b.summary!.digest)
          return {
            state: 'unknown',
            reason: 'the runs have the same scenario, but were recorded by different builds',
          };
        return { state: 'equal', untilUs };
      }
      for (const [i, frame] of step.value.frames.entries()) {
        const { value: stored } = (await recorded[i].next()) as { value: Frame | undefined };
        if (frame !== null && stored?.timeUs === frame.timeUs && activityOf(stored) !== activityOf(frame))
          return {
            state: 'unknown',
            reason: `this build of Watershed does not reproduce run ${runs[i].name}`,
          };
      }
      this.report({ state: 'searching', share: Math.min(1, step.value.nowUs / untilUs) });
      await nextTurn();
      signal?.throwIfAborted();
    }
  }

  private async compareTraces(signal?: AbortSignal): Promise<Divergence> {
    const { untilUs } = this;
    const [left, right] = this.runs.map(({ view }) => readTrace(view, untilUs));
    for (let equalEvents = 0; ; equalEvents++) {
      const a = (await left.next()).value ?? null;
      const b = (await right.next()).value ?? null;
      const difference = differenceOf(a, b, equalEvents);
      if (difference !== null) return { state: 'found', method: 'trace', ...difference };
      if (a === null) return { state: 'equal', untilUs };
      if (equalEvents % 10_000 === 0)
        this.report({ state: 'searching', share: Math.max(0, a.timeUs / untilUs) });
      signal?.throwIfAborted();
    }
  }
}

async function readRun(name: Run['name'], folder: string): Promise<Run> {
  const view = await openRun(folder);
  const summary = view.summary as Run['summary'];
  const run = {
    name,
    view,
    summary,
    scenario: null,
    version: summary?.version,
    endUs: await findEndUs(view),
  };
  if (!view.files.has('scenario.json')) return run;
  const text = new TextDecoder().decode(await readBytes(view.files, 'scenario.json'));
  try {
    const scenario = readResolved(text, 'scenario.json');
    if (scenario === null) return run;
    return { ...run, scenario, version: run.version ?? (JSON.parse(text) as { version?: string }).version };
  } catch (error) {
    if (error instanceof ScenarioError) return run;
    throw error;
  }
}

async function findEndUs(view: RunView): Promise<number> {
  let endUs = (view.summary as Run['summary'])?.simulatedUs ?? 0;
  const rest = view.frames({ fromUs: endUs, untilUs: Number.MAX_SAFE_INTEGER, every: 1 });
  for await (const { timeUs } of rest) endUs = timeUs;
  return endUs;
}

/** Returns the reason why a run cannot be replayed, or null. */
function findObstacle({ name, view, scenario, version }: Run, ownVersion: string): string | null {
  if (view.header.source === 'live') return `run ${name} is a recording of live nodes`;
  if (scenario === null) return `the scenario.json of run ${name} is missing or was edited`;
  if (version !== ownVersion)
    return `replaying run ${name} needs ${version === undefined ? 'the release' : `Watershed ${version}`}, which recorded it, and this is ${ownVersion}`;
  const missing = scenario.extensions?.find((id) => findLoaded(id)?.hash !== id.hash);
  if (missing !== undefined)
    return `run ${name} needs the extension ${describeExtension(missing)}, which was not passed with --extension`;
  return null;
}

/** The fields of a frame that every version records. */
function activityOf({ states, loads, traffic, outcomes, open }: Frame): string {
  return JSON.stringify([states, loads, traffic, outcomes, open]);
}

type Message = NonNullable<ComparedEvent['message']>;

interface TraceLine extends Pick<Message, 'kind' | 'from' | 'attempt' | 'account' | 'dropped'> {
  readonly event: number | null;
  readonly cause: number;
  readonly timeUs: number;
  readonly to: string;
  readonly request: readonly [string, number, number];
  readonly body: unknown;
}

async function* readTrace({ files }: RunView, untilUs: number): AsyncGenerator<ComparedEvent, undefined> {
  for await (const text of readLines(files, TRACE)) {
    const line = parseLine(pathOf(files, TRACE), text) as TraceLine | null;
    if (line === null || line.timeUs > untilUs) return;
    const { timeUs, to, kind, from, attempt, account, dropped } = line;
    yield {
      timeUs,
      event: line.event ?? line.cause,
      what: dropped === null ? 'delivered' : 'dropped',
      to,
      message: {
        kind,
        from,
        n: line.request[2],
        attempt,
        account,
        body: JSON.stringify(line.body ?? null),
        dropped,
      },
    };
  }
}
