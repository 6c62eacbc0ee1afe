import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));

/** Runs the rest of a line `npx watershed …` in a shell, and returns the commands that it prints in the same form. */
export function runInShell(cwd: string, command: string) {
  const { status, stdout, stderr } = spawnSync('sh', ['-c', `"$0" "$1" ${command}`, process.execPath, CLI], {
    cwd,
    encoding: 'utf8',
  });
  const commands = [...stdout.matchAll(/npx watershed (.*)/g)].map(([, printed]) => printed);
  return { status, stdout, commands, text: `${stdout}${stderr}`.replace(/\s+/g, ' ') };
}
