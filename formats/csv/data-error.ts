/** An error in a data file. The message gives the line, the cause and the remedy, but not the file's name. */
export class DataError extends Error {
  override readonly name = 'DataError';
  /** Counted from 1, or 0 if the error concerns the whole file. */
  readonly line: number;
  /** The message without the line number. */
  readonly reason: string;

  constructor(line: number, reason: string) {
    super(line === 0 ? reason : `line ${line}: ${reason}`);
    this.line = line;
    this.reason = reason;
  }
}

/** Quotes text from a file for a message, shortened and without control characters. */
export function quoted(text: string): string {
  const plain = text.replace(/\p{Cc}/gu, ' ');
  return `"${plain.length > 60 ? `${plain.slice(0, 59)}…` : plain}"`;
}

/** Quotes the first few names of a list for a message. */
export function listed(names: readonly string[], most = 8): string {
  const shown = names.slice(0, most).map(quoted).join(', ');
  return names.length > most ? `${shown} and ${names.length - most} more` : shown;
}
