/** Read access to a run's files, wherever they are stored. Code that uses only this interface also runs in a browser. */
export interface RunFiles {
  /** Names the run in error messages, e.g. its folder. */
  readonly label: string;
  has(name: string): boolean;
  /** Reads from a file that exists. The result is shorter than `length` only at the end of the file. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  close(): Promise<void>;
}

/** The contents of a run's files by file name, e.g. `frames.jsonl`. */
export type FileContents = Readonly<Record<string, Uint8Array | string>>;

export function filesInMemory(contents: FileContents, label = 'run'): RunFiles {
  const files = new Map(
    Object.entries(contents).map(([name, content]) => [
      name,
      typeof content === 'string' ? new TextEncoder().encode(content) : content,
    ]),
  );
  return {
    label,
    has: (name) => files.has(name),
    read: async (name, offset, length) => files.get(name)!.subarray(offset, offset + length),
    close: async () => undefined,
  };
}

/** Names one of a run's files in error messages. */
export function pathOf({ label }: RunFiles, name: string): string {
  return `${label.replace(/[/\\]$/, '')}/${name}`;
}
