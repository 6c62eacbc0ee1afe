/** Quotes a word for a POSIX shell if necessary, for commands that we print. */
export function quoteForShell(word: string): string {
  return /^[\w./:@+=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
