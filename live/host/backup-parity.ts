/**
 * Adds parity to a stream, so that a bad sector anywhere in it loses nothing. It adds 3.6 % to the size.
 *
 * The stream is cut into blocks, each ending in a CRC-32. A group is up to DATA_BLOCKS of them, followed by LANES parity
 * blocks. Block i of a group is in lane i mod LANES, and the XOR of each lane is zero, as in RAID 5. Any 4 KiB touch at most
 * five consecutive blocks, which is one per lane, so each can be rebuilt. The checksums only locate damage. The encryption
 * inside authenticates the result.
 */
import { crc32 } from 'node:zlib';
import { ByteReader } from './backup-input.ts';

const BLOCK_BYTES = 1_024;
const PAYLOAD_BYTES = BLOCK_BYTES - 4;
const LANES = 5;
const DATA_BLOCKS = 160;
const GROUP_BLOCKS = DATA_BLOCKS + LANES;
const GROUP_BYTES = GROUP_BLOCKS * BLOCK_BYTES;

export async function* addParity(input: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* groupsOf(new ByteReader(input));
  } finally {
    // If the consumer stops early, the source must still close its files.
    await input.return(undefined);
  }
}

async function* groupsOf(reader: ByteReader): AsyncGenerator<Buffer> {
  for (let first = 0; ; first += GROUP_BLOCKS) {
    const data = await reader.read(DATA_BLOCKS * PAYLOAD_BYTES);
    if (data.length === 0) return;
    const count = Math.ceil(data.length / PAYLOAD_BYTES);
    const group = Buffer.alloc((count + LANES) * BLOCK_BYTES);
    for (let i = 0; i < count + LANES; i++) {
      if (i < count) data.copy(group, i * BLOCK_BYTES, i * PAYLOAD_BYTES, (i + 1) * PAYLOAD_BYTES);
      else rebuild(group, i);
      group.writeUInt32BE(checksumOf(group, i, first), i * BLOCK_BYTES + PAYLOAD_BYTES);
    }
    yield group;
  }
}

/** Returns true if `addParity` wrote the stream, even if its start is damaged. It consumes nothing. */
export async function hasParity(reader: ByteReader): Promise<boolean> {
  const group = await reader.peek(GROUP_BYTES);
  return findDamaged(group, 0).length < countBlocks(group);
}

/**
 * Yields the original stream, repaired where possible. Padding and the last parity blocks follow it, so the original must mark
 * its own end. Damage that cannot be repaired stays in place.
 */
export async function* removeParity(reader: ByteReader, onDamage: () => void): AsyncGenerator<Buffer> {
  for (let first = 0; ; first += GROUP_BLOCKS) {
    const bytes = await reader.read(GROUP_BYTES);
    if (bytes.length === 0) return;
    const group = Buffer.alloc(bytes.length, bytes);
    const damaged = findDamaged(group, first);
    for (const i of damaged)
      if (!damaged.some((other) => other !== i && other % LANES === i % LANES)) rebuild(group, i);
    if (damaged.length > 0 || (group.length < GROUP_BYTES && lacksParity(group))) onDamage();
    yield Buffer.concat(Array.from({ length: DATA_BLOCKS }, (_, i) => payloadOf(group, i)));
  }
}

/** Detects a last group that was truncated. */
function lacksParity(group: Buffer): boolean {
  if (group.length % BLOCK_BYTES !== 0 || countBlocks(group) <= LANES) return true;
  for (let i = 0; i < LANES; i++) if (!xorOfOthers(group, i).equals(payloadOf(group, i))) return true;
  return false;
}

function findDamaged(group: Buffer, first: number): number[] {
  return Array.from({ length: countBlocks(group) }, (_, i) => i).filter(
    (i) => group.readUInt32BE(i * BLOCK_BYTES + PAYLOAD_BYTES) !== checksumOf(group, i, first),
  );
}

function rebuild(group: Buffer, block: number): void {
  xorOfOthers(group, block).copy(group, block * BLOCK_BYTES);
}

/** Returns the XOR of the other blocks in a block's lane. `group` must come from `Buffer.alloc`, which aligns it. */
function xorOfOthers(group: Buffer, block: number): Buffer {
  const sum = new Int32Array(PAYLOAD_BYTES / 4);
  for (let other = block % LANES; other < countBlocks(group); other += LANES) {
    if (other === block) continue;
    const words = new Int32Array(group.buffer, group.byteOffset + other * BLOCK_BYTES, sum.length);
    for (let i = 0; i < sum.length; i++) sum[i]! ^= words[i]!;
  }
  return Buffer.from(sum.buffer);
}

/** The checksum starts from the block's number in the stream, so a sector that was written to the wrong place fails it. */
function checksumOf(group: Buffer, block: number, first: number): number {
  return crc32(payloadOf(group, block), (first + block) >>> 0);
}

function payloadOf(group: Buffer, block: number): Buffer {
  return group.subarray(block * BLOCK_BYTES, block * BLOCK_BYTES + PAYLOAD_BYTES);
}

function countBlocks(group: Buffer): number {
  return Math.floor(group.length / BLOCK_BYTES);
}
