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
import type { Envelope } from '../../core/kernel/envelope.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { VERSION } from '../../core/node/version.ts';
import type { Decisions } from './decisions.ts';
import type { Fact, Frame, FrameHeader, PodStory, RequestStory } from './frame.ts';
import { nameAccount } from '../base/names.ts';
import type { Reel } from './recorder.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { wrapResolved } from '../scenario/resolved-file.ts';
import type { Summary } from './summary.ts';
import type { Fate, Watcher, World } from '../world/world.ts';

/** Lines are gathered up to so many characters before they are written. */
const BUFFER_CHARACTERS = 1 << 16;

/** Lines of requests.jsonl and facts.jsonl. */
export interface Written {
  /** Of requests.jsonl. */
  readonly requests: number;
  /** Of facts.jsonl. */
  readonly facts: number;
}

/** What a run leaves in its folder; the summary last. */
export const RUN_FILES = [
  ...['scenario.json', 'frames.jsonl', 'requests.jsonl', 'pod-requests.jsonl', 'facts.jsonl', 'trace.jsonl'],
  ...['proposals.jsonl', 'rules.jsonl', 'metrics.csv'],
  'summary.json',
] as const;

/** A file of one JSON text a line. */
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
    this.buffer += `${JSON.stringify(value)}\n`;
    this.lines++;
    if (this.buffer.length >= BUFFER_CHARACTERS) this.flush();
  }

  /** Throws an error of the file system that names the file, if not all of it finds room. */
  flush(): void {
    const bytes = Buffer.from(this.buffer);
    this.buffer = '';
    try {
      // Where there is room for a part only, so much is written, and the rest fails by itself.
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
 * The folder of a run: scenario.json (which `run` takes), frames.jsonl, requests.jsonl, facts.jsonl, metrics.csv, summary.json,
 * pod-requests.jsonl if there are pods, proposals.jsonl and rules.jsonl if operators decide together, and trace.jsonl if asked for. What an
 * earlier run left there is replaced; a folder with anything else is left alone. summary.json is written last: where it is absent, the run
 * did not come to its end.
 */
export class RunFolder implements Reel {
  readonly path: string;
  readonly trace: TraceFile | null;
  private readonly frames: LineFile;
  private readonly stories: LineFile;
  private readonly facts: LineFile;
  /** Null: there are no pods. */
  private readonly podStories: LineFile | null;
  private readonly rows: string[] = [METRICS.map(({ name }) => name).join(',')];

  constructor(path: string, scenario: ResolvedScenario, header: FrameHeader, withTrace: boolean) {
    this.path = path;
    makeFolder(path);
    if (!isRunOrEmpty(path)) throw new Error('something else than a run lies there');
    const absent = ['pod-requests.jsonl', 'proposals.jsonl', 'rules.jsonl'];
    for (const name of ['summary.json', 'trace.jsonl', 'metrics.csv', ...absent])
      rmSync(join(path, name), { force: true });
    // The summary has the version too, but a run that is killed has no summary.
    const resolved = { hash: wrapResolved(scenario).hash, version: VERSION, scenario };
    writeFileSync(join(path, 'scenario.json'), `${JSON.stringify(resolved, null, 1)}\n`);
    this.frames = new LineFile(join(path, 'frames.jsonl'));
    this.frames.write(header);
    this.stories = new LineFile(join(path, 'requests.jsonl'));
    this.facts = new LineFile(join(path, 'facts.jsonl'));
    this.podStories = scenario.pods === undefined ? null : new LineFile(join(path, 'pod-requests.jsonl'));
    this.trace = withTrace ? new TraceFile(join(path, 'trace.jsonl')) : null;
  }

  frame(frame: Frame): void {
    this.frames.write(frame);
    this.rows.push(METRICS.map(({ of }) => of(frame)).join(','));
  }

  story(story: RequestStory): void {
    this.stories.write(story);
  }

  fact(fact: Fact): void {
    this.facts.write(fact);
  }

  podStory(story: PodStory): void {
    this.podStories?.write(story);
  }

  decisions(decisions: Decisions): void {
    for (const [name, lines] of Object.entries(decisions) as [keyof Decisions, readonly object[]][]) {
      const file = new LineFile(join(this.path, `${name}.jsonl`));
      for (const line of lines) file.write(line);
      file.close();
    }
  }

  /** So many lines are in the files: whoever reads them sees whether any are missing. */
  get written(): Written {
    return { requests: this.stories.lines, facts: this.facts.lines };
  }

  close(summary: Summary): void {
    this.facts.close();
    this.frames.close();
    this.stories.close();
    this.podStories?.close();
    this.trace?.close();
    writeFileSync(join(this.path, 'metrics.csv'), `${this.rows.join('\n')}\n`);
    const partial = join(this.path, 'summary.json.partial');
    writeFileSync(partial, `${JSON.stringify(summary, null, 1)}\n`);
    renameSync(partial, join(this.path, 'summary.json'));
  }
}

/** The file that says which process writes into a folder. */
export const LOCK = 'lock';
/** What names of folders begin with in which the results of an earlier run wait until those of the next are whole. */
export const EARLIER = 'earlier-';

/** Whether nothing is in a folder but perhaps the lock of whoever writes there, or a run: one that was broken off, too. */
export function isRunOrEmpty(path: string): boolean {
  const names = readdirSync(path).filter((name) => name !== LOCK);
  if (names.length === 0 || names.some((name) => new RegExp(`^${EARLIER}\\d+$`).test(name))) return true;
  if (!names.includes('frames.jsonl') || !names.includes('scenario.json')) return false;
  return /^\s*\{\s*"hash":\s*"sha256:/.test(readFileSync(join(path, 'scenario.json'), 'utf8').slice(0, 64));
}

/** The columns of metrics.csv: one row a frame. */
export const METRICS: readonly {
  readonly name: string;
  readonly meaning: string;
  readonly of: (frame: Frame) => number;
}[] = [
  { name: 'time_s', meaning: 'The moment, in seconds', of: ({ timeUs }) => timeUs / 1_000_000 },
  {
    name: 'ended',
    meaning: 'Requests that ended since the row before',
    of: ({ outcomes }) => sum(Object.values(outcomes)),
  },
  { name: 'ok', meaning: 'Those of them that were answered', of: ({ outcomes }) => outcomes['OK'] ?? 0 },
  {
    name: 'errors',
    meaning: 'Those of them that were not',
    of: ({ outcomes }) => sum(Object.values(outcomes)) - (outcomes['OK'] ?? 0),
  },
  { name: 'served_local', meaning: 'Answered by the gateway asked', of: ({ servedBy }) => servedBy.local },
  { name: 'served_cluster', meaning: 'Answered in the home cluster', of: ({ servedBy }) => servedBy.cluster },
  {
    name: 'served_federation',
    meaning: 'Answered by another cluster',
    of: ({ servedBy }) => servedBy.federation,
  },
  { name: 'open', meaning: 'Requests that users wait for at that moment', of: ({ open }) => open },
  {
    name: 'jobs',
    meaning: 'Requests at nodes that compute at that moment, waiting ones included',
    of: ({ loads }) => sum(loads),
  },
  {
    name: 'nodes_up',
    meaning: 'Nodes that are ready at that moment',
    of: ({ states }) => states.filter((state) => state === 'up').length,
  },
  {
    name: 'sent_between_nodes',
    meaning: 'Envelopes that nodes sent one another since the row before',
    of: ({ traffic }) => sum(traffic.map(([, , count]) => count)),
  },
  {
    name: 'not_transmitted',
    meaning: 'Those of them that did not arrive',
    of: ({ traffic }) => sum(traffic.map(([, , , count]) => count)),
  },
];

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

/** Every envelope that was handled or dropped, a line each: its event, the event that caused it, who, what, on whose account. */
class TraceFile implements Watcher {
  private readonly lines: LineFile;

  constructor(path: string) {
    this.lines = new LineFile(path);
  }

  onHandled(world: World, envelope: Envelope, event: number, cause: number): void {
    this.lines.write({ event, cause, dropped: null, ...describe(world, envelope) });
  }

  onDropped(world: World, envelope: Envelope, fate: Fate): void {
    this.lines.write({ event: null, cause: world.events, dropped: fate, ...describe(world, envelope) });
  }

  close(): void {
    this.lines.close();
  }
}

const DEVICE_NAMES = ['', 'DISK', 'ACCELERATOR', 'OBSERVER', 'KEYS', 'NETWORK'];

/** An envelope, as a line of trace.jsonl tells it. */
export interface EnvelopeLine {
  /** The event in which it was handled; null: it was dropped. */
  readonly event: number | null;
  /** The event in which it was sent; of a dropped one, in which it was given up. */
  readonly cause: number;
  /** What became of it instead; null: it was handled. */
  readonly dropped: Fate | null;
  /** When it was handled or dropped. */
  readonly timeUs: number;
  /** Type and operation. */
  readonly kind: string;
  /** A node, a user, or a device of the node. */
  readonly from: string;
  /** The same. */
  readonly to: string;
  /** Under which name its sender asks: who asks, its boot, and a number. */
  readonly request: readonly [origin: string, boot: number, n: number];
  /** On whose account it is, as `request r108`; null: on nobody's. */
  readonly account: string | null;
  /** Which try of the request it is. */
  readonly attempt: number;
  /** On the wire. */
  readonly sizeBytes: number;
  /** What it says. Nodes in it are numbers: `peer` in `nodes.csv`. */
  readonly body: unknown;
}

function describe(world: World, envelope: Envelope): Omit<EnvelopeLine, 'event' | 'dropped' | 'cause'> {
  const nameOf = (peer: number): string =>
    peer < 0 ? DEVICE_NAMES[-peer] : (world.identities.names[peer] ?? `peer ${peer}`);
  const { kind, from, to, origin, originBoot, n, attempt, sizeBytes, body } = envelope;
  return {
    timeUs: world.nowUs,
    kind: nameOfKind(kind),
    from: nameOf(from),
    to: nameOf(to),
    request: [nameOf(origin), originBoot, n],
    account: nameAccount(world, envelope),
    attempt,
    sizeBytes,
    body,
  };
}

/** Makes a folder and those in which it lies. Not by `recursive`: in /proc that tries for ever. */
export function makeFolder(path: string, mode = 0o777): void {
  if (existsSync(path) && statSync(path).isDirectory()) return;
  const parent = dirname(resolve(path));
  if (!existsSync(parent)) makeFolder(parent, mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another process was faster.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || !statSync(path).isDirectory()) throw error;
  }
}
