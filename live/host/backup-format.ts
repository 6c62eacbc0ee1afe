/**
 * The encrypted container of a backup: a sequence of messages that can be written and read as a stream.
 *
 * The file starts with a line of text and a random salt, from which scrypt derives the key. Each message is a 4-byte length and a
 * ChaCha20-Poly1305 ciphertext whose nonce is its position. An empty message ends the file. Reordered, altered or missing
 * messages therefore fail to decrypt, and a truncated file lacks its end.
 */
import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from 'node:crypto';

const MAGIC = 'watershed backup ';
const HEADER = Buffer.from(`${MAGIC}1\n`);
const CIPHER = 'chacha20-poly1305';
const SALT_BYTES = 16;
const TAG_BYTES = 16;
/** OWASP's recommended cost, which takes 128 MiB. */
const SCRYPT = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 };
export const MAX_MESSAGE_BYTES = 1 << 20;

export class BackupError extends Error {
  override readonly name = 'BackupError';
}

/** Messages must not be empty, or longer than MAX_MESSAGE_BYTES. */
export async function* encrypt(messages: AsyncIterable<Buffer>, passphrase: string): AsyncGenerator<Buffer> {
  const salt = randomBytes(SALT_BYTES);
  const key = keyOf(passphrase, salt);
  let position = 0;
  const seal = (message: Buffer): Buffer => {
    const cipher = createCipheriv(CIPHER, key, nonceOf(position++), { authTagLength: TAG_BYTES });
    const length = Buffer.alloc(4);
    length.writeUInt32BE(message.length);
    return Buffer.concat([length, cipher.update(message), cipher.final(), cipher.getAuthTag()]);
  };
  yield Buffer.concat([HEADER, salt]);
  for await (const message of messages) yield seal(message);
  yield seal(Buffer.alloc(0));
}

/** Yields each message once it is authenticated. Throws BackupError, possibly after the last one. */
export async function* decrypt(input: AsyncIterable<Buffer>, passphrase: string): AsyncGenerator<Buffer> {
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
    throw new BackupError('the backup is incomplete; copy it again, or use another one');
  };
  const header = await read(HEADER.length);
  if (!header.equals(HEADER))
    throw new BackupError(
      header.toString('latin1').startsWith(MAGIC)
        ? 'the backup is from a later release of Watershed; restore it with that release'
        : 'this is not a file that `watershed node backup` wrote',
    );
  const key = keyOf(passphrase, await readAll(SALT_BYTES));
  const damaged = new BackupError('the backup is damaged; copy it again, or use another one');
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
      throw position === 0 ? new BackupError('the passphrase is wrong, or the backup is damaged') : damaged;
    }
    if (length === 0) break;
    yield message;
  }
  if ((await read(1)).length > 0) throw damaged;
}

function keyOf(passphrase: string, salt: Buffer): Buffer {
  // Systems encode accented letters differently, so the text is normalised.
  return scryptSync(passphrase.normalize('NFKC'), Buffer.concat([HEADER, salt]), 32, SCRYPT);
}

function nonceOf(position: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(position, 6, 6);
  return nonce;
}
