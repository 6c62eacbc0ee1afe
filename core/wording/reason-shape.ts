/**
 * The encoding of reasons on the network and on disk: the English, then the code and arguments as a JSON array, e.g.
 * `the queue is full ["queue-full"]`.
 */
import { measureText } from '../kernel/bytes.ts';
import { coded, type Shape } from '../kernel/shape.ts';
import { reasonField, explain, isCodedReason, type CodedReason, type Reason } from './reason.ts';

export function reasonShape(maxBytes: number): Shape<Reason> {
  return coded<Reason>(maxBytes, {
    keyOf,
    write: (reason) => writeReason(reason, maxBytes),
    read: readReason,
    toJson: (reason) => ({ text: explain(reason), beside: reasonField(reason) }),
    fromJson: (text, { reason }) => reasonOfJson(text, reason),
  });
}

/** Returns the reason in a JSON reply or record, given its text and the `reason` field beside it, if there is one. */
export function reasonOfJson(text: string, reason?: unknown): Reason {
  return isCodedReason(reason) ? reason : readReason(text);
}

function keyOf(reason: Reason): string {
  // With the escape, the last ` [` of an encoded reason is always the start of its array.
  return typeof reason === 'string' ? reason : JSON.stringify(toArray(reason)).replaceAll(' [', ' \\u005b');
}

function toArray({ code, args }: CodedReason): unknown[] {
  return [code, ...args.map((arg) => (typeof arg === 'object' ? toArray(arg) : arg))];
}

function fromArray(json: unknown): unknown {
  return Array.isArray(json) ? { code: json[0], args: json.slice(1).map(fromArray) } : json;
}

/** If the field is too small, the English is shortened. If the array alone does not fit, only the English is sent. */
function writeReason(reason: Reason, maxBytes: number): string {
  const english = explain(reason);
  const suffix = typeof reason === 'string' ? '' : ` ${keyOf(reason)}`;
  const roomBytes = maxBytes - measureText(suffix);
  return roomBytes < 0 ? shorten(english, maxBytes) : shorten(english, roomBytes) + suffix;
}

function shorten(text: string, maxBytes: number): string {
  let length = 0;
  let bytes = 0;
  for (const character of text) {
    bytes += measureText(character);
    if (bytes > maxBytes) break;
    length += character.length;
  }
  return text.slice(0, length);
}

/** Decodes a reason. Text without a known code is returned as it is. */
export function readReason(text: string): Reason {
  const start = text.lastIndexOf(' ["');
  const found = start < 0 ? null : parseArray(text.slice(start));
  return isCodedReason(found) ? found : text;
}

function parseArray(text: string): unknown {
  try {
    return fromArray(JSON.parse(text));
  } catch {
    return null;
  }
}
