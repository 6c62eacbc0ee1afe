import { readLines } from './line-file.ts';
import { pathOf, type RunFiles } from './run-files.ts';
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
 * @throws ViewError if the run has no trace, or the event handled no envelope
 */
export async function findCausalChain(files: RunFiles, event: number): Promise<Traced[]> {
  const run = files.label;
  if (!files.has(NAME)) throw new ViewError(`${run} has no trace.jsonl: run its scenario again with --trace`);
  const index: Index = { events: [], causes: [], offsets: [] };
  for await (const { text, offset } of readLines(files, NAME)) {
    const head = HEAD.exec(text);
    if (head === null) continue;
    const number = Number(head[1]);
    if (number > event) break;
    index.events.push(number);
    index.causes.push(Number(head[2]));
    index.offsets.push(offset);
  }
  let row = index.events.lastIndexOf(event);
  if (row < 0) {
    const before = index.events.at(-1);
    const nearest = before === undefined ? '' : `; the nearest earlier event is ${before}`;
    throw new ViewError(`no envelope was handled in event ${event} of ${run}${nearest}`);
  }
  const chain: Traced[] = [];
  while (row >= 0) {
    chain.unshift(await readAt(files, index.offsets[row]));
    row = findRow(index.events, index.causes[row]);
  }
  return chain;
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
