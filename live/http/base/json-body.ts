/** Reads JSON bodies. The structure is measured before parsing, because a parsed value can need twenty times its text's size. */
import type { Request, RequestHandler } from 'express';
import { hashBytes } from '../../base/identity.ts';
import { JsonError, parseJson } from '../../base/json-shape.ts';
import { checkStructure } from '../../base/json-structure.ts';
import { readAuthorization } from '../../base/signed-request.ts';
import { reserve } from './memory-shares.ts';
import { BodyError, readBody } from './request-body.ts';

export const BODY_MISMATCH = 'the body does not match the signed hash';
const MAX_VALUES = 500_000;
/** The memory of an empty object in a list. */
const VALUE_BYTES = 64;
const BYTE_ORDER_MARK = Buffer.from('\ufeff');
const CHARSET = /;\s*charset="?([^\s";]+)/i;

type Parser = (json: Buffer) => unknown;

/** The size of each body that `readJson` has read, after decompression. */
export const bodySizes = new WeakMap<object, number>();

/** Returns middleware that sets `request.body` if the request is labelled as JSON. */
export function jsonReader(limit: number, parse?: Parser): RequestHandler {
  return async (request, _response, next) => {
    if (request.is('application/json')) request.body = await readJson(request, limit, parse);
    next();
  };
}

/** Reads a body and checks it against its signed hash, if any. An empty body is `{}`. Rejects with BodyError or ShareUsed. */
export async function readJson(request: Request, limit: number, parse?: Parser): Promise<unknown> {
  const charset = CHARSET.exec(request.get('Content-Type') ?? '')?.[1] ?? 'utf-8';
  if (charset.toLowerCase() !== 'utf-8') throw new BodyError(415, 'the body is not in UTF-8');
  const bytes = await readBody(request, limit);
  bodySizes.set(request, bytes.length);
  const signed = readAuthorization(request.headers.authorization);
  if (signed !== null && signed.bodyHash !== hashBytes(bytes)) throw new BodyError(401, BODY_MISMATCH);
  try {
    const values = checkStructure(bytes, 'the body');
    if (values > MAX_VALUES) throw new JsonError(`the body has more than ${MAX_VALUES} values`);
    await reserve(request, bytes.length + values * VALUE_BYTES);
    return bytes.length === 0 ? {} : parseJson(withoutByteOrderMark(bytes), 'the body', parse);
  } catch (error) {
    throw error instanceof JsonError ? new BodyError(400, error.message) : error;
  }
}

function withoutByteOrderMark(bytes: Buffer): Buffer {
  const { length } = BYTE_ORDER_MARK;
  return BYTE_ORDER_MARK.equals(bytes.subarray(0, length)) ? bytes.subarray(length) : bytes;
}
