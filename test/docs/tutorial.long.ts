/** Runs the commands of docs/tutorial.md in order and compares their output with the page. */
import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NUMBER = /\d[\d,]*(?:\.\d+)?/g;
const END = '=== end of a command ===';

/** Runs all steps in one process, because each new process takes two seconds to start. */
const TYPIST = `
  import { appendFileSync } from 'node:fs';
  const { program } = await import(process.argv[1]);
  for (const [language, text] of JSON.parse(process.argv[2])) {
    if (language === 'yaml') appendFileSync('neighbours.yaml', text);
    else {
      await program.parseAsync(text.trim().split(' ').slice(2), { from: 'user' });
      console.log('${END}');
    }
  }
  process.exitCode = 0;`;

const wordsOf = (line: string): string => line.replace(NUMBER, '#').replace(/\s+/g, ' ').trim();
const numbersOf = (line: string): number[] =>
  (line.match(NUMBER) ?? []).map((text) => Number(text.replaceAll(',', '')));

/** Tolerates small changes in the figures, so that minor protocol changes need no edit to the page. */
function isAsShown(said: string, shown: string): boolean {
  const numbers = numbersOf(said);
  return (
    wordsOf(said) === wordsOf(shown) &&
    numbersOf(shown).every((one, i) => Math.abs(one - numbers[i]!) <= 3 + one / 10)
  );
}

describe('docs/tutorial.md', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-tutorial-'));
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('shows the output that its commands print', () => {
    const page = readFileSync(join(ROOT, 'docs/tutorial.md'), 'utf8');
    const blocks = [...page.matchAll(/^```(\w*)\n([^]*?)^```$/gm)].map(([, ...block]) => block);
    const steps = blocks.filter(([language]) => language !== '');
    const words = [
      '--input-type=module',
      '-e',
      TYPIST,
      join(ROOT, 'dist/cli/main.js'),
      JSON.stringify(steps),
    ];
    const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
    expect(status, stderr).to.equal(0);
    const said = stdout.split(END).map((text) => text.split('\n'));
    const shown = blocks.filter(([language]) => language === '');
    expect(said).to.have.length(shown.length + 1);
    for (const [i, [, text]] of shown.entries()) {
      let from = 0;
      for (const line of text!.trimEnd().split('\n')) {
        if (line === '…') continue;
        const at = said[i]!.findIndex((one, place) => place >= from && isAsShown(one, line));
        expect(at, `“${line}” in\n${said[i]!.join('\n')}`).to.be.at.least(0);
        from = at + 1;
      }
    }
  });
});
