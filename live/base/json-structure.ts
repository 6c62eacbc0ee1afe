/** Measures JSON from an untrusted sender without parsing it. */
import { JsonError } from './json-shape.ts';

/** Deeper values could overflow the stack of recursive code, such as `JSON.stringify`. */
const MAX_DEPTH = 128;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const OPENING_BRACKET = 0x5b;
const CLOSING_BRACKET = 0x5d;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** Returns an upper bound on the number of values in lists and objects. Throws JsonError if they are nested too deeply. */
export function checkStructure(json: Uint8Array, what: string): number {
  let values = 0;
  let depth = 0;
  for (let i = 0; i < json.length; i++) {
    const byte = json[i];
    if (byte === QUOTE) i = endOfString(json, i);
    else if (byte === COMMA) values++;
    else if (byte === CLOSING_BRACKET || byte === CLOSING_BRACE) depth--;
    else if (byte === OPENING_BRACKET || byte === OPENING_BRACE) {
      values++;
      if (++depth > MAX_DEPTH) throw new JsonError(`${what} is nested more than ${MAX_DEPTH} levels deep`);
    }
  }
  return values;
}

function endOfString(json: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < json.length && json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1;
  return at;
}
