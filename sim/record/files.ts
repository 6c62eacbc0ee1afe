import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { VERSION } from '../../core/node/version.ts';
import { FULL_TRACES } from '../base/fast-mode.ts';
import type { Decisions } from './decisions.ts';
import type { Fact, Frame, FrameHeader, PodTrace, RequestTrace, RequestTraceStep } from './frame.ts';
import type { Reel } from './recorder.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { wrapResolved } from '../scenario/resolved-file.ts';
import type { Summary } from './summary.ts';
import { Tracer, type EnvelopeLine } from './tracer.ts';
import { lineOf } from '../../formats/csv-writer.ts';

const BUFFER_CHARACTERS = 1 << 16;

/** Line counts of a run's files, so that readers can detect truncation. */
export interface LineCounts {
  /** Number of lines in requests.jsonl. */
  readonly requests: number;
  /** Number of lines in facts.jsonl. */
  readonly facts: number;
}

/** The files of a run. The summary is written last. */
export const RUN_FILES = [
  'scenario.json',
  'frames.jsonl',
  'requests.jsonl',
  'pod-requests.jsonl',
  'facts.jsonl',
  'trace.jsonl',
  'proposals.jsonl',
  'rules.jsonl',
  'metrics.csv',
  'months.csv',
  'votes.csv',
  'quintiles.csv',
  'cohorts.csv',
  'assembly.csv',
  'ballots.csv',
  'summary.json',
] as const;

class LineFile {
  private readonly path: string;
  private readonly file: number;
  private buffer = '';
  lines = 0;

  constructor(path: string) {
    this.path = path;
    this.file = openSync(path, 'w');
  }

  write(value: unknown): void {
    this.writeLine(`${JSON.stringify(value)}\n`);
  }

  writeLine(line: string): void {
    this.buffer += line;
    this.lines++;
    if (this.buffer.length >= BUFFER_CHARACTERS) this.flush();
  }

  /** Throws a file system error that includes the path if the write fails. */
  flush(): void {
    const bytes = Buffer.from(this.buffer);
    this.buffer = '';
    try {
      // On a nearly full disk a write can be partial. The next write then throws.
      for (let at = 0; at < bytes.length;) at += writeSync(this.file, bytes, at);
    } catch (error) {
      throw Object.assign(error as Error, { message: `${this.path}: ${(error as Error).message}` });
    }
  }

  close(): void {
    this.flush();
    closeSync(this.file);
  }
}

/**
 * Writes a run's files to a folder. Pass it to a simulation as its `reel`, and call `close` with the summary at the
 * end.
 *
 * An earlier run in the folder is replaced. The constructor throws if the folder contains something other than a run.
 * `summary.json` is written last, so its absence marks an incomplete run.
 */
export class RunFolder implements Reel {
  readonly path: string;
  readonly trace: TraceFile | null;
  private readonly frames: LineFile;
  private readonly traces: LineFile;
  private readonly facts: LineFile;
  /** Null if the scenario has no pods. */
  private readonly podTraces: LineFile | null;
  private readonly metrics: LineFile;
  private readonly fullTraces: number;

  constructor(path: string, scenario: ResolvedScenario, header: FrameHeader, withTrace: boolean) {
    this.path = path;
    this.fullTraces = scenario.isFast === true ? FULL_TRACES : Infinity;
    makeFolder(path);
    if (!isRunOrEmpty(path))
      throw new Error('the folder is not empty and does not contain a run; choose another folder');
    // The summary goes first. Overwriting the files in place would change them under a reader that has them open.
    for (const name of RUN_FILES.toReversed()) rmSync(join(path, name), { force: true });
    // The summary has the version too, but a run that is killed has no summary.
    const resolved = { hash: wrapResolved(scenario).hash, version: VERSION, scenario };
    writeFileSync(join(path, 'scenario.json'), `${JSON.stringify(resolved, null, 1)}\n`);
    this.frames = new LineFile(join(path, 'frames.jsonl'));
    this.frames.write(header);
    // The dashboard can open a run as soon as its header is on disk.
    this.frames.flush();
    this.traces = new LineFile(join(path, 'requests.jsonl'));
    this.facts = new LineFile(join(path, 'facts.jsonl'));
    this.metrics = new LineFile(join(path, 'metrics.csv'));
    this.metrics.writeLine(lineOf(METRICS.map(({ name }) => name)));
    this.podTraces = scenario.pods === undefined ? null : new LineFile(join(path, 'pod-requests.jsonl'));
    this.trace = withTrace ? new TraceFile(join(path, 'trace.jsonl')) : null;
  }

  frame(frame: Frame): void {
    this.frames.write(frame);
    this.metrics.writeLine(lineOf(METRICS.map(({ of }) => of(frame))));
  }

  story(trace: RequestTrace): void {
    const isBrief = this.traces.lines >= this.fullTraces && isFirstAttemptSuccess(trace);
    this.traces.write(isBrief ? { ...trace, steps: [], isBrief } : trace);
  }

  fact(fact: Fact): void {
    this.facts.write(fact);
  }

  podStory(trace: PodTrace): void {
    this.podTraces?.write(trace);
  }

  decisions(decisions: Decisions): void {
    for (const [name, lines] of Object.entries(decisions) as [keyof Decisions, readonly object[]][]) {
      const file = new LineFile(join(this.path, `${name}.jsonl`));
      for (const line of lines) file.write(line);
      file.close();
    }
  }

  /** The number of request and fact lines written so far. */
  get written(): LineCounts {
    return { requests: this.traces.lines, facts: this.facts.lines };
  }

  close(summary: Summary): void {
    this.facts.close();
    this.frames.close();
    this.traces.close();
    this.podTraces?.close();
    this.trace?.close();
    this.metrics.close();
    const partial = join(this.path, 'summary.json.partial');
    writeFileSync(partial, `${JSON.stringify(summary, null, 1)}\n`);
    renameSync(partial, join(this.path, 'summary.json'));
  }
}

/** A bridge that declines to take a request abroad is routine, and does not count as an attempt. */
function isFirstAttemptSuccess({ outcome, steps }: RequestTrace): boolean {
  const hasFailed = ({ what, stage, about, refusal }: RequestTraceStep): boolean =>
    what === 'struck' && (refusal === null ? about !== null : stage !== 'federation');
  return outcome === 'OK' && !steps.some(hasFailed);
}

/** The lock file, which names the process that is writing to the folder. */
export const LOCK = 'lock';
/** Prefix of the subfolder that keeps the previous results until the new ones are complete. */
export const PREVIOUS_RUN_PREFIX = 'earlier-';

/** Returns true if a folder is empty apart from the lock file, or contains a complete or interrupted run. */
export function isRunOrEmpty(path: string): boolean {
  const names = readdirSync(path).filter((name) => name !== LOCK);
  if (names.length === 0 || names.some((name) => new RegExp(`^${PREVIOUS_RUN_PREFIX}\\d+$`).test(name)))
    return true;
  const hasSeries = names.includes('frames.jsonl') || names.includes('months.csv');
  if (!hasSeries || !names.includes('scenario.json')) return false;
  return /^\s*\{\s*"hash":\s*"sha256:/.test(readFileSync(join(path, 'scenario.json'), 'utf8').slice(0, 64));
}

/** The columns of metrics.csv, which has one row per frame. */
export const METRICS: readonly {
  readonly name: string;
  readonly meaning: string;
  readonly of: (frame: Frame) => number;
}[] = [
  { name: 'time_s', meaning: 'Time in seconds', of: ({ timeUs }) => timeUs / 1_000_000 },
  {
    name: 'ended',
    meaning: 'Requests that ended since the previous row',
    of: ({ outcomes }) => sum(Object.values(outcomes)),
  },
  {
    name: 'ok',
    meaning: 'Requests that succeeded since the previous row',
    of: ({ outcomes }) => outcomes['OK'] ?? 0,
  },
  {
    name: 'errors',
    meaning: 'Requests that failed since the previous row',
    of: ({ outcomes }) => sum(Object.values(outcomes)) - (outcomes['OK'] ?? 0),
  },
  {
    name: 'served_local',
    meaning: 'Requests served by the gateway itself',
    of: ({ servedBy }) => servedBy.local,
  },
  {
    name: 'served_cluster',
    meaning: 'Requests served in the home cluster',
    of: ({ servedBy }) => servedBy.cluster,
  },
  {
    name: 'served_federation',
    meaning: 'Requests served by another cluster',
    of: ({ servedBy }) => servedBy.federation,
  },
  { name: 'open', meaning: 'Open requests', of: ({ open }) => open },
  {
    name: 'jobs',
    meaning: 'Running and queued requests on compute nodes',
    of: ({ loads }) => sum(loads),
  },
  {
    name: 'nodes_up',
    meaning: 'Nodes that are ready',
    of: ({ states }) => states.filter((state) => state === 'up').length,
  },
  {
    name: 'sent_between_nodes',
    meaning: 'Envelopes sent between nodes since the previous row',
    of: ({ traffic }) => sum(traffic.map(([, , count]) => count)),
  },
  {
    name: 'not_transmitted',
    meaning: 'Envelopes lost between nodes since the previous row',
    of: ({ traffic }) => sum(traffic.map(([, , , count]) => count)),
  },
];

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

/** Writes one line for each handled or dropped envelope. */
class TraceFile extends Tracer {
  private readonly lines: LineFile;

  constructor(path: string) {
    super();
    this.lines = new LineFile(path);
  }

  protected write(line: EnvelopeLine): void {
    this.lines.write(line);
  }

  close(): void {
    this.lines.close();
  }
}

/** Creates a folder and its parents. Node's `recursive` option is avoided, because it loops forever under /proc. */
export function makeFolder(path: string, mode = 0o777): void {
  if (existsSync(path) && statSync(path).isDirectory()) return;
  const parent = dirname(resolve(path));
  if (!existsSync(parent)) makeFolder(parent, mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another process may have created the folder first.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || !statSync(path).isDirectory()) throw error;
  }
}
