/** Replaces the file system: the text files of an owner's folder are items in `localStorage`, named by their paths. */
export function join(...parts: string[]): string {
  return parts.join('/');
}

export function existsSync(path: string): boolean {
  return localStorage.getItem(path) !== null;
}

export function readFileSync(path: string): string {
  return localStorage.getItem(path) ?? '';
}

export function writeDurably(path: string, text: string): void {
  localStorage.setItem(path, text);
}

export function writeOnceDurably(path: string, text: string): void {
  if (!existsSync(path)) writeDurably(path, text);
}

export function appendFileSync(path: string, text: string): void {
  writeDurably(path, readFileSync(path) + text);
}

export function makeFolderDurably(): void {}

/** Updates are synchronous, so those of one tab cannot overlap. */
export function withLock<T>(_path: string, act: () => T): T {
  return act();
}
