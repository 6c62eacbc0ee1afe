import { createHash } from 'node:crypto';
import type { ResolvedScenario } from './resolved.ts';

/** Returns the SHA-256 of a resolved scenario in hex. The formatting of the source files does not affect it. */
export function hashScenario(scenario: ResolvedScenario): string {
  const hash = createHash('sha256');
  // A long trace makes the text large, so it is never held in one piece.
  let pending = '';
  writeCanonical(scenario, (piece) => {
    pending += piece;
    if (pending.length < 1 << 14) return;
    hash.update(pending);
    pending = '';
  });
  hash.update(pending);
  return hash.digest('hex');
}

/** Serialises to JSON without whitespace, with object keys sorted by code unit. */
export function canonicalJson(value: unknown): string {
  let text = '';
  writeCanonical(value, (piece) => (text += piece));
  return text;
}

function writeCanonical(value: unknown, write: (piece: string) => void): void {
  if (typeof value !== 'object' || value === null) write(JSON.stringify(value));
  else if (Array.isArray(value)) {
    write('[');
    value.forEach((item: unknown, i) => {
      if (i > 0) write(',');
      if (item !== undefined) writeCanonical(item, write);
    });
    write(']');
  } else {
    write('{');
    for (const [i, key] of Object.keys(value).sort().entries()) {
      write(`${i > 0 ? ',' : ''}${JSON.stringify(key)}:`);
      writeCanonical((value as Record<string, unknown>)[key], write);
    }
    write('}');
  }
}
