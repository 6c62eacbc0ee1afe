/** `watershed cluster key`, and the options that name an operator's key. */
import { fingerprintOf } from '../../core/board/shapes.ts';
import { hasIdentity, openIdentity, readIdentity, type Identity } from '../../live/base/identity.ts';
import { formatKey, idOfKeyText } from '../../live/base/key-text.ts';
import { printError } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';

export function showKey(folder: string): number {
  const isNew = !hasIdentity(folder);
  const { id, publicKey } = openIdentity(folder);
  if (isNew)
    printError(`Created a key in ${folder}. Back the folder up, and never share it. Its public part is:`);
  console.log(formatKey(publicKey));
  printError(`Fingerprint: ${fingerprintOf(id)}`);
  return 0;
}

/** Returns the id of an operator, given a public key or a key folder. */
export function readOperator(word: string): string {
  const id = idOfKeyText(word.trim());
  if (id !== null) return id;
  if (hasIdentity(word)) return readIdentity(word).id;
  throw new UsageError(
    `--operators ${word}: expected the whole line that \`watershed cluster key FOLDER\` prints, or a key folder`,
  );
}

export function readKey(folder: string | undefined): Identity {
  if (folder === undefined) throw new UsageError('give the folder of your operator key with --key');
  if (hasIdentity(folder)) return readIdentity(folder);
  throw new UsageError(
    `--key ${folder}: there is no key in this folder; \`watershed cluster key\` creates one`,
  );
}
