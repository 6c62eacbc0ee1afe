/** Runs the commands of the README and the tutorial, and fills in the output that those pages show. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../support/repository.ts';

const OMISSION = '…';

/** Returns a line without its figures, digests and padding, which identifies it after its figures have changed. */
function wordsOf(line: string): string {
  return line
    .replace(/\b[0-9a-f]{16}\b|[−+]?\b\d[\d,.]*/g, '#')
    .replace(/\s+/g, ' ')
    .trim();
}

/** Replaces each line of an excerpt by the printed line with the same words. Only a line with `…` may skip output. */
export function refreshExcerpt(excerpt: string, output: string): string {
  const printed = output.split('\n');
  let next = 0;
  let maySkip = true;
  const lines = excerpt
    .trimEnd()
    .split('\n')
    .map((line) => {
      if (line === OMISSION) {
        maySkip = true;
        return line;
      }
      const at = printed.findIndex(
        (one, i) => (maySkip ? i >= next : i === next) && wordsOf(one) === wordsOf(line),
      );
      if (at < 0)
        throw new Error(`the page shows “${line}”; rewrite that excerpt from this output:\n${output}`);
      next = at + 1;
      maySkip = false;
      return printed[at];
    });
  return `${lines.join('\n')}\n`;
}

/** Returns the output of a command. Exit code 1 is a verdict, which the pages show. */
function run(words: readonly string[], cwd: string): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, 'cli/watershed.js'), ...words], {
    cwd,
    encoding: 'utf8',
  });
  if (status !== 0 && status !== 1) throw new Error(`watershed ${words.join(' ')} failed:\n${stderr}`);
  return stdout;
}

function inEmptyFolder(fill: (folder: string) => string): string {
  const folder = mkdtempSync(join(tmpdir(), 'watershed-shown-'));
  try {
    return fill(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

export function fillReadme(page: string): string {
  const [excerpt] = /^quickstart, seed 1[^`]*/m.exec(page)!;
  const output = inEmptyFolder((folder) => run(['run', join(ROOT, 'scenarios/quickstart.yaml')], folder));
  return page.replace(excerpt, () => refreshExcerpt(excerpt, output));
}

/** A `yaml` block extends the scenario, an `sh` block is a command, and a plain block is an excerpt of its output. */
export function fillTutorial(page: string): string {
  let output = '';
  return inEmptyFolder((folder) =>
    page.replace(/^```(\w*)\n([^]*?)^```$/gm, (block, language: string, text: string) => {
      if (language === '') return block.replace(text, () => refreshExcerpt(text, output));
      if (language === 'yaml') appendFileSync(join(folder, 'neighbours.yaml'), text);
      else output = run(text.trim().split(' ').slice(2), folder);
      return block;
    }),
  );
}
