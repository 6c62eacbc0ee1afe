/** Append-only files of JSON objects, one per line, that stay readable after a torn write. */

/** The text starts with a line break, which ends a torn line before it. */
export function formatJsonLines(objects: readonly object[]): string {
  return objects.map((one) => `\n${JSON.stringify(one)}`).join('');
}

/** Skips every line that is not a complete object. */
export function parseJsonLines(text: string): Record<string, unknown>[] {
  return text.split('\n').flatMap((line) => {
    try {
      return line.startsWith('{') ? [JSON.parse(line) as Record<string, unknown>] : [];
    } catch {
      return [];
    }
  });
}
