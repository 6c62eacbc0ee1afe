/** Runs Node.js on a real pseudo-terminal, which util-linux's `script` provides. */
import { spawn, type SpawnOptionsWithoutStdio } from 'node:child_process';
import { once } from 'node:events';
import { quoteForShell } from '../../formats/shell.ts';

interface TerminalOptions extends SpawnOptionsWithoutStdio {
  /** Shell text that follows the command, e.g. `| cat`. */
  readonly redirection?: string;
  /** Runs while a question waits for its answer. */
  readonly beforeAnswer?: () => Promise<unknown>;
}

/** Types one of `answers` at each question, and `n` at any further ones. Returns all that the terminal showed. */
export async function runOnTerminal(
  words: readonly string[],
  answers: readonly string[],
  { redirection = '', beforeAnswer, ...options }: TerminalOptions = {},
): Promise<{ status: number; screen: string }> {
  const command = [process.execPath, ...words].map((word) => quoteForShell(word)).join(' ');
  const child = spawn('script', ['-qec', `exec ${command} ${redirection}`, '/dev/null'], options);
  const closed = once(child, 'close');
  const remaining = [...answers];
  let screen = '';
  for await (const text of child.stdout.setEncoding('utf8')) {
    screen += text;
    if (!screen.endsWith('[y/N] ')) continue;
    await beforeAnswer?.();
    child.stdin.write(remaining.shift() ?? 'n\n');
  }
  const [status] = await closed;
  return { status, screen: screen.replaceAll('\r\n', '\n') };
}
