import { Gunzip, ZipPassThrough } from 'fflate';
import { DataError } from '../../../formats/csv/data-error.ts';

/** Enough for a member's trailer and the next member's header, whose extra field can have 64 KiB. */
const RECENT_BYTES = 1 << 17;

/** Decompresses gzip piece by piece. It verifies each member's CRC-32 and length, which fflate ignores. */
export class CheckedGunzip {
  private readonly gunzip: Gunzip;
  private checksum = createChecksum();
  /** The end of the input so far, and the length of that input. */
  private readonly recent = new Uint8Array(RECENT_BYTES);
  private length = 0;

  constructor(onData: (bytes: Uint8Array) => void) {
    this.gunzip = new Gunzip((bytes) => {
      this.checksum.push(bytes);
      onData(bytes);
    });
    this.gunzip.onmember = (offset) => this.verify([this.length - offset]);
  }

  /** Takes at most 32 KiB. Throws DataError. */
  push(chunk: Uint8Array, isLast: boolean): void {
    this.recent.copyWithin(0, chunk.length).set(chunk, RECENT_BYTES - chunk.length);
    this.length += chunk.length;
    try {
      this.gunzip.push(chunk, isLast);
      // fflate accepts up to three stray bytes at the end, such as a line break.
      if (isLast) this.verify([0, 1, 2, 3]);
    } catch {
      throw new DataError(0, 'this gzip file is cut short or damaged; download or compress it again');
    }
  }

  /** `gaps` are the possible numbers of bytes after the member's trailer. */
  private verify(gaps: readonly number[]): void {
    this.checksum.push(new Uint8Array(), true);
    const { crc, size } = this.checksum;
    const wordAt = (back: number): number =>
      new DataView(this.recent.buffer).getUint32(RECENT_BYTES - back, true);
    if (!gaps.some((gap) => wordAt(gap + 8) === crc >>> 0 && wordAt(gap + 4) === size >>> 0))
      throw new Error('wrong checksum');
    this.checksum = createChecksum();
  }
}

/** fflate exposes its CRC-32 only through ZIP entries. */
function createChecksum(): ZipPassThrough {
  return Object.assign(new ZipPassThrough(''), { ondata: () => {} });
}
