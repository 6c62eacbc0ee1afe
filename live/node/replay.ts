/** Replays a live node's journal through the core, and compares the outputs. */
import { readFileSync } from 'node:fs';
import type { Archive } from '../../core/feature/archive.ts';
import { decodeDocument } from '../../core/kernel/document-codec.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Now } from '../../core/kernel/time.ts';
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import { Envelope, Outbox } from '../../core/kernel/envelope.ts';
import { KINDS, nameOfKind } from '../../core/node/protocol.ts';
import { boot, receive, wake } from '../../core/node/node.ts';
import { createNode, type Node } from '../../core/node/node-state.ts';
import { VERSION } from '../../core/node/version.ts';
import { readNodeConfig, readRoster } from './config.ts';
import { LiveIds, namesOf } from '../base/identity.ts';
import {
  chainLine,
  chainOf,
  JOURNAL_FORMAT,
  type JournalEntry,
  type JournalHeader,
  type JournalSeal,
} from '../devices/journal.ts';
import { fieldsOf, JsonError, toJson } from '../base/json-shape.ts';
import { restoreNode } from '../devices/node-snapshot.ts';

/** The first difference between a journal and its replay. */
export interface ReplayDifference {
  /** The step number, from 1, or 0 for the header. */
  readonly entry: number;
  readonly what: string;
  readonly expected: string;
  readonly found: string;
}

export interface ReplayResult {
  readonly name: string;
  /** The Watershed version that wrote the journal. Another version may legitimately produce different outputs. */
  readonly version: string;
  readonly inputs: number;
  readonly outputs: number;
  /** True if the node signed the journal on a clean stop. */
  readonly isSealed: boolean;
  readonly verdict: 'equal' | ReplayDifference;
  /** True if the journal is intact and another version wrote it, so the difference in `verdict` proves no fault. */
  readonly isInconclusive: boolean;
}

/** The file is not a valid journal. */
export class JournalError extends Error {
  override readonly name = 'JournalError';
}

/** Another version wrote the journal, and this version cannot load it. */
export class OtherVersionJournal extends JournalError {
  readonly version: string;

  constructor(path: string, version: string) {
    super(`${path}: Watershed ${version} wrote this journal, and Watershed ${VERSION} cannot load it`);
    this.version = version;
  }
}

/** Replays a journal, ignoring a truncated last line. Throws JournalError if the file is not a journal. */
export function replayJournal(path: string): ReplayResult {
  const lines = readLines(path);
  const head = splitLine(lines[0]!);
  if (head === null) throw new JournalError(`${path}: not a journal: its first line has no chain hash`);
  const replay = openReplay(head.value, chainOf('', head.text), path);
  const { header } = replay;
  let verdict: ReplayResult['verdict'] =
    head.chain === replay.chain
      ? 'equal'
      : differ(0, 'chain: the header was changed', replay.chain, head.chain);
  for (let i = 1; i < lines.length && verdict === 'equal' && !replay.isSealed; i++) {
    verdict = replay.takeLine(lines[i]!) ?? 'equal';
  }
  return {
    name: header.name,
    version: header.version,
    inputs: replay.inputs,
    outputs: replay.outputs,
    isSealed: replay.isSealed,
    verdict: verdict === 'equal' ? (replay.divergence ?? verdict) : verdict,
    isInconclusive: verdict === 'equal' && replay.divergence !== null,
  };
}

function readLines(path: string): string[] {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw new JournalError(`${path}: ${(error as Error).message}`);
  }
  const lines = text.split('\n');
  // Text after the last line break is an incomplete write.
  lines.pop();
  if (lines.length === 0) throw new JournalError(`${path}: not a journal: it has no complete line`);
  return lines;
}

function readHeader(value: unknown, path: string): { ids: LiveIds; header: JournalHeader; self: Peer } {
  try {
    const fields = fieldsOf(value, 'header');
    if (fields['format'] !== JOURNAL_FORMAT)
      throw new JsonError(`header.format: ${JOURNAL_FORMAT} is expected`);
    const ids = new LiveIds(readRoster(fields['roster']));
    const header = fields as unknown as JournalHeader;
    const { bootCount, seedWords } = fieldsOf(fields['boot'], 'header.boot');
    if (!Number.isSafeInteger(bootCount) || !Array.isArray(seedWords))
      throw new JsonError('header.boot: bootCount and seedWords are expected');
    // Restore the peer numbers, which are assigned in order of first appearance.
    for (const id of header.state?.ids ?? []) ids.peerOf(id);
    if (!ids.knows(header.self)) throw new JsonError('header.self: it is not on the roster');
    return { ids, header, self: ids.peerOf(header.self) };
  } catch (error) {
    throw new JournalError(`${path}: not a journal: ${(error as Error).message}`);
  }
}

function openReplay(fields: Record<string, unknown>, chain: string, path: string): Replay {
  try {
    const { ids, header, self } = readHeader(fields, path);
    return new Replay(ids, header, self, chain);
  } catch (error) {
    const { version } = fields;
    if (typeof version === 'string' && version !== VERSION) throw new OtherVersionJournal(path, version);
    if (error instanceof JournalError) throw error;
    throw new JournalError(`${path}: it cannot be replayed: ${(error as Error).message}`);
  }
}

class Replay {
  inputs = 0;
  outputs = 0;
  isSealed = false;
  /** The chain hash after the last line read. */
  chain: string;
  /** The first step whose outputs differ in a journal from another version. Later steps only get integrity checks. */
  divergence: ReplayDifference | null = null;
  readonly header: JournalHeader;
  private readonly ids: LiveIds;
  private readonly node: Node;
  private readonly encoder: Encoder;
  private readonly out = new Outbox();
  private readonly now: Now = { monoUs: 0, wallUs: 0 };
  private readonly names: ReadonlyMap<string, string>;

  constructor(ids: LiveIds, header: JournalHeader, self: Peer, chain: string) {
    this.ids = ids;
    this.header = header;
    this.names = namesOf(header.roster);
    this.node = createNode(self, readNodeConfig(header.node, ids), ids);
    if (header.state !== undefined) restoreNode(this.node, header.state);
    this.encoder = new Encoder(ids);
    this.chain = chain;
  }

  /** Checks one line. Returns null if it matches. */
  takeLine(line: string): ReplayDifference | null {
    const number = this.inputs + 1;
    const split = splitLine(line);
    if (split === null)
      return { entry: number, what: 'line', expected: 'a line with its chain', found: line };
    const { text, chain } = split;
    const value = split.value as unknown as JournalEntry | JournalSeal;
    if (!('sealed' in value) && value.entry !== number)
      return differ(number, 'entry number: an entry was removed or moved', number, value.entry);
    const expected = chainOf(this.chain, text);
    if (chain !== expected) return differ(number, 'chain: the entry was changed', expected, chain);
    if ('sealed' in value) return this.takeSeal(value);
    this.chain = chain;
    this.inputs++;
    if (this.header.version === VERSION) return this.takeEntry(value);
    this.divergence ??= this.takeEntry(value);
    return null;
  }

  private takeSeal({ entries, signature }: JournalSeal): ReplayDifference | null {
    this.isSealed = true;
    if (entries !== this.inputs)
      return differ(this.inputs + 1, 'entries under the seal', entries, this.inputs);
    if (this.ids.verify(this.node.self, this.chain, signature)) return null;
    return differ(this.inputs, 'seal', `a signature of ${this.header.name}`, 'another signature');
  }

  private takeEntry(entry: JournalEntry): ReplayDifference | null {
    if (!Array.isArray(entry.outputs)) return differ(entry.entry, 'line', 'a list of outputs', entry.outputs);
    const envelope = new Envelope();
    if (entry.cause === 'receive') {
      const refusal = decodeEnvelope(Buffer.from(entry.input ?? '', 'base64'), this.ids, envelope);
      if (refusal !== null) return differ(entry.entry, 'input', 'an envelope', refusal);
    }
    const sent: Uint8Array[] = [];
    this.node.archive = archiveOf(entry, this.ids);
    const broken = this.act(entry, envelope, sent);
    if (broken !== entry.broken)
      return differ(entry.entry, 'how the step ended', entry.broken ?? 'well', broken ?? 'well');
    this.outputs += sent.length;
    for (let i = 0; i < Math.max(sent.length, entry.outputs.length); i++) {
      const found = sent[i] === undefined ? undefined : Buffer.from(sent[i]!).toString('base64');
      if (found === entry.outputs[i]) continue;
      return differ(entry.entry, `output ${i + 1}`, this.describe(entry.outputs[i]), this.describe(found));
    }
    return null;
  }

  /** Runs a step and collects its outputs. Returns the error that it threw, or null. */
  private act(
    { cause, monoUs, wallUs, jumpedUs = 0 }: JournalEntry,
    envelope: Envelope,
    sent: Uint8Array[],
  ): string | null {
    this.now.monoUs = monoUs;
    this.now.wallUs = wallUs;
    this.now.jumpedUs = jumpedUs;
    try {
      if (cause === 'boot') boot(this.node, this.now, this.header.boot, this.out);
      else if (cause === 'wake') wake(this.node, this.now, this.out);
      else receive(this.node, this.now, envelope, this.out);
      for (let i = 0; i < this.out.count; i++) sent.push(this.encoder.envelope(this.out.at(i)));
      return null;
    } catch (error) {
      sent.length = 0;
      return String(error);
    } finally {
      this.out.clear();
    }
  }

  /** Describes an envelope: its kind, sender, receiver and body. */
  private describe(base64: string | undefined): string {
    if (base64 === undefined) return 'nothing';
    const envelope = new Envelope();
    const refusal = decodeEnvelope(Buffer.from(base64, 'base64'), this.ids, envelope);
    if (refusal !== null) return `an invalid envelope (${refusal})`;
    const nameOf = (peer: Peer): string => this.nameOf(peer);
    const { kind, from, to, origin, originBoot, n, attempt, body } = envelope;
    const shown = JSON.stringify(toJson(KINDS[kind]!.body, body, nameOf));
    const request = `request ${nameOf(origin)}/${originBoot}/${n}, attempt ${attempt}`;
    return `${nameOfKind(kind)} ${nameOf(from)} → ${nameOf(to)}, ${request}: ${shown}`;
  }

  private nameOf(peer: Peer): string {
    if (peer < 0) return DEVICE_NAMES[-peer] ?? 'nobody';
    const id = this.ids.idOf(peer);
    return this.names.get(id) ?? `${id.slice(0, 12)}…`;
  }
}

/** Returns an archive that answers a step's reads from the journal. */
function archiveOf({ reads }: JournalEntry, ids: LiveIds): Archive {
  let count = 0;
  return {
    read(shape) {
      const result = reads?.[count++];
      if (result === undefined)
        throw new Error('the step reads usage records, but the journal has no such read');
      return decodeDocument(Buffer.from(result, 'base64'), shape, ids)!;
    },
  };
}

const DEVICE_NAMES = ['', 'DISK', 'ACCELERATOR', 'OBSERVER', 'KEYS', 'NETWORK'];

/** Splits a line into its hashed text, chain hash and parsed value. Returns null if it is malformed. */
function splitLine(line: string): { text: string; chain: string; value: Record<string, unknown> } | null {
  const chain = line.slice(-66, -2);
  const text = `${line.slice(0, -`,"chain":"${chain}"}`.length)}}`;
  if (chainLine(text, chain) !== line) return null;
  try {
    return { text, chain, value: fieldsOf(JSON.parse(text), 'line') };
  } catch {
    return null;
  }
}

function differ(entry: number, what: string, expected: unknown, found: unknown): ReplayDifference {
  return { entry, what, expected: String(expected), found: String(found) };
}
