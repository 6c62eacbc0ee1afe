/**
 * This device's record of the contents that each local file last had in common with a stored file. It is a log in the
 * key folder, with one line per change, so an interrupted transfer keeps the records of its finished files.
 */
import { appendFileSync, existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../../../live/base/durable-file.ts';
import { withLock } from '../../../live/base/lock.ts';
import { hashBytes } from '../../../live/base/identity.ts';
import { pathKeyOf } from '../../../live/client/file-paths.ts';

const MACHINE_ID = '/etc/machine-id';
/** A line has a key and a SHA-256. It may follow the start of a line that a crash has cut short. */
const LINE = /([0-9a-f]{64}) ([0-9a-f]{64})$/gm;
const SPARE_LINES = 1_000;

export class SeenFiles {
  private readonly path: string;
  private readonly scope: string;
  private readonly contents = new Map<string, string>();

  constructor(keyFolder: string, cluster: string) {
    this.path = join(keyFolder, 'seen-files.log');
    // Members copy their key folder to other devices, whose files at the same paths the records do not describe.
    const machine = existsSync(MACHINE_ID) ? readFileSync(MACHINE_ID, 'utf8') : '';
    this.scope = `${machine} ${statSync(keyFolder).ino} ${cluster}`;
    if (existsSync(this.path)) withLock(`${this.path}.lock`, () => this.load());
  }

  get(local: string, stored: string): string | undefined {
    return this.contents.get(this.keyOf(local, stored));
  }

  /** Returns the record of the working copy: the local file that was last uploaded, or else first downloaded. */
  getWorkingCopy(stored: string): string | undefined {
    return this.contents.get(this.keyOf(null, stored));
  }

  set(local: string, stored: string, sha256: string): void {
    // A download to another path, such as one for comparison, does not update the working copy.
    const working = this.getWorkingCopy(stored);
    if (working === undefined || working === this.get(local, stored))
      this.append(this.keyOf(null, stored), sha256);
    this.append(this.keyOf(local, stored), sha256);
  }

  setUploaded(local: string, stored: string, sha256: string): void {
    for (const place of [local, null]) this.append(this.keyOf(place, stored), sha256);
  }

  private append(key: string, sha256: string): void {
    if (this.contents.get(key) === sha256) return;
    this.contents.set(key, sha256);
    appendFileSync(this.path, `${key} ${sha256}\n`, { mode: 0o600 });
  }

  private keyOf(local: string | null, stored: string): string {
    const place = local && realpathSync.native(local).normalize();
    return hashBytes(JSON.stringify([this.scope, place, pathKeyOf(stored)]));
  }

  private load(): void {
    let count = 0;
    for (const [, key, sha256] of readFileSync(this.path, 'utf8').matchAll(LINE)) {
      this.contents.set(key!, sha256!);
      count++;
    }
    if (count <= 2 * this.contents.size + SPARE_LINES) return;
    const lines = Array.from(this.contents, ([key, sha256]) => `${key} ${sha256}\n`);
    writeDurably(this.path, lines.join(''), 0o600);
  }
}
