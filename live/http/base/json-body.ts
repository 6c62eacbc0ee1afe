import { isUtf8 } from 'node:buffer';
import express, { type RequestHandler } from 'express';
import { hashBytes } from '../../base/identity.ts';
import { readAuthorization } from '../../base/signed-request.ts';

const NOT_UTF8 = 'not-utf8';
const NOT_SIGNED = 'not-signed';

/** The size of each body that `jsonReader` has read, after decompression. */
export const bodySizes = new WeakMap<object, number>();

/** Returns JSON middleware that also rejects invalid UTF-8, and bodies that do not match their signed hash. */
export function jsonReader(limit: string): RequestHandler {
  return express.json({
    limit,
    verify: (request, _response, bytes, encoding) => {
      bodySizes.set(request, bytes.length);
      const signed = readAuthorization(request.headers.authorization);
      if (signed !== null && signed.bodyHash !== hashBytes(bytes))
        throw Object.assign(new Error(), { status: 401, type: NOT_SIGNED });
      if (encoding === 'utf-8' && !isUtf8(bytes))
        throw Object.assign(new Error(), { status: 400, type: NOT_UTF8 });
    },
  });
}

/** Explains an error of `jsonReader` without quoting the body. */
export function describeBodyError({ type }: { readonly type?: string }, limit: string): string {
  if (type === 'entity.too.large') return `the body exceeds the limit of ${limit}`;
  if (type === NOT_SIGNED) return 'the body does not match the signed hash';
  return type === NOT_UTF8 || type === 'charset.unsupported'
    ? 'the body is not in UTF-8'
    : 'the body is not valid JSON';
}
