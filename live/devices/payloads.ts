/**
 * The byte format of prompts, stream pieces and answers.
 *
 * Journals record the SHA-256 of every content, and the hash of a short text is easy to guess. Each payload therefore contains a salt,
 * which travels with the text and is never stored in a journal.
 *
 * Layout: magic (3 bytes), type (1), salt (16), header length (4, little-endian), JSON header, binary data. The magic is not valid UTF-8,
 * so a plain-text prompt is never taken for a payload.
 */
import { randomFillSync } from 'node:crypto';
import { parseWithImages, stringifyBetween } from '../inference/image-json.ts';
import { isAllReasoning, type Output, type Task, type TextDelta } from '../inference/task.ts';
import {
  createKey,
  decryptContent,
  encryptContent,
  unwrapKey,
  wrapKey,
  type Agreement,
} from './encryption.ts';
import { readJsonResult } from '../../migrations/nodes/contents.ts';

const MAGIC = Buffer.from([0xff, 0x57, 0x53]);
const SALT_BYTES = 16;
const SALT_AT = MAGIC.length + 1;
const LENGTH_AT = SALT_AT + SALT_BYTES;
const HEADER_AT = LENGTH_AT + 4;
/** The type byte is the index in this list, and is stored with agents' checkpoints. */
const TYPES = ['task', 'piece', 'answer', 'encrypted'] as const;
export type PayloadType = (typeof TYPES)[number];
/** Additional authenticated data, which keeps agents' results apart from pod contents. */
const RESULT_CONTEXT = 'agent result';

/** Bounds for estimating the size of embeddings: an answer without its vectors, and a vector of 8,192 dimensions. */
export const ANSWER_HEADER_BYTES = 4_096;
export const MAX_VECTOR_BYTES = 8_192 * Float32Array.BYTES_PER_ELEMENT;

/** A task as a gateway sends it. */
export type SentTask = Task & { readonly cachePartition?: string };

export interface ModelAnswer {
  readonly model: string;
  readonly output: Output;
}

/** The form of an answer in `/v1/ask` and in an agent's results. */
export type AnswerJson =
  | { readonly model: string; readonly embedding: readonly number[] }
  | {
      readonly model: string;
      readonly text: string;
      readonly finishReason: string;
      readonly isAllReasoning?: true;
    };

/** The bytes are not the expected kind of payload. The message never quotes them. */
export class MalformedPayload extends Error {
  override readonly name = 'MalformedPayload';
}

/** Returns the type of a payload, or null for any other content. */
export function payloadType(bytes: Uint8Array): PayloadType | null {
  if (bytes.length < HEADER_AT || !MAGIC.every((byte, i) => bytes[i] === byte)) return null;
  return TYPES[bytes[MAGIC.length]] ?? null;
}

/** @param salt random by default. A caller passes its own when a retry must produce the same hash. */
export function encodeTask(task: SentTask, salt?: Uint8Array): Buffer {
  return encode('task', task, [], salt);
}

/** Decodes a prompt. Plain text, and the answer of an agent's previous step, both become a `text` task. */
export function decodeTask(bytes: Uint8Array): SentTask {
  const type = payloadType(bytes);
  if (type === null) return { kind: 'text', text: decodeText(bytes) };
  if (type === 'task') return decode('task', bytes).header as unknown as Task;
  const answer = decodeResult(bytes);
  return { kind: 'text', text: 'text' in answer ? answer.text : JSON.stringify(answer) };
}

export function decodeText(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new MalformedPayload('the prompt or a pod is not UTF-8 text');
  }
}

export function encodePiece(delta: TextDelta): Buffer {
  return encode('piece', delta);
}

export function decodePiece(bytes: Uint8Array): TextDelta {
  const { header } = decode('piece', bytes);
  if (!isTextDelta(header)) throw new MalformedPayload('a stream piece has no text');
  return header as unknown as TextDelta;
}

function isTextDelta({ text, reasoning = '', logprobs = [] }: Record<string, unknown>): boolean {
  const isTokens = (list: unknown): list is Record<string, unknown>[] =>
    Array.isArray(list) && list.every((one) => typeof one?.token === 'string');
  return (
    typeof text === 'string' &&
    typeof reasoning === 'string' &&
    isTokens(logprobs) &&
    logprobs.every((one) => isTokens(one['top_logprobs']))
  );
}

export function encodeAnswer({ model, output }: ModelAnswer): Buffer {
  if (output.kind === 'text') return encode('answer', { model, ...output });
  const { vectors } = output;
  const data = vectors.map((vector) => new Uint8Array(vector.buffer, vector.byteOffset, vector.byteLength));
  return encode('answer', { model, kind: output.kind, count: vectors.length }, data);
}

export function decodeAnswer(bytes: Uint8Array): ModelAnswer {
  const { header, data } = decode('answer', bytes);
  const { model, count, ...output } = header;
  if (output['kind'] === 'text' && isTextDelta(output))
    return { model: String(model), output: output as unknown as Output };
  const width = typeof count === 'number' && count > 0 ? data.length / 4 / count : 0;
  if (output['kind'] !== 'embeddings' || !Number.isInteger(width) || (width === 0 && count !== 0))
    throw new MalformedPayload('an answer has neither text nor vectors');
  // Copied, because a Float32Array needs an aligned buffer.
  const values = new Float32Array(new Uint8Array(data).buffer, 0, width * (count as number));
  const vectors = Array.from({ length: count as number }, (_, i) =>
    values.subarray(i * width, (i + 1) * width),
  );
  return { model: String(model), output: { kind: 'embeddings', vectors } };
}

/** Decodes the result of an agent's step. */
export function decodeResult(bytes: Uint8Array): AnswerJson {
  return (readJsonResult(bytes) as AnswerJson | null) ?? answerToJson(decodeAnswer(bytes));
}

export function answerToJson({ model, output }: ModelAnswer): AnswerJson {
  return output.kind === 'text'
    ? {
        model,
        text: output.text,
        finishReason: output.finishReason,
        ...(isAllReasoning(output) && { isAllReasoning: true }),
      }
    : { model, embedding: [...(output.vectors[0] ?? [])] };
}

/** Encrypts a payload with a new key, and wraps that key for each of the X25519 public keys. */
export function encryptPayload(bytes: Uint8Array, readers: readonly string[]): Buffer {
  const key = createKey();
  const keys = readers.map((reader) => wrapKey(key, RESULT_CONTEXT, reader)?.toString('base64'));
  if (keys.includes(undefined))
    throw new MalformedPayload("the plan's resultKey is not an X25519 public key");
  return encode('encrypted', { keys }, [encryptContent(key, bytes, RESULT_CONTEXT, '')]);
}

/** Returns the payload inside an encrypted one. Any other content is returned as it is. */
export function decryptPayload(bytes: Uint8Array, reader: Agreement): Uint8Array {
  if (payloadType(bytes) !== 'encrypted') return bytes;
  const { header, data } = decode('encrypted', bytes);
  for (const wrapped of Array.isArray(header['keys']) ? header['keys'] : []) {
    const key = unwrapKey(reader, Buffer.from(String(wrapped), 'base64'), RESULT_CONTEXT);
    const plain = key === null ? null : decryptContent(key, data, RESULT_CONTEXT, '');
    if (plain !== null) return plain;
  }
  throw new MalformedPayload('the result was encrypted for another key');
}

function encode(
  type: PayloadType,
  header: object,
  data: readonly Uint8Array[] = [],
  salt?: Uint8Array,
): Buffer {
  const dataBytes = data.reduce((sum, part) => sum + part.length, 0);
  const bytes = stringifyBetween(HEADER_AT, header, dataBytes);
  const dataAt = bytes.length - dataBytes;
  MAGIC.copy(bytes);
  bytes[MAGIC.length] = TYPES.indexOf(type);
  if (salt === undefined) randomFillSync(bytes, SALT_AT, SALT_BYTES);
  else bytes.set(salt.subarray(0, SALT_BYTES), SALT_AT);
  bytes.writeUInt32LE(dataAt - HEADER_AT, LENGTH_AT);
  let at = dataAt;
  for (const part of data) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

function decode(type: PayloadType, bytes: Uint8Array): { header: Record<string, unknown>; data: Uint8Array } {
  if (payloadType(bytes) !== type) throw new MalformedPayload(`expected a payload of type ${type}`);
  const dataAt = HEADER_AT + new DataView(bytes.buffer, bytes.byteOffset).getUint32(LENGTH_AT, true);
  return { header: parseObject(bytes.subarray(HEADER_AT, dataAt)), data: bytes.subarray(dataAt) };
}

function parseObject(bytes: Uint8Array): Record<string, unknown> {
  try {
    const value = parseWithImages(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    if (typeof value === 'object' && value !== null) return value as Record<string, unknown>;
  } catch {
    // The parser's message quotes the text, so it is not passed on.
  }
  throw new MalformedPayload('a payload does not contain a JSON object');
}
