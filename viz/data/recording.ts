/**
 * The stored history of a live dashboard. Each session is a folder in `dashboard/`, below the folder of a pilot or a
 * node. This module needs Node.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Decisions } from '../../sim/record/decisions.ts';
import type { FrameHeader, RequestTrace } from '../../sim/record/frame.ts';
import { parseLine, readLines } from './line-file.ts';
import { filesInMemory, pathOf, type RunFiles } from './run-files.ts';
import { ViewError } from './view.ts';

export const SESSIONS_FOLDER = 'dashboard';
export const SESSION_FILES = {
  header: 'header.json',
  frames: 'frames.jsonl',
  requests: 'requests.jsonl',
  decisions: 'decisions.json',
  money: 'money.json',
} as const;

/** A session is named after its start in UTC, e.g. `2026-12-29T23-17-11.042Z`. */
export function nameOfSession(startedWallMs: number): string {
  return new Date(startedWallMs).toISOString().replaceAll(':', '-');
}

/** Returns the session folders of a pilot or node, oldest first. */
export function listSessions(folder: string): string[] {
  const parent = join(folder, SESSIONS_FOLDER);
  const names = existsSync(parent) ? readdirSync(parent) : [];
  return names
    .filter((name) => /^\d{4}-\d\d-\d\dT[\d.-]+Z$/.test(name))
    .sort()
    .map((name) => join(parent, name));
}

/**
 * Returns the newest session of a pilot or node, or `folder` itself if it is a session. Returns null for other folders.
 * @throws ViewError if a pilot or node has no recording
 */
export function findSession(folder: string): string | null {
  const has = (name: string): boolean => existsSync(join(folder, name));
  const session = [...listSessions(folder), folder].findLast((one) =>
    existsSync(join(one, SESSION_FILES.header)),
  );
  if (session !== undefined) return session;
  if (has('nodes') && has('attestors'))
    throw new ViewError(
      `${folder}: this pilot has no recording; start it again with watershed live to record one`,
    );
  if (has('key.pem'))
    throw new ViewError(
      `${folder}: this node has no recording. A node records only while its dashboard is in use; open it with watershed cluster dashboard`,
    );
  return null;
}

/** Converts a session to the files of a run, in memory. */
export async function readSession(session: string): Promise<RunFiles> {
  const read = (name: string): string | null =>
    existsSync(join(session, name)) ? readFileSync(join(session, name), 'utf8') : null;
  const parse = <T>(name: string): T | null => {
    try {
      return JSON.parse(read(name) ?? 'null') as T | null;
    } catch (error) {
      throw new ViewError(`${join(session, name)}: ${(error as Error).message}`);
    }
  };
  const header = { ...parse<FrameHeader>(SESSION_FILES.header), isRecording: true };
  const { proposals, rules } = parse<Decisions>(SESSION_FILES.decisions) ?? { proposals: [], rules: [] };
  const stored = filesInMemory({ [SESSION_FILES.requests]: read(SESSION_FILES.requests) ?? '' }, session);
  const traces: RequestTrace[] = [];
  for await (const line of readLines(stored, SESSION_FILES.requests)) {
    const trace = parseLine(pathOf(stored, SESSION_FILES.requests), line);
    if (trace !== null) traces.push(trace as unknown as RequestTrace);
  }
  return filesInMemory(
    {
      'frames.jsonl': linesOf([header]) + (read(SESSION_FILES.frames) ?? ''),
      // The reports of different gateways arrive slightly out of order.
      'requests.jsonl': linesOf(traces.sort((left, right) => left.endedUs - right.endedUs)),
      'proposals.jsonl': linesOf(proposals),
      'rules.jsonl': linesOf(rules),
      'money.json': JSON.stringify(parse(SESSION_FILES.money) ?? { money: [], lifelines: [] }),
    },
    session,
  );
}

export function linesOf(values: readonly unknown[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('');
}
