/** Reads a backup's passphrase from a file, the environment or the terminal. Other users could see an argument. */
import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { readInput } from '../terminal/files.ts';
import { UsageError } from '../terminal/usage.ts';

const VARIABLE = 'WATERSHED_PASSPHRASE';
const MIN_LENGTH = 12;

/** A new passphrase must be long enough, and is typed twice. Throws UsageError. */
export async function readPassphrase(file: string | undefined, isNew: boolean): Promise<string> {
  const given = file === undefined ? process.env[VARIABLE] : fromFile(file);
  // Trim the invisible whitespace that editors and shells add.
  const passphrase = (given ?? (await prompt('Passphrase: '))).trim();
  if (isNew && passphrase.length < MIN_LENGTH)
    throw new UsageError(`the passphrase protects the node's key; use at least ${MIN_LENGTH} characters`);
  if (isNew && given === undefined && (await prompt('Passphrase again: ')).trim() !== passphrase)
    throw new UsageError('the two passphrases differ; try again');
  return passphrase;
}

function fromFile(file: string): string {
  const decoded = decodeText(readInput(file));
  if ('error' in decoded) throw new UsageError(`${file}: ${decoded.error}; ${SAVE_AS_UTF8}`);
  if (/[\r\n]/.test(decoded.text.trim()))
    throw new UsageError(`${file} has several lines; it must hold only the passphrase`);
  return decoded.text;
}

async function prompt(question: string): Promise<string> {
  if (!process.stdin.isTTY)
    throw new UsageError(
      `there is no terminal to ask for the passphrase; use --passphrase-file or ${VARIABLE}`,
    );
  const hidden = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: hidden, terminal: true });
  process.stderr.write(question);
  try {
    const closed = new Promise<null>((resolve) => lines.once('close', () => resolve(null)));
    const answer = await Promise.race([closed, lines.question('').catch(() => null)]);
    if (answer === null) throw new UsageError('cancelled');
    return answer;
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}
