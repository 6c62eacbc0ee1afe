/**
 * The encrypted container of a backup archive or a pod key file: a sequence of messages that can be written and read as a stream.
 *
 * The file starts with a line of text and a random salt, from which scrypt derives the key. Each message is a 4-byte length and a
 * ChaCha20-Poly1305 ciphertext whose nonce is its position. An empty message ends the file. Reordered, altered or missing
 * messages therefore fail to decrypt, and a truncated file lacks its end.
 */
import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from 'node:crypto';

/** The start of each kind of file, which the format's number follows. The header is part of the salt, so kinds cannot be swapped. */
const MAGIC = { backup: 'watershed backup ', 'key file': 'watershed podkey ' };
type Kind = keyof typeof MAGIC;
const headerOf = (kind: Kind): Buffer => Buffer.from(`${MAGIC[kind]}1\n`);
const CIPHER = 'chacha20-poly1305';
const SALT_BYTES = 16;
const TAG_BYTES = 16;
/** OWASP's recommended cost, which takes 128 MiB. */
const SCRYPT = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 };
export const MAX_MESSAGE_BYTES = 1 << 20;

export class BackupError extends Error {
  override readonly name = 'BackupError';
}

/** The first byte of each message in an archive: its summary, a file's name, or a piece of that file. */
export const [SUMMARY, NAME, DATA] = [1, 2, 3];

/** The first message of an archive or a key file. */
export interface BackupSummary {
  readonly id: string;
  readonly release: string;
  readonly createdMs: number;
}

export function messageOf(type: number, ...body: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.of(type), ...body]);
}

/** Returns the kind of the file that starts with these bytes, or null. */
export function kindOf(start: Buffer): Kind | null {
  const text = start.toString('latin1');
  return (Object.keys(MAGIC) as Kind[]).find((kind) => text.startsWith(MAGIC[kind])) ?? null;
}

/** Messages must not be empty, or longer than MAX_MESSAGE_BYTES. */
export async function* encrypt(
  messages: AsyncIterable<Buffer> | Iterable<Buffer>,
  passphrase: string,
  kind: Kind = 'backup',
): AsyncGenerator<Buffer> {
  const salt = randomBytes(SALT_BYTES);
  const key = keyOf(passphrase, headerOf(kind), salt);
  let position = 0;
  const seal = (message: Buffer): Buffer => {
    const cipher = createCipheriv(CIPHER, key, nonceOf(position++), { authTagLength: TAG_BYTES });
    const length = Buffer.alloc(4);
    length.writeUInt32BE(message.length);
    return Buffer.concat([length, cipher.update(message), cipher.final(), cipher.getAuthTag()]);
  };
  yield Buffer.concat([headerOf(kind), salt]);
  for await (const message of messages) yield seal(message);
  yield seal(Buffer.alloc(0));
}

/** Yields each message once it is authenticated. Throws BackupError, possibly after the last one. */
export async function* decrypt(
  input: AsyncIterable<Buffer>,
  passphrase: string,
  kind: Kind = 'backup',
): AsyncGenerator<Buffer> {
  const chunks = input[Symbol.asyncIterator]();
  let rest: Buffer = Buffer.alloc(0);
  const read = async (count: number): Promise<Buffer> => {
    const parts = [rest];
    for (let size = rest.length; size < count; size += parts.at(-1)!.length) {
      const next = await chunks.next();
      if (next.done === true) break;
      parts.push(next.value);
    }
    const all = parts.length === 1 ? rest : Buffer.concat(parts);
    rest = all.subarray(count);
    return all.subarray(0, count);
  };
  const readAll = async (count: number): Promise<Buffer> => {
    const bytes = await read(count);
    if (bytes.length === count) return bytes;
    throw new BackupError(`the ${kind} is incomplete; copy it again, or use another one`);
  };
  const header = await read(headerOf(kind).length);
  if (!header.equals(headerOf(kind))) throw new BackupError(explainHeader(kindOf(header), kind));
  const key = keyOf(passphrase, header, await readAll(SALT_BYTES));
  const damaged = new BackupError(`the ${kind} is damaged; copy it again, or use another one`);
  for (let position = 0; ; position++) {
    const length = (await readAll(4)).readUInt32BE();
    if (length > MAX_MESSAGE_BYTES) throw damaged;
    const sealed = await readAll(length + TAG_BYTES);
    const decipher = createDecipheriv(CIPHER, key, nonceOf(position), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(sealed.subarray(length));
    const message = decipher.update(sealed.subarray(0, length));
    try {
      decipher.final();
    } catch {
      throw position === 0 ? new BackupError(`the passphrase is wrong, or the ${kind} is damaged`) : damaged;
    }
    if (length === 0) break;
    yield message;
  }
  if ((await read(1)).length > 0) throw damaged;
}

function explainHeader(found: Kind | null, expected: Kind): string {
  if (found === null) return 'this is not a file that `watershed node backup` wrote';
  if (found === expected) return `the ${found} is from a later release of Watershed; use that release`;
  return `this is a ${found}, not a ${expected}; --pod-keys takes the key file`;
}

function keyOf(passphrase: string, header: Buffer, salt: Buffer): Buffer {
  // Systems encode accented letters differently, so the text is normalised.
  return scryptSync(passphrase.normalize('NFKC'), Buffer.concat([header, salt]), 32, SCRYPT);
}

function nonceOf(position: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(position, 6, 6);
  return nonce;
}
