import type { Decisions, ProposalHistory, RulesSnapshot } from '../../sim/record/decisions.ts';
import type { Fact, Frame, FrameHeader, PodTrace, RequestTrace } from '../../sim/record/frame.ts';
import type { LineCounts } from '../../sim/record/files.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { Histories } from './histories.ts';
import { mergeFrames } from './frame-merge.ts';
import type { LatencyBucket, LatencyQuery } from './latencies.ts';
import { findDebtRefusals, groupFailures } from './failures.ts';
import { findDebts, findDecisions, findEvents, findRemovals, type RunEvent } from './run-events.ts';
import { parseLine, readBytes, readLines } from './line-file.ts';
import { upgradeElections } from '../../migrations/results/elections.ts';
import { pathOf, type RunFiles } from './run-files.ts';
import { TraceFile } from './trace-file.ts';
import {
  ViewError,
  type FrameQuery,
  type RequestHead,
  type RequestQuery,
  type RequestRow,
  type View,
} from './view.ts';
import { upgradeFact, upgradeTrace } from '../../migrations/results/runs.ts';
import { upgradeSummary } from '../../migrations/results/checks.ts';
import { upgradeRunWarnings } from '../../migrations/results/warnings.ts';

/** Answers dashboard queries from a run's files. Frames and request traces are indexed, and read on demand. */
export class RunView implements View {
  readonly files: RunFiles;
  readonly header: FrameHeader;
  readonly summary: unknown;
  /** The run's digest, or a name derived from its header if the run did not finish. */
  readonly id: string;
  private readonly traceFile: TraceFile;
  private readonly frameTimesUs: readonly number[];
  private readonly frameOffsets: readonly number[];
  private facts: Promise<Recorded<Fact>> | null = null;
  private ofPods: Promise<readonly PodTrace[]> | null = null;
  private decided: Promise<Decisions> | null = null;

  private constructor(
    files: RunFiles,
    frames: FrameIndex,
    traceFile: TraceFile,
    summary: unknown,
    id: string,
  ) {
    this.files = files;
    this.header = frames.header;
    this.summary = summary;
    this.id = id;
    this.traceFile = traceFile;
    this.frameTimesUs = frames.timesUs;
    this.frameOffsets = frames.offsets;
  }

  /**
   * Indexes a run. The view closes `files` when it is closed or fails to open.
   * @param idOf names a run that has no digest
   * @throws ViewError if the files are not a run, or have a malformed line other than a truncated last one
   */
  static async open(
    files: RunFiles,
    idOf: (header: FrameHeader) => string = () => 'unfinished',
  ): Promise<RunView> {
    try {
      if (!files.has('frames.jsonl'))
        throw new ViewError(`${files.label}: not a run folder: frames.jsonl is missing`);
      const frames = await indexFrames(files);
      const summary = await readSummary(files);
      const id = (summary as Partial<Summary> | null)?.digest ?? idOf(frames.header);
      return new RunView(files, frames, await TraceFile.open(files), summary, id);
    } catch (error) {
      await files.close();
      throw error;
    }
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
    for await (const line of readLines(this.files, 'frames.jsonl', this.frameOffsets[first])) {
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
    return await this.traceFile.requests(query);
  }

  latencies(query: LatencyQuery): readonly LatencyBucket[] {
    return this.traceFile.latencies(query);
  }

  async trace(id: string): Promise<RequestTrace | null> {
    return await this.traceFile.trace(id);
  }

  /** Returns pod request traces, sorted by end time. Older runs have none. */
  podTraces(): Promise<readonly PodTrace[]> {
    this.ofPods ??= this.readIfThere<PodTrace>('pod-requests.jsonl').then((all) => all.map(upgradeTrace));
    return this.ofPods;
  }

  decisions(): Promise<Decisions> {
    this.decided ??= this.readDecisions();
    return this.decided;
  }

  get heads(): readonly RequestHead[] {
    return this.traceFile.heads;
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
  get lacksTraces(): boolean {
    return this.heads.length < (this.written?.requests ?? 0);
  }

  private get written(): LineCounts | null {
    return (this.summary as { written?: LineCounts } | null)?.written ?? null;
  }

  private async readDecisions(): Promise<Decisions> {
    return upgradeElections({
      proposals: await this.readIfThere<ProposalHistory>('proposals.jsonl'),
      rules: await this.readIfThere<RulesSnapshot>('rules.jsonl'),
    });
  }

  private async readIfThere<T>(name: string): Promise<readonly T[]> {
    return this.files.has(name) ? (await readAll<T>(this.files, name)).items : [];
  }

  private async readFacts(): Promise<Recorded<Fact>> {
    if (this.header.source === 'live')
      throw new ViewError(
        `${this.files.label}: the recording of a live federation can explain only requests`,
      );
    if (!this.hasFacts)
      throw new ViewError(`${this.files.label}: facts.jsonl is missing; run the scenario again`);
    this.facts ??= readAll<Fact>(this.files, 'facts.jsonl').then(({ items, isTorn }) => ({
      items: items.map(upgradeFact),
      isTorn,
    }));
    return this.facts;
  }

  /** Returns the run's events in time order. Without facts.jsonl, these are only violations and decisions. */
  async events(): Promise<readonly RunEvent[]> {
    const { breaches = [], debts = [] } = (this.summary ?? {}) as Partial<Summary>;
    const facts = this.hasFacts ? (await this.readFacts()).items : [];
    const decisions = await this.decisions();
    const decided = [...findDecisions(decisions, this.header), ...findRemovals(decisions)];
    const refusals = debts.length === 0 ? undefined : findDebtRefusals(await groupFailures(this));
    const billed = findDebts(debts, refusals, this.header);
    const events = [...findEvents(facts, breaches, this.header), ...decided, ...billed];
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

  /** Yields the wanted request traces, sorted by end time. */
  traces(isWanted: (head: RequestHead) => boolean = () => true): AsyncGenerator<RequestTrace> {
    return this.traceFile.traces(isWanted);
  }

  async close(): Promise<void> {
    await this.files.close();
  }
}

interface FrameIndex {
  readonly header: FrameHeader;
  readonly timesUs: readonly number[];
  readonly offsets: readonly number[];
}

async function indexFrames(files: RunFiles): Promise<FrameIndex> {
  const path = pathOf(files, 'frames.jsonl');
  let header: FrameHeader | null = null;
  const timesUs: number[] = [];
  const offsets: number[] = [];
  for await (const line of readLines(files, 'frames.jsonl')) {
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

async function readAll<T>(files: RunFiles, name: string): Promise<Recorded<T>> {
  const items: T[] = [];
  let isTorn = false;
  for await (const line of readLines(files, name)) {
    const item = parseLine(pathOf(files, name), line) as T | null;
    if (item === null) isTorn = true;
    else items.push(item);
  }
  return { items, isTorn };
}

export async function readSummary(files: RunFiles): Promise<unknown> {
  if (!files.has('summary.json')) return null;
  try {
    const stored: unknown = JSON.parse(new TextDecoder().decode(await readBytes(files, 'summary.json')));
    return upgradeRunWarnings(upgradeSummary(stored));
  } catch (error) {
    throw new ViewError(`${pathOf(files, 'summary.json')}: ${(error as Error).message}`);
  }
}
