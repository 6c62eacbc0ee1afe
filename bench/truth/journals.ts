import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeEnvelope } from '../../core/node/codec.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import { ACK, ANSWER, INFER, INFERRED, NOTED, PING, RUN } from '../../core/schema/kinds.ts';
import { readRoster } from '../../live/node/config.ts';
import type { RunningNode } from '../../live/pilot/federation.ts';
import { LiveIds, namesOf } from '../../live/base/identity.ts';
import type { JournalEntry, JournalHeader, JournalSeal } from '../../live/devices/journal.ts';
import { listJournals } from '../../live/devices/journal-ring.ts';

/** Timings from the journals of live nodes. Each interval is measured on a single node's clock. */
export interface JournalTimings {
  /** Round-trip times of membership probes. */
  readonly probes: { readonly wallUs: number; readonly tookUs: number }[];
  /** Durations of model runs, with the size of each prompt. */
  readonly works: { readonly wallUs: number; readonly tookUs: number; readonly bytes: number }[];
  /** Network round-trip times between a caller and a compute node, with the total size of prompt and answer. */
  readonly ways: { readonly wallUs: number; readonly tookUs: number; readonly bytes: number }[];
  /** Events that nodes logged about other nodes. */
  readonly notes: { readonly wallUs: number; readonly note: number; readonly about: string }[];
}

/** The interval from a RUN to its ANSWER, measured at the caller or at the compute node. */
interface Run {
  readonly wallUs: number;
  readonly tookUs: number;
  readonly bytes: number;
}

export function readJournalTimings(nodes: readonly Pick<RunningNode, 'folder'>[]): JournalTimings {
  const timings: JournalTimings = { probes: [], works: [], ways: [], notes: [] };
  const asked = new Map<string, Run>();
  const served = new Map<string, Run>();
  for (const { folder } of nodes)
    for (const name of listJournals(folder))
      new JournalReader(join(folder, name), timings, asked, served).read();
  for (const [key, { wallUs, tookUs, bytes }] of asked) {
    const there = served.get(key);
    if (there !== undefined) timings.ways.push({ wallUs, tookUs: tookUs - there.tookUs, bytes });
  }
  return timings;
}

class JournalReader {
  private readonly lines: string[];
  private readonly ids: LiveIds;
  private readonly names: ReadonlyMap<string, string>;
  private readonly envelope = new Envelope();
  /** Open intervals, keyed by type and request id. */
  private readonly begun = new Map<string, { readonly atUs: number; readonly bytes: number }>();
  private readonly timings: JournalTimings;
  private readonly asked: Map<string, Run>;
  private readonly served: Map<string, Run>;

  constructor(path: string, timings: JournalTimings, asked: Map<string, Run>, served: Map<string, Run>) {
    this.lines = readFileSync(path, 'utf8').split('\n');
    // The last line may be incomplete if the node was killed.
    this.lines.pop();
    const { roster } = JSON.parse(this.lines[0]) as JournalHeader;
    this.ids = new LiveIds(readRoster(roster));
    this.names = namesOf(roster);
    this.timings = timings;
    this.asked = asked;
    this.served = served;
  }

  read(): void {
    for (const line of this.lines.slice(1)) {
      const entry = JSON.parse(line) as JournalEntry | JournalSeal;
      if ('sealed' in entry) continue;
      if (entry.input !== null && this.decode(entry.input)) this.takeInput(entry);
      for (const output of entry.outputs) if (this.decode(output)) this.takeOutput(entry);
    }
  }

  private decode(bytes: string): boolean {
    return decodeEnvelope(Buffer.from(bytes, 'base64'), this.ids, this.envelope) === null;
  }

  private takeInput({ monoUs, wallUs }: JournalEntry): void {
    const { kind, body } = this.envelope;
    if (kind === RUN) this.begin('served', monoUs, body.prompt.sizeBytes);
    if (kind === ACK) this.end('probe', monoUs, (tookUs) => this.timings.probes.push({ wallUs, tookUs }));
    if (kind === INFERRED)
      this.end('work', monoUs, (tookUs, bytes) => this.timings.works.push({ wallUs, tookUs, bytes }));
    if (kind === ANSWER)
      this.end('asked', monoUs, (tookUs, bytes) => {
        const answerBytes = body.answer.sizeBytes;
        this.asked.set(this.requestOf(), { wallUs, tookUs, bytes: bytes + answerBytes });
      });
  }

  private takeOutput({ monoUs, wallUs }: JournalEntry): void {
    const { kind, body, attempt } = this.envelope;
    if (kind === PING && attempt === 0) this.begin('probe', monoUs, 0);
    if (kind === INFER) this.begin('work', monoUs, body.prompt.sizeBytes);
    if (kind === RUN) this.begin('asked', monoUs, body.prompt.sizeBytes);
    if (kind === ANSWER)
      this.end('served', monoUs, (tookUs, bytes) =>
        this.served.set(this.requestOf(), { wallUs, tookUs, bytes }),
      );
    if (kind !== NOTED) return;
    const { note, chosen } = body;
    this.timings.notes.push({ wallUs, note, about: this.names.get(this.ids.idOf(chosen)) ?? '' });
  }

  private begin(what: string, atUs: number, bytes: number): void {
    this.begun.set(`${what} ${this.requestOf()}`, { atUs, bytes });
  }

  private end(what: string, atUs: number, take: (tookUs: number, bytes: number) => void): void {
    const key = `${what} ${this.requestOf()}`;
    const begun = this.begun.get(key);
    this.begun.delete(key);
    if (begun !== undefined) take(atUs - begun.atUs, begun.bytes);
  }

  /** Returns an id that a request and its reply share, on both nodes. */
  private requestOf(): string {
    const { origin, originBoot, n, attempt } = this.envelope;
    return `${this.ids.idOf(origin)} ${originBoot} ${n} ${attempt}`;
  }
}
