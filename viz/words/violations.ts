/** Rewrites the recorded text of a residency violation, which names a message type, as a plain sentence. */
export function describeViolation(what: string): string {
  return what.replace(
    /: allowed in (.+?), but a \S+ message carried its content to /,
    ' had to stay in $1, but its content was sent to ',
  );
}
