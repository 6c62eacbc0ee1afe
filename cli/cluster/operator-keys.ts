/** `watershed cluster key`, and the text form of an operator's public key. */
import {
  hasIdentity,
  hashBytes,
  idOfPublicKey,
  openIdentity,
  readIdentity,
} from '../../live/base/identity.ts';
import type { Identity } from '../../live/base/identity.ts';
import { printError } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';

const PREFIX = 'watershed-operator:';

export function showKey(folder: string): number {
  const isNew = !hasIdentity(folder);
  const { publicKey } = openIdentity(folder);
  if (isNew)
    printError(`Created a key in ${folder}. Back the folder up, and never share it. Its public part is:`);
  console.log(formatKey(publicKey));
  return 0;
}

/** Formats a key with a checksum, because a typo in a founder's key could never be corrected. */
function formatKey(publicKey: string): string {
  return PREFIX + publicKey + hashBytes(publicKey).slice(0, 6);
}

/** Returns the id of an operator, given a public key or a key folder. */
export function readOperator(word: string): string {
  const text = word.trim();
  const publicKey = text.slice(PREFIX.length, PREFIX.length + 43);
  if (publicKey.length === 43 && formatKey(publicKey) === text) return idOfPublicKey(publicKey);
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
