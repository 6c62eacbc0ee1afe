/**
 * The encoding of reasons on the network and on disk: the English, then the code and arguments as a JSON array, e.g.
 * `the queue is full ["queue-full"]`. It fits the text fields of release 0.2.0, whose nodes show it and relay it intact.
 */
import { measureText } from '../kernel/bytes.ts';
import { coded, type Shape } from '../kernel/shape.ts';
import {
  reasonField,
  countArgs,
  explain,
  isCodedReason,
  type CodedReason,
  type Reason,
  type ReasonCode,
} from './reason.ts';

/** Programs of release 0.2.0 recognise these reasons by their text, so it is fixed. Any argument follows the text. */
const FIXED_TEXTS = new Map<ReasonCode, string>([
  // A client counts a repeated submission as a success.
  ['already-recorded', 'it is known'],
  // A client tries its next gateway.
  ['gateway-region', 'the gateway lies where the policy of the pod allows nothing'],
  ['reader-region', 'the reader lies where the policy of the pod allows nothing'],
  // `conform` suggests another address for its tester.
  ['address-unreachable', 'not reached at the address that it gives: '],
  // A gateway takes OpenAI's error code from the prefix.
  ['context-length-exceeded', 'context_length_exceeded: '],
  ['unsupported-parameter', 'unsupported_parameter: '],
  ['invalid-value', 'invalid_value: '],
]);

export function reasonShape(maxBytes: number): Shape<Reason> {
  return coded<Reason>(maxBytes, {
    keyOf,
    write: (reason) => writeReason(reason, maxBytes),
    read: readReason,
    toJson: (reason) => ({ text: explainInReply(reason), beside: reasonField(reason) }),
    fromJson: (text, { reason }) => (isCodedReason(reason) ? reason : readReason(text)),
  });
}

/** Like `explain`, for replies that a program of release 0.2.0 may read. */
export function explainInReply(reason: Reason): string {
  if (typeof reason === 'string') return reason;
  const args = reason.args.map((arg) => (typeof arg === 'number' ? arg : explainInReply(arg)));
  const fixed = FIXED_TEXTS.get(reason.code);
  return fixed === undefined ? explain({ code: reason.code, args }) : fixed + args.join('');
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
  const english = explainInReply(reason);
  const isBare =
    typeof reason === 'string' ||
    (FIXED_TEXTS.has(reason.code) && keyOf(readReason(english)) === keyOf(reason));
  const suffix = isBare ? '' : ` ${keyOf(reason)}`;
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
  if (isCodedReason(found)) return found;
  for (const [code, fixed] of FIXED_TEXTS) {
    if (countArgs(code) > 0 && text.startsWith(fixed)) return { code, args: [text.slice(fixed.length)] };
    if (text === fixed) return { code, args: [] };
  }
  return text;
}

function parseArray(text: string): unknown {
  try {
    return fromArray(JSON.parse(text));
  } catch {
    return null;
  }
}
