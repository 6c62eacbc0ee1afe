import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { describeLong } from '../support/long.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CLI = join(ROOT, 'cli', 'watershed.js');

/** Returns the commands in a section of docs/guides/pods.md, with their expected output. */
function blocksOf(title: string): { typed: string[]; seen: string[] } {
  const page = readFileSync(join(ROOT, 'docs/guides/pods.md'), 'utf8');
  const [, section] = page.split(`\n## ${title}\n`);
  const [text] = section!.split('\n## ');
  const blocks = [...text!.matchAll(/```(sh)?\n([^`]*)```/g)];
  const ofKind = (isTyped: boolean): string[] =>
    blocks.filter(([, sh]) => (sh === 'sh') === isTyped).map(([, , lines]) => lines!);
  return { typed: ofKind(true), seen: ofKind(false) };
}

/** The guide writes "…" for output that varies between runs. */
function isAsShown(output: readonly string[], shown: readonly string[]): boolean {
  return shown.every((line, at) => line.split('…').every((part) => output[at]?.includes(part) === true));
}

describeLong('the example in docs/guides/pods.md', function () {
  this.timeout(180_000);
  const { typed, seen } = blocksOf('Try it');
  const folder = mkdtempSync(join(tmpdir(), 'watershed-home-'));
  let live: ChildProcess | null = null;

  before(() => symlinkSync(join(ROOT, 'scenarios'), join(folder, 'scenarios')));

  after(async () => {
    if (live !== null && live.exitCode === null) {
      live.kill('SIGINT');
      await once(live, 'exit');
    }
    rmSync(folder, { recursive: true, force: true });
  });

  /** Runs a line in a shell, with this checkout's `watershed` command. */
  function start(lines: string): ChildProcess {
    const text = lines.replaceAll('npx watershed', `${process.execPath} ${CLI}`);
    return spawn(
      'sh',
      ['-c', text.startsWith(process.execPath) && !text.trim().includes('\n') ? `exec ${text}` : text],
      {
        cwd: folder,
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
  }

  async function hear(lines: string): Promise<string[]> {
    const output: string[] = [];
    for await (const line of createInterface(start(lines).stdout!)) output.push(line);
    return output;
  }

  it('prints the documented output, which fits a narrow terminal', async () => {
    expect([typed.length, seen.length]).to.deep.equal([4, 3]);
    live = start(typed[0]!.trim().replace('live ', 'live --port 0 '));
    let complaints = '';
    live.stderr!.on('data', (bytes: Buffer) => (complaints += bytes.toString()));
    for await (const line of createInterface(live.stdout!)) if (line.includes('Ctrl-C')) break;
    for (const [i, lines] of typed.slice(1).entries()) {
      const shown = seen[i]!.trimEnd().split('\n');
      const [first, seconds, then] = lines.split(/^sleep (\d+)\n/m);
      let output = await hear(first!);
      if (then !== undefined) {
        // An effect may take a moment to appear, so retry until the output matches.
        const before = output;
        const untilMs = Date.now() + Number(seconds) * 1_000;
        do output = [...before, ...(await hear(then))];
        while (!isAsShown(output, shown) && Date.now() < untilMs);
      }
      expect(output.length, output.join('\n')).to.equal(shown.length);
      expect(isAsShown(output, shown), output.join('\n')).to.equal(true);
      for (const line of output) expect(line.length, line).to.be.at.most(80);
    }
    expect(complaints).to.match(/europe\/lyon-1 is down: .*\n+europe\/lyon-1 is back\n/);
  });

  for (const [subject, title] of [
    ['photo', 'Files'],
    ['folder', 'Folders'],
  ])
    it(`stores and restores a ${subject} as documented`, async () => {
      const files = blocksOf(title);
      const output = await hear(`set -e\n${files.typed.join('')}echo equal`);
      expect(isAsShown(output, `${files.seen.join('')}equal`.split('\n')), output.join('\n')).to.equal(true);
    });
});
