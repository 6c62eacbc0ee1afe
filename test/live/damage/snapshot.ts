import { linkSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

/** Returns the regular files below a folder, relative to it. */
export function listFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
}

/** Rolls a folder back. Hard links preserve the inodes, because a node would treat copies as a restored backup. */
export class Snapshot {
  readonly files = new Map<string, Buffer>();
  private readonly folder: string;
  private readonly links: string;

  constructor(folder: string) {
    this.folder = folder;
    this.links = mkdtempSync(`${folder}-snapshot-`);
    for (const name of listFiles(folder)) {
      this.files.set(name, readFileSync(join(folder, name)));
      linkSync(join(folder, name), this.linkOf(name));
    }
  }

  rollBack(): void {
    rmSync(this.folder, { recursive: true, force: true });
    for (const name of this.files.keys()) this.putBack(name);
  }

  putBack(name: string): void {
    const path = join(this.folder, name);
    writeFileSync(this.linkOf(name), this.files.get(name)!);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    rmSync(path, { force: true });
    linkSync(this.linkOf(name), path);
  }

  private linkOf(name: string): string {
    return join(this.links, encodeURIComponent(name));
  }
}
