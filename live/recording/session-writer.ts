/** Stores a live dashboard's data within a bounded amount of disk space, so that `watershed view` can show it later. */
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Decisions } from '../../sim/record/decisions.ts';
import type { Frame, RequestTrace } from '../../sim/record/frame.ts';
import { thinFrames } from '../../viz/data/frame-merge.ts';
import type { FrameSource } from '../../viz/data/frame-source.ts';
import type { Money } from '../../viz/data/money.ts';
import {
  linesOf,
  listSessions,
  nameOfSession,
  SESSION_FILES,
  SESSIONS_FOLDER,
} from '../../viz/data/recording.ts';
import { Serial } from '../base/serial.ts';
import { anonymousDecisions, anonymousHeader, AnonymousTraces } from './anonymous-records.ts';

export interface SessionLimits {
  /** The maximum size of each of a session's files of frames, requests, decisions and billing totals. */
  readonly fileBytes: number;
  /** Earlier sessions are deleted, oldest first, until the rest fit within this size. */
  readonly earlierBytes: number;
  /** Nothing is written while the disk has less free space, which is left to pods and their deletion. */
  readonly minFreeBytes: number;
}

const LIMITS: SessionLimits = { fileBytes: 4e6, earlierBytes: 16e6, minFreeBytes: 64e6 };
const MAX_EARLIER_SESSIONS = 20;
/** A crash loses at most this much of the recording. */
const FLUSH_MS = 10_000;
/** Billing totals are read rarely, because that queries the gateways. */
const MONEY_MS = 5 * 60_000;
/** While this many flushes wait for a stalled disk, the data of further ones is dropped. */
const MAX_UNFINISHED_FLUSHES = 6;
const LAST_MONEY_WAIT_MS = 1_000;

export class SessionWriter {
  private readonly source: FrameSource;
  private readonly folder: string;
  private readonly session: string;
  private readonly onError: (error: unknown) => void;
  private readonly limits: SessionLimits;
  private readonly unsubscribe: () => void;
  private readonly timers: readonly NodeJS.Timeout[];
  private frames: Frame[] = [];
  private traces: RequestTrace[] = [];
  private money: Money | null = null;
  private writtenDecisions: Decisions | null = null;
  private isFailing = false;
  private readonly writes = new Serial();
  private unfinishedFlushes = 0;
  /** The files whose last append failed, and that may therefore end in an incomplete line. */
  private readonly torn = new Set<string>();

  /**
   * @param folder the folder of the pilot or node
   * @param onError called when writing starts to fail. The data of a failed write is dropped.
   */
  constructor(source: FrameSource, folder: string, onError: (error: unknown) => void, limits = LIMITS) {
    this.source = source;
    this.folder = folder;
    this.session = join(folder, SESSIONS_FOLDER, nameOfSession(source.header.startedWallMs ?? Date.now()));
    this.onError = onError;
    this.limits = limits;
    const anonymous = new AnonymousTraces(source.header);
    this.unsubscribe = source.subscribe(
      (frame) => this.frames.push(frame),
      (trace) => this.traces.push(anonymous.of(trace)),
    );
    this.timers = [
      setInterval(() => void this.flush(), FLUSH_MS).unref(),
      setInterval(() => void this.readMoney(), MONEY_MS).unref(),
    ];
  }

  /** Reads the billing totals for the last time. Call it before the nodes stop. It takes at most a second. */
  async readLastMoney(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise((resolve) => (timer = setTimeout(resolve, LAST_MONEY_WAIT_MS)));
    await Promise.race([this.readMoney(), late]);
    clearTimeout(timer);
  }

  /** Writes the pending data. It never rejects. */
  async flush(): Promise<void> {
    const { frames, traces } = this;
    this.frames = [];
    this.traces = [];
    try {
      if (++this.unfinishedFlushes > MAX_UNFINISHED_FLUSHES) throw new Error('the disk is too slow');
      await this.writes.run(() => this.write(frames, traces));
      this.isFailing = false;
    } catch (error) {
      if (!this.isFailing) this.onError(error);
      this.isFailing = true;
    } finally {
      this.unfinishedFlushes--;
    }
  }

  close(): Promise<void> {
    for (const timer of this.timers) clearInterval(timer);
    this.unsubscribe();
    return this.flush();
  }

  private async readMoney(): Promise<void> {
    if (this.source.frames.at(-1)?.isPriced !== true) return;
    try {
      this.money = await this.source.readMoney();
    } catch (error) {
      this.onError(error);
    }
  }

  private async write(frames: readonly Frame[], traces: readonly RequestTrace[]): Promise<void> {
    if (frames.length === 0 && !existsSync(this.session)) return;
    const { bavail, bsize } = await statfs(this.folder);
    if (bavail * bsize < this.limits.minFreeBytes)
      throw new Error(
        `the dashboard is not recorded while less than ${this.limits.minFreeBytes / 1e6} MB of the disk is free`,
      );
    if (!existsSync(join(this.session, SESSION_FILES.header))) await this.begin();
    await this.append(SESSION_FILES.frames, frames, (all) => (all.length < 4 ? [] : thinFrames(all)));
    await this.append(SESSION_FILES.requests, traces, withoutOldest);
    const { decisions } = this.source;
    if (decisions !== this.writtenDecisions)
      await this.replace(
        SESSION_FILES.decisions,
        fit(anonymousDecisions(decisions), JSON.stringify, this.limits.fileBytes, (all) => ({
          proposals: withoutOldest(all.proposals),
          rules: withoutOldest(all.rules),
        })),
      );
    this.writtenDecisions = decisions;
    const { money } = this;
    if (money !== null)
      await this.replace(
        SESSION_FILES.money,
        fit(money, JSON.stringify, this.limits.fileBytes, (all) => ({
          money: withoutOldest(all.money),
          lifelines: withoutOldest(all.lifelines),
          tariffs: withoutOldest(all.tariffs ?? []),
        })),
      );
    if (this.money === money) this.money = null;
  }

  /** Deletes the oldest sessions, and creates this one. */
  private async begin(): Promise<void> {
    let bytes = 0;
    const earlier = listSessions(this.folder).filter((session) => session !== this.session);
    for (const [i, session] of earlier.reverse().entries()) {
      for (const name of await readdir(session)) bytes += (await stat(join(session, name))).size;
      if (bytes > this.limits.earlierBytes || i >= MAX_EARLIER_SESSIONS)
        await rm(session, { recursive: true });
    }
    await mkdir(this.session, { recursive: true, mode: 0o700 });
    await this.replace(SESSION_FILES.header, JSON.stringify(anonymousHeader(this.source.header)));
    this.writtenDecisions = null;
  }

  /** Appends lines. If the file would exceed its limit, `shrink` is repeated until it is half as large. */
  private async append<T>(
    name: string,
    values: readonly T[],
    shrink: (all: readonly T[]) => readonly T[],
  ): Promise<void> {
    if (values.length === 0) return;
    const path = join(this.session, name);
    const text = linesOf(values);
    const size = existsSync(path) ? (await stat(path)).size : 0;
    if (size + Buffer.byteLength(text) > this.limits.fileBytes || this.torn.has(name)) {
      const lines = size === 0 ? [] : (await readFile(path, 'utf8')).split('\n').slice(0, -1);
      const all: readonly T[] = [...lines.map((line) => JSON.parse(line) as T), ...values];
      await this.replace(name, fit(all, linesOf, this.limits.fileBytes / 2, shrink));
    } else {
      this.torn.add(name);
      await appendFile(path, text);
    }
    this.torn.delete(name);
  }

  private async replace(name: string, text: string): Promise<void> {
    const path = join(this.session, name);
    await writeFile(`${path}.new`, text);
    await rename(`${path}.new`, path);
  }
}

/** Shrinks a value until its text has at most `bytes`, and returns that text. */
function fit<T>(value: T, textOf: (value: T) => string, bytes: number, shrink: (value: T) => T): string {
  for (let rest = value; ; rest = shrink(rest)) {
    const text = textOf(rest);
    if (Buffer.byteLength(text) <= bytes) return text;
  }
}

function withoutOldest<T>(values: readonly T[]): T[] {
  return values.slice(Math.ceil(values.length / 4));
}
