/** Reads and runs the code blocks of docs/guides/tariff-vote.md. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { expect } from 'chai';

const PAGE = readFileSync(new URL('../../docs/guides/tariff-vote.md', import.meta.url), 'utf8');
const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));

export function blocksOf(language: string): string[] {
  return [...PAGE.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, one, text]) =>
    one === language ? text! : [],
  );
}

/** Returns the data that the guide's last command embeds in its page. */
export function readBoardData(folder: string): string {
  const [, base64] = /data-file="results.json">([^<]*)/.exec(
    readFileSync(join(folder, 'board.html'), 'utf8'),
  )!;
  return gunzipSync(Buffer.from(base64!, 'base64')).toString();
}

/** Runs each command that starts with `program` in a shell, and returns their outputs. `edit` fills in placeholders. */
export function followGuide(program: string, cwd: string, edit = (line: string) => line): string[] {
  const lines = blocksOf('sh').join('').replaceAll('\\\n', '').split('\n');
  return lines
    .filter((line) => line.startsWith(`${program} `))
    .map((line) => {
      const command = `"$0" "$1"${edit(line.slice(program.length))}`;
      const ran = spawnSync('sh', ['-c', command, process.execPath, CLI], { cwd, encoding: 'utf8' });
      expect(ran.status, `${line}\n${ran.stdout}${ran.stderr}`).to.equal(0);
      return ran.stdout + ran.stderr;
    });
}
