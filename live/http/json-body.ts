/** Reads JSON request bodies. */
import { isUtf8 } from 'node:buffer';
import express, { type RequestHandler } from 'express';

const NOT_UTF8 = 'not-utf8';

/** Returns middleware that also rejects invalid UTF-8, which would otherwise be replaced silently. */
export function jsonReader(limit: string): RequestHandler {
  return express.json({
    limit,
    verify: (_request, _response, bytes, encoding) => {
      if (encoding === 'utf-8' && !isUtf8(bytes))
        throw Object.assign(new Error(), { status: 400, type: NOT_UTF8 });
    },
  });
}

/** Explains an error of `jsonReader` without quoting the body. */
export function describeBodyError({ type }: { readonly type?: string }, limit: string): string {
  if (type === 'entity.too.large') return `the body exceeds the limit of ${limit}`;
  return type === NOT_UTF8 || type === 'charset.unsupported'
    ? 'the body is not in UTF-8'
    : 'the body is not valid JSON';
}
