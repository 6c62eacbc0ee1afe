import type { Summary } from '../../sim/record/summary.ts';
import type { EnvelopeLine } from '../../sim/record/tracer.ts';
import { readLines } from './line-file.ts';
import { pathOf, type RunFiles } from './run-files.ts';
import { readSummary } from './run-view.ts';
import { ViewError } from './view.ts';
import { countUpTo } from './trace-file.ts';

/** A line of trace.jsonl: one handled envelope. */
export interface Traced {
  readonly event: number;
  /** The event that sent the envelope. */
  readonly cause: number;
  readonly timeUs: number;
  readonly kind: string;
  readonly from: string;
  readonly to: string;
  /** The activity that caused the envelope, e.g. `request r108`. Null if there is none; absent in older runs. */
  readonly account?: string | null;
  readonly body: unknown;
}

/** Byte offsets of trace lines, sorted by event number. */
interface Index {
  readonly events: number[];
  readonly causes: number[];
  readonly offsets: number[];
}

const NAME = 'trace.jsonl';
const HEAD = /^\{"event":(\d+),"cause":(\d+),/;

/**
 * Returns an event's causal chain, oldest first. Each envelope was sent while handling the previous one.
 * The chain is empty if the event handled no envelope, as with a timer.
 * @throws ViewError if the run has no trace, or ended before the event
 */
export async function findCausalChain(files: RunFiles, event: number): Promise<Traced[]> {
  const run = files.label;
  if (!files.has(NAME)) throw new ViewError(`${run} has no trace.jsonl: run its scenario again with --trace`);
  const index: Index = { events: [], causes: [], offsets: [] };
  let last = 0;
  for await (const { text, offset } of readLines(files, NAME)) {
    const head = HEAD.exec(text);
    if (head === null) continue;
    last = Number(head[1]);
    if (last > event) break;
    index.events.push(last);
    index.causes.push(Number(head[2]));
    index.offsets.push(offset);
  }
  // The last events of a run may be timers, which leave no line in the trace.
  if (event > last) last = Math.max(last, await countEvents(files));
  if (event > last) throw new ViewError(`${run} has no event ${event}; its last event is ${last}`);
  let row = index.events.lastIndexOf(event);
  const chain: Traced[] = [];
  while (row >= 0) {
    chain.unshift(await readAt(files, index.offsets[row]));
    row = findRow(index.events, index.causes[row]);
  }
  return chain;
}

/** Returns the envelopes that an event sent, including those that were dropped. */
export async function findSent(files: RunFiles, event: number): Promise<EnvelopeLine[]> {
  const sent: EnvelopeLine[] = [];
  for await (const { text } of readLines(files, NAME)) {
    if (!text.includes(`"cause":${event},`) && !text.includes(`"sentEvent":${event},`)) continue;
    const line = JSON.parse(text) as EnvelopeLine;
    if ((line.sentEvent ?? line.cause) === event) sent.push(line);
  }
  return sent;
}

/** Returns the number of events in the run, or 0 if it has no summary. */
async function countEvents(files: RunFiles): Promise<number> {
  return ((await readSummary(files)) as Partial<Summary> | null)?.events ?? 0;
}

async function readAt(files: RunFiles, offset: number): Promise<Traced> {
  for await (const { text } of readLines(files, NAME, offset)) return JSON.parse(text) as Traced;
  throw new ViewError(`${pathOf(files, NAME)} changed while it was being read`);
}

/** Returns the index of `event` in a sorted array, or −1. */
function findRow(events: readonly number[], event: number): number {
  const row = countUpTo(events, event) - 1;
  return events[row] === event ? row : -1;
}
