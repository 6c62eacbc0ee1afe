import { appendFileSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { replayJournalFile } from '../../../cli/testing/replay.ts';
import { BEAT, FOUND } from '../../../core/schema/kinds.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { VERSION } from '../../../core/node/version.ts';
import { createNode } from '../../../core/node/node-state.ts';
import { chainLine, chainOf, JOURNAL_FORMAT, JournalWriter } from '../../../live/devices/journal.ts';
import { readNodeConfig } from '../../../live/node/config.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { Disk } from '../../../live/devices/disk.ts';
import { Driver } from '../../../live/node/driver.ts';
import { startFederation } from '../../../live/pilot/federation.ts';
import { LiveIds, openIdentity } from '../../../live/base/identity.ts';
import { Keys } from '../../../live/devices/keys.ts';
import { JournalError, replayJournal, type ReplayDifference } from '../../../live/node/replay.ts';
import {
  askUntil,
  journalsOf,
  makeFolder,
  pilotNode,
  pilotOf,
  removeFolder,
  until,
} from '../support/pilot.ts';
import { configIn } from '../support/local-nodes.ts';

import { diskThreadDone } from '../support/disk-thread.ts';

describe('the journal of a live node', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  let path: string;
  let nodeFolder: string;
  let lines: string[];

  before(async () => {
    const federation = await startFederation(
      pilotOf([
        pilotNode('france/gateway', 'eu/fr', ['gateway', 'index']),
        pilotNode('france/compute', 'eu/fr', ['compute'], ['near']),
      ]),
      { folder },
    );
    const question = { model: 'near', text: 'to be written down' };
    await askUntil(federation.gatewayUrls[0]!, question, ({ status }) => status === 200);
    await federation.stop();
    nodeFolder = federation.nodes[0]!.folder;
    path = journalsOf(federation.nodes[0]!)[0]!;
    lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  });

  after(() => removeFolder(folder));

  /** Writes these lines to a separate file, and replays it. */
  function replayLines(changed: readonly string[]): ReturnType<typeof replayJournal> {
    return replayJournal(writeLines(changed));
  }

  function writeLines(changed: readonly string[]): string {
    const file = join(folder, 'changed.jsonl');
    writeFileSync(file, `${changed.join('\n')}\n`);
    return file;
  }

  function differenceOf(changed: readonly string[]): ReplayDifference {
    const { verdict } = replayLines(changed);
    if (verdict === 'equal') expect.fail('a difference was expected');
    return verdict;
  }

  /** Recomputes the hash chain, as a forger without the node's key could. */
  function rechain(changed: readonly string[]): string[] {
    let chain = '';
    return changed.map((line) => {
      const text = textOf(line);
      chain = chainOf(chain, text);
      return chainLine(text, chain);
    });
  }

  function textOf(line: string): string {
    return `${line.slice(0, line.lastIndexOf(',"chain":"'))}}`;
  }

  /** Returns the index of the first matching entry, starting at 2. Entry k is at line index k. */
  function findEntry(isMeant: (entry: { input: string | null; outputs: string[] }) => boolean): number {
    return lines.findIndex((line, i) => i > 1 && i < lines.length - 1 && isMeant(JSON.parse(line)));
  }

  function changeCharacter(text: string): string {
    const middle = text.length >> 1;
    return text.slice(0, middle) + (text[middle] === 'A' ? 'B' : 'A') + text.slice(middle + 1);
  }

  it('replays with identical outputs, and is signed by the node', () => {
    const { verdict, isSealed, inputs, name } = replayLines(lines);
    expect(verdict).to.equal('equal');
    expect(isSealed).to.equal(true);
    expect(inputs).to.equal(lines.length - 2);
    expect(name).to.equal('france/gateway');
  });

  it('reveals the entry in which an input or output byte was changed', () => {
    const withInput = findEntry(({ input }) => input !== null);
    const withOutput = findEntry(({ outputs }) => outputs.length > 0);
    for (const [at, field] of [
      [withInput, 'input'],
      [withOutput, 'outputs'],
    ] as const) {
      const entry = JSON.parse(textOf(lines[at]!)) as Record<string, never>;
      const bytes = field === 'input' ? entry['input'] : entry['outputs'][0];
      const changed = lines.with(at, lines[at]!.replace(bytes, changeCharacter(bytes)));
      expect(differenceOf(changed)).to.include({ entry: at, what: 'chain: the entry was changed' });
    }
  });

  it('reveals removed, reordered or duplicated entries, and a changed header', () => {
    expect(differenceOf(lines.toSpliced(7, 1)).entry).to.equal(7);
    expect(differenceOf(lines.toSpliced(7, 2, lines[8]!, lines[7]!)).entry).to.equal(7);
    expect(differenceOf(lines.toSpliced(7, 0, lines[6]!)).entry).to.equal(7);
    expect(differenceOf(lines.with(0, lines[0]!.replace('"eu/fr"', '"eu/de"'))).entry).to.equal(0);
  });

  it('reveals a forged output despite a recomputed hash chain, and describes the expected message', () => {
    const at = findEntry(({ outputs }) => outputs.length > 0);
    const entry = JSON.parse(textOf(lines[at]!)) as { outputs: string[] };
    const other = lines.map((line) => (JSON.parse(line) as { outputs?: string[] }).outputs ?? []).flat();
    const foreign = other.find((output) => output !== entry.outputs[0])!;
    const forged = JSON.stringify({ ...entry, outputs: [foreign, ...entry.outputs.slice(1)] });
    const {
      entry: located,
      what,
      expected,
      found,
    } = differenceOf(rechain(lines.with(at, chainLine(forged, '0'.repeat(64)))));
    expect(located).to.equal(at);
    expect(what).to.equal('output 1');
    for (const text of [expected, found]) expect(text).to.match(/^[A-Z]+\/[a-z]+ france\/gateway → /);
    expect(expected).not.to.equal(found);
  });

  it('reveals truncation through its signature, despite a recomputed hash chain', () => {
    const seal = lines.at(-1)!;
    const cut = [...lines.slice(0, -3), seal];
    expect(differenceOf(rechain(cut)).what).to.equal('entries under the seal');
    const counted = textOf(seal).replace(/"entries":\d+/, `"entries":${cut.length - 2}`);
    const forged = rechain([...cut.slice(0, -1), chainLine(counted, '0'.repeat(64))]);
    expect(differenceOf(forged)).to.include({ what: 'seal', expected: 'a signature of france/gateway' });
  });

  it('replays without an incomplete last line left by a kill', () => {
    const file = writeLines(lines.slice(0, -2));
    appendFileSync(file, lines.at(-2)!.slice(0, 40));
    const { verdict, isSealed, inputs } = replayJournal(file);
    expect([verdict, isSealed, inputs]).to.deep.equal(['equal', false, lines.length - 3]);
  });

  it('is distinguished from other files, which raise JournalError', () => {
    for (const content of [
      '',
      'no journal\n',
      '{}\n',
      '\u0000\u0001\n',
      `${chainLine('{"format":9}', 'a'.repeat(64))}\n`,
    ]) {
      const file = join(folder, 'other');
      writeFileSync(file, content);
      expect(() => replayJournal(file), content).to.throw(JournalError, file);
    }
    expect(() => replayJournal(join(folder, 'nothing'))).to.throw(JournalError, 'ENOENT');
    expect(() => replayJournal(folder)).to.throw(JournalError);
  });

  it('`replay` reports each outcome in its output and its exit code', async () => {
    const reported: string[] = [];
    const log = console.log;
    const error = console.error;
    const codeOf = async (file: string): Promise<number> => {
      console.log = console.error = (text: string) => void reported.push(text);
      try {
        return await replayJournalFile(file);
      } finally {
        console.log = log;
        console.error = error;
      }
    };
    expect(await codeOf(path)).to.equal(0);
    expect(reported[0]).to.match(/^equal: \d+ inputs, \d+ outputs$/);
    // The node appears to be running. Replay its current journal, then an older one.
    const own = join(folder, 'running');
    mkdirSync(own);
    writeFileSync(join(own, 'pid'), `${process.pid}\n`);
    for (const n of [1, 2]) copyFileSync(writeLines(lines.slice(0, -1)), join(own, `journal-${n}.jsonl`));
    reported.length = 0;
    for (const n of [2, 1]) expect(await codeOf(join(own, `journal-${n}.jsonl`))).to.equal(0);
    expect(reported.join(' ')).to.match(/gateway is still running .* was killed, or the end of/);
    reported.length = 0;
    expect(await codeOf(path)).to.equal(0);
    expect(await codeOf(writeLines(lines.toSpliced(7, 1)))).to.equal(5);
    expect(reported[2]).to.contain('not equal: france/gateway, entry 7');
    expect(await codeOf(join(folder, 'nothing'))).to.equal(64);
    reported.length = 0;
    expect(await codeOf(writeLines(lines.slice(0, -1)))).to.equal(0);
    expect(reported[0]).to.match(/^equal up to entry \d+, where the journal ends: \d+ inputs, \d+ outputs$/);
  });

  it('`replay` names another version instead of reporting a difference, but still detects changes', async () => {
    const reported: string[] = [];
    const run = async (changed: readonly string[]): Promise<[number, string]> => {
      const { log } = console;
      console.log = (text: string) => void reported.push(text);
      try {
        return [
          await replayJournalFile(writeLines(changed)),
          reported.splice(0).join(' ').replace(/ +/g, ' '),
        ];
      } finally {
        console.log = log;
      }
    };
    expect(JSON.parse(lines[0]!).version).to.equal(VERSION);
    const older = lines.with(0, lines[0]!.replace(`"version":"${VERSION}"`, '"version":"0.1.0"'));
    const at = findEntry(({ outputs }) => outputs.length > 0);
    const behaving = older.with(at, older[at]!.replace(/"outputs":\[.*?\]/, '"outputs":[]'));
    const unsealed = rechain(behaving.slice(0, -1));
    const otherFormat = rechain([older[0]!.replace('"format":1', '"format":7')]);
    for (const [journal, code, text] of [
      [rechain(older.slice(0, -1)), 0, /^equal.* Watershed 0\.1\.0 wrote this journal/],
      [unsealed, 2, new RegExp(`^cannot verify: Watershed 0.1.0 wrote .* differ at entry ${at}\\.`)],
      [otherFormat, 2, /^cannot verify: Watershed 0\.1\.0 wrote .* cannot read its header/],
      [unsealed.toSpliced(at + 1, 1), 5, /^not equal: .* removed or moved/],
      [rechain(behaving), 5, /^not equal: .* seal/],
    ] as const) {
      const [exitCode, output] = await run(journal);
      expect(output).to.match(text);
      expect(exitCode, output).to.equal(code);
    }
  });

  it('records a step that threw, and a replay reports that the exception did not recur', async () => {
    const config = configIn(nodeFolder);
    const identity = openIdentity(nodeFolder);
    const ids = new LiveIds(config.roster);
    const file = join(folder, 'broken.jsonl');
    const boot = { bootCount: 9, seedWords: [1, 2, 3, 4] };
    const journal = new JournalWriter(file, {
      format: JOURNAL_FORMAT,
      version: 'test',
      name: config.name,
      self: identity.id,
      startedWallUs: 0,
      boot,
      roster: config.roster,
      node: config.node,
    });
    const sent: string[] = [];
    let broken: unknown = null;
    const disk = new Disk(nodeFolder, ids, new Contents(), (error) => (broken = error));
    const keys = new Keys(nodeFolder, identity, new Contents(), (error) => (broken = error));
    const node = createNode(ids.peerOf(identity.id), readNodeConfig(config.node, ids), ids);
    const driver = new Driver(node, {
      journal,
      tables: disk.usage,
      deviceOf: ({ to }) => (to === -1 ? disk : keys),
      send: ({ kind }) => void sent.push(nameOfKind(kind)),
      onNoted: () => undefined,
      onBroken: (error) => (broken = error),
    });
    driver.start(boot);
    // The node is its own index node, so it sends its heartbeat to itself.
    expect(await until(() => driver.steps > 8, 5_000)).to.equal(true);
    expect(driver.node.index!.directory.size).to.equal(1);
    driver.node.presence = null as never;
    expect(await until(() => broken !== null, 5_000)).to.equal(true);
    journal.leave();
    driver.stop();
    await diskThreadDone();
    expect(sent.filter((name) => name === nameOfKind(FOUND))).to.deep.equal([]);
    expect(nameOfKind(BEAT)).to.equal('HEARTBEAT/beat');
    const { verdict } = replayJournal(file);
    expect(verdict).to.include({ what: 'how the step ended', found: 'well' });
    expect((verdict as ReplayDifference).expected).to.match(/^TypeError/);
  });
});
