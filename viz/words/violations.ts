/** Rewrites the recorded text of a residency violation, which names a message type, as a plain sentence. */
export function describeViolation(what: string): string {
  return what.replace(
    /: allowed in (.+?), (?:but a (\S+) message carried its content|came with (\S+)) to /,
    (_, regions: string, kind?: string, releasedKind?: string) =>
      // A prompt may pass through the user's home cluster, but may not be computed there.
      (kind ?? releasedKind) === 'REQUEST/run'
        ? ` had to be computed in ${regions}, but was given to `
        : ` had to stay in ${regions}, but its content was sent to `,
  );
}
