/** `watershed cluster key`, and the options that name an operator's key. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { writeDurably } from '../../live/base/durable-file.ts';
import { hasIdentity, openIdentity, readIdentity, type Identity } from '../../live/base/identity.ts';
import { formatKey, idOfKeyText } from '../../live/base/key-text.ts';
import { markNewKey } from '../../live/client/kept/completeness.ts';
import { GATEWAY_FILE } from '../connection/saved-gateway.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { printStepsAfterKey } from '../terminal/next-steps.ts';

export function showKey(folder: string, { saveGateway }: { readonly saveGateway?: string }): number {
  const isNew = !hasIdentity(folder);
  const { id, publicKey } = openIdentity(folder);
  if (isNew) markNewKey(folder);
  if (isNew)
    printError(`Created a key in ${folder}. Back the folder up, and never share it. Its public part is:`);
  console.log(formatKey(publicKey));
  printError(`Fingerprint: ${fingerprintOf(id)}`);
  const file = join(folder, GATEWAY_FILE);
  if (saveGateway !== undefined) writeDurably(file, `${saveGateway}\n`);
  if (existsSync(file)) printError(`Saved gateway: ${escapeControls(readFileSync(file, 'utf8').trim())}`);
  if (isNew) printStepsAfterKey(folder);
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
