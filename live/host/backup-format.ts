/**
 * The encrypted container of a backup archive or a pod key file: a sequence of messages that can be written and read as a stream.
 *
 * The stream starts with a line of text and a random salt, from which scrypt derives the key. The encrypted messages follow
 * (backup-messages.ts), and an empty one marks the end. Format 1 stores this stream as it is. Format 2 adds parity to all of
 * it (backup-parity.ts).
 */
import { randomBytes, scryptSync } from 'node:crypto';
import { ByteReader, streamFile } from './backup-input.ts';
import { frameOf, MAX_MESSAGE_BYTES, MessageReader, type Gap } from './backup-messages.ts';
import { addParity, hasParity, removeParity } from './backup-parity.ts';

/** The start of each kind of file, which the format's number follows. The header is part of the salt, so kinds cannot be swapped. */
const MAGIC = { backup: 'watershed backup ', 'key file': 'watershed podkey ' };
type Kind = keyof typeof MAGIC;
const FORMAT = 2;
const headerOf = (kind: Kind, format: number): Buffer => Buffer.from(`${MAGIC[kind]}${format}\n`);
const SALT_BYTES = 16;
/** OWASP's recommended cost, which takes 128 MiB. */
const SCRYPT = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 };

export class BackupError extends Error {
  override readonly name = 'BackupError';
}

/** The file is damaged beyond repair, but may be salvaged. The message names no remedy, which depends on the command. */
export class DamageError extends BackupError {}

/** `repaired`: parity made up for all damage. `salvaged`: some messages were skipped. */
export type Condition = 'intact' | 'repaired' | 'salvaged';

export interface ReadOptions {
  /** Skips damage that cannot be repaired, instead of throwing DamageError. */
  readonly salvage?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The first byte of each message in an archive: its summary, a file's name, or a piece of that file. */
export const SUMMARY = 1;
export const NAME = 2;
export const DATA = 3;
/** The size of each piece of a file but the last. */
export const PIECE_BYTES = MAX_MESSAGE_BYTES - 1;

/** The first message of an archive or a key file. */
export interface BackupSummary {
  readonly id: string;
  readonly release: string;
  readonly createdMs: number;
  /** An archive's files other than blobs, so that a salvage can name the lost ones. Format 1 has no such list. */
  readonly files?: readonly string[];
}

export function messageOf(type: number, ...body: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.of(type), ...body]);
}

/** Returns the kind of the file that starts with these bytes, or null. */
function kindOf(start: Buffer): Kind | null {
  const text = start.toString('latin1');
  return (Object.keys(MAGIC) as Kind[]).find((kind) => text.startsWith(MAGIC[kind])) ?? null;
}

/** Returns the kind of a file, even if its header needs repair, or null. */
export async function readKind(path: string): Promise<Kind | null> {
  const file = streamFile(path);
  try {
    const { input } = await openStream(file, () => undefined);
    return kindOf(await input.read(MAGIC.backup.length));
  } finally {
    file.destroy();
  }
}

async function openStream(
  file: AsyncIterable<Buffer>,
  onDamage: () => void,
): Promise<{ input: ByteReader; format: number }> {
  const stored = new ByteReader(file);
  const start = await stored.peek(headerOf('backup', FORMAT).length);
  const hasHeader = start.equals(headerOf(kindOf(start) ?? 'backup', FORMAT));
  if (!hasHeader && !(await hasParity(stored))) return { input: stored, format: 1 };
  return { input: new ByteReader(removeParity(stored, onDamage)), format: FORMAT };
}

/** Messages must not be empty, or longer than MAX_MESSAGE_BYTES. */
export function encrypt(
  messages: AsyncIterable<Buffer> | Iterable<Buffer>,
  passphrase: string,
  kind: Kind = 'backup',
): AsyncGenerator<Buffer> {
  async function* frames(): AsyncGenerator<Buffer> {
    const header = headerOf(kind, FORMAT);
    const salt = randomBytes(SALT_BYTES);
    const key = keyOf(passphrase, header, salt);
    let position = 0;
    yield Buffer.concat([header, salt]);
    for await (const message of messages) yield frameOf(key, position++, message);
    yield frameOf(key, position, Buffer.alloc(0));
  }
  return addParity(frames());
}

export interface Receiver {
  onMessage(message: Buffer): void | Promise<void>;
  onGap?(gap: Gap): void | Promise<void>;
}

/** Passes on each message once it is authenticated. Throws BackupError, possibly after the last one. */
export async function decrypt(
  file: { readonly input: AsyncIterable<Buffer>; readonly passphrase: string; readonly kind: Kind },
  receiver: Receiver,
  { salvage = false, signal }: ReadOptions,
): Promise<Condition> {
  const { kind } = file;
  let hasDamage = false;
  let hasGap = false;
  const { input, format } = await openStream(file.input, () => (hasDamage = true));
  const expected = headerOf(kind, format);
  const header = await input.read(expected.length);
  // The key comes from the expected header, so the first message shows whether a different header is only damaged.
  hasDamage ||= !header.equals(expected);
  const messages = new MessageReader(input, keyOf(file.passphrase, expected, await input.read(SALT_BYTES)));
  for (;;) {
    const message = await messages.read();
    if (typeof message !== 'string') {
      if (message.length === 0) break;
      await receiver.onMessage(message);
      continue;
    }
    const isFirst = messages.position === 0;
    if (isFirst && !header.equals(expected)) throw new BackupError(explainHeader(header, kind, format));
    const gap = salvage || isFirst ? await messages.skipDamage(signal) : null;
    if (messages.position === 0) throw new BackupError(`the passphrase is wrong, or the ${kind} is damaged`);
    if (!salvage) throw new DamageError(`the ${kind} is ${message}`);
    hasGap = true;
    await receiver.onGap?.(gap!);
    if ((await input.peek(1)).length === 0) break;
  }
  // Only format 2 has padding after the end.
  while ((await input.read(MAX_MESSAGE_BYTES)).length > 0) hasDamage ||= format === 1;
  if (hasGap) return 'salvaged';
  return hasDamage ? 'repaired' : 'intact';
}

function explainHeader(header: Buffer, expected: Kind, format: number): string {
  const found = kindOf(header);
  if (found === null && format === 1)
    return 'this is not a file that `watershed node backup` wrote, or its start is destroyed';
  if (found !== null && found !== expected)
    return `this is a ${found}, not a ${expected}; --pod-keys takes the key file`;
  if (found !== null && parseInt(header.toString('latin1', MAGIC[found].length), 10) > FORMAT)
    return `the ${found} is from a later release of Watershed; use that release`;
  return `the start of the ${expected} is destroyed, so it cannot be decrypted; use another copy`;
}

function keyOf(passphrase: string, header: Buffer, salt: Buffer): Buffer {
  // Systems encode accented letters differently, so the text is normalised.
  return scryptSync(passphrase.normalize('NFKC'), Buffer.concat([header, salt]), 32, SCRYPT);
}
