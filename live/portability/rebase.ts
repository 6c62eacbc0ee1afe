/** Replaces the root of IRIs in N-Quads when a pod moves. The result is no longer canonical. */
export function rebase(quads: string, from: string, to: string): string {
  const old = `<${from}`;
  const fresh = `<${to}`;
  return quads
    .split('\n')
    .map((line) => {
      // A line has at most one literal, and only a literal contains quotation marks.
      const start = line.indexOf('"');
      if (start < 0) return line.replaceAll(old, fresh);
      const end = line.lastIndexOf('"');
      return (
        line.slice(0, start).replaceAll(old, fresh) +
        line.slice(start, end) +
        line.slice(end).replaceAll(old, fresh)
      );
    })
    .join('\n');
}
