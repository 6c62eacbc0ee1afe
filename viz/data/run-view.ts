import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import type { Decisions, ProposalHistory, RulesSnapshot } from '../../sim/record/decisions.ts';
import type { Fact, Frame, FrameHeader, PodStory, RequestStory } from '../../sim/record/frame.ts';
import type { Written } from '../../sim/record/files.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { Histories } from './histories.ts';
import { mergeFrames } from './frame-merge.ts';
import type { LatencyBucket, LatencyQuery } from './latencies.ts';
import { findDecisions, findEvents, type RunEvent } from './run-events.ts';
import { parseLine, readLines } from './line-file.ts';
import { TraceFile } from './trace-file.ts';
import { ViewError, type FrameQuery, type RequestQuery, type RequestRow, type View } from './view.ts';

/** Files that are read lazily. They are held open because rerunning the scenario replaces them. */
const LAZY_FILES = ['frames.jsonl', 'facts.jsonl', 'pod-requests.jsonl', 'proposals.jsonl', 'rules.jsonl'];

/** Answers dashboard queries from a run folder. Frames and request traces are indexed, and read on demand. */
export class RunView implements View {
  readonly header: FrameHeader;
  readonly summary: unknown;
  private readonly files: ReadonlyMap<string, FileHandle>;
  private readonly storyFile: TraceFile;
  private readonly frameTimesUs: readonly number[];
  private readonly frameOffsets: readonly number[];
  private readonly folder: string;
  private facts: Promise<Recorded<Fact>> | null = null;
  private ofPods: Promise<readonly PodStory[]> | null = null;
  private decided: Promise<Decisions> | null = null;

  private constructor(parts: {
    header: FrameHeader;
    summary: unknown;
    files: ReadonlyMap<string, FileHandle>;
    storyFile: TraceFile;
    frameTimesUs: readonly number[];
    frameOffsets: readonly number[];
    folder: string;
  }) {
    this.header = parts.header;
    this.summary = parts.summary;
    this.files = parts.files;
    this.storyFile = parts.storyFile;
    this.frameTimesUs = parts.frameTimesUs;
    this.frameOffsets = parts.frameOffsets;
    this.folder = parts.folder;
  }

  /** @throws ViewError if the folder is missing, is not a run, or has a malformed line other than a truncated last one */
  static async open(folder: string): Promise<RunView> {
    if (!existsSync(folder) || !statSync(folder).isDirectory())
      throw new ViewError(`${folder}: no such folder`);
    const framesPath = join(folder, 'frames.jsonl');
    if (!existsSync(framesPath)) throw new ViewError(`${folder}: not a run folder: frames.jsonl is missing`);
    const { header, timesUs, offsets } = await indexFrames(framesPath);
    return new RunView({
      header,
      summary: readSummary(join(folder, 'summary.json')),
      storyFile: await TraceFile.open(join(folder, 'requests.jsonl')),
      files: await openLazyFiles(folder),
      frameTimesUs: timesUs,
      frameOffsets: offsets,
      folder,
    });
  }

  /** The run's digest, or a hash of its header if the run did not finish. */
  get id(): string {
    const { digest } = (this.summary ?? {}) as Partial<Summary>;
    return digest ?? createHash('sha256').update(JSON.stringify(this.header)).digest('hex').slice(0, 16);
  }

  get frameCount(): number {
    return this.frameTimesUs.length;
  }

  async *frames({ fromUs, untilUs, every }: FrameQuery): AsyncGenerator<Frame> {
    const first = this.frameTimesUs.findIndex((timeUs) => timeUs >= fromUs);
    if (first < 0) return;
    const count = this.frameTimesUs.filter((timeUs) => timeUs >= fromUs && timeUs <= untilUs).length;
    let gathered: Frame[] = [];
    let left = count;
    if (left === 0) return;
    for await (const line of readLines(this.files.get('frames.jsonl')!, this.frameOffsets[first])) {
      gathered.push(JSON.parse(line.text) as Frame);
      left--;
      if (gathered.length === every || left === 0) {
        yield mergeFrames(gathered);
        gathered = [];
      }
      if (left === 0) return;
    }
  }

  async requests(query: RequestQuery): Promise<readonly RequestRow[]> {
    return await this.storyFile.requests(query);
  }

  latencies(query: LatencyQuery): readonly LatencyBucket[] {
    return this.storyFile.latencies(query);
  }

  async story(id: string): Promise<RequestStory | null> {
    return await this.storyFile.story(id);
  }

  /** Returns pod request traces, sorted by end time. Older runs have none. */
  podStories(): Promise<readonly PodStory[]> {
    this.ofPods ??= this.readIfThere<PodStory>('pod-requests.jsonl');
    return this.ofPods;
  }

  decisions(): Promise<Decisions> {
    this.decided ??= this.readDecisions();
    return this.decided;
  }

  /** Ids of the completed requests, sorted by end time. */
  get requestNames(): readonly string[] {
    return this.storyFile.names;
  }

  get hasFacts(): boolean {
    return this.files.has('facts.jsonl');
  }

  /** The time of the last frame, or 0 if there are no frames. */
  get endUs(): number {
    return this.frameTimesUs.at(-1) ?? 0;
  }

  /** Returns the time of the last fact if facts.jsonl is truncated, else Infinity. Throws ViewError if the file is missing. */
  async factsUntilUs(): Promise<number> {
    const { items: facts, isTorn } = await this.readFacts();
    const wanted = this.written?.facts ?? (isTorn || this.summary === null ? Infinity : 0);
    return !isTorn && facts.length >= wanted ? Infinity : (facts.at(-1)?.timeUs ?? 0);
  }

  /** True if requests.jsonl has fewer lines than the run wrote. */
  get lacksStories(): boolean {
    return this.storyFile.names.length < (this.written?.requests ?? 0);
  }

  private get written(): Written | null {
    return (this.summary as { written?: Written } | null)?.written ?? null;
  }

  private async readDecisions(): Promise<Decisions> {
    return {
      proposals: await this.readIfThere<ProposalHistory>('proposals.jsonl'),
      rules: await this.readIfThere<RulesSnapshot>('rules.jsonl'),
    };
  }

  private async readIfThere<T>(name: string): Promise<readonly T[]> {
    return this.files.has(name) ? (await this.read<T>(name)).items : [];
  }

  private read<T>(name: string): Promise<Recorded<T>> {
    return readAll<T>(join(this.folder, name), this.files.get(name)!);
  }

  private async readFacts(): Promise<Recorded<Fact>> {
    if (!this.hasFacts)
      throw new ViewError(
        `${this.folder}: facts.jsonl is missing (older versions did not write it); run the scenario again`,
      );
    this.facts ??= this.read<Fact>('facts.jsonl');
    return this.facts;
  }

  /** Returns the run's events in time order. Without facts.jsonl, these are only violations and decisions. */
  async events(): Promise<readonly RunEvent[]> {
    const { breaches = [] } = (this.summary ?? {}) as Partial<Summary>;
    const facts = this.hasFacts ? (await this.readFacts()).items : [];
    const decided = findDecisions(await this.decisions(), this.header);
    const events = [...findEvents(facts, breaches, this.header), ...decided];
    return events.sort((left, right) => left.atUs - right.atUs);
  }

  /** Replays the recorded facts up to a time. Throws ViewError if the run has no facts.jsonl. */
  async histories(untilUs: number): Promise<Histories> {
    const histories = new Histories();
    for (const fact of (await this.readFacts()).items) {
      if (fact.timeUs > untilUs) break;
      histories.take(fact);
    }
    return histories;
  }

  /** Yields all request traces, sorted by end time. */
  stories(): AsyncGenerator<RequestStory> {
    return this.storyFile.stories();
  }

  async close(): Promise<void> {
    await this.storyFile.close();
    for (const file of this.files.values()) await file.close();
  }
}

async function openLazyFiles(folder: string): Promise<Map<string, FileHandle>> {
  const files = new Map<string, FileHandle>();
  for (const name of LAZY_FILES) {
    const path = join(folder, name);
    if (existsSync(path)) files.set(name, await open(path));
  }
  return files;
}

async function indexFrames(
  path: string,
): Promise<{ header: FrameHeader; timesUs: number[]; offsets: number[] }> {
  let header: FrameHeader | null = null;
  const timesUs: number[] = [];
  const offsets: number[] = [];
  for await (const line of readLines(path)) {
    const value = parseLine(path, line);
    if (value === null) continue;
    if (header === null) header = headerIn(path, value);
    else {
      const { timeUs } = value as unknown as Frame;
      if (typeof timeUs !== 'number') throw new ViewError(`${path}, line ${line.number}: not a frame`);
      timesUs.push(timeUs);
      offsets.push(line.offset);
    }
  }
  if (header === null)
    throw new ViewError(
      `${path}: empty: the run has not written anything yet; if it is still running, try again later`,
    );
  return { header, timesUs, offsets };
}

function headerIn(path: string, value: Record<string, unknown>): FrameHeader {
  if (value['format'] !== 1 || !Array.isArray(value['nodes']) || !Array.isArray(value['clusters']))
    throw new ViewError(`${path}, line 1: expected a run header in format 1`);
  return value as unknown as FrameHeader;
}

interface Recorded<T> {
  readonly items: readonly T[];
  readonly isTorn: boolean;
}

async function readAll<T>(path: string, file: FileHandle): Promise<Recorded<T>> {
  const items: T[] = [];
  let isTorn = false;
  for await (const line of readLines(file)) {
    const item = parseLine(path, line) as T | null;
    if (item === null) isTorn = true;
    else items.push(item);
  }
  return { items, isTorn };
}

function readSummary(path: string): unknown {
  if (!existsSync(path)) return null;
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    throw new ViewError(`${path}: ${(error as Error).message}`);
  }
}
