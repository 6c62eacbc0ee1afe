/** Routes for large blobs: ranged downloads with a token, and uploads by publishers. */
import express, { type Express, type Request, type Response } from 'express';
import { verifyUpload } from '../../node/content-upload.ts';
import { isContentOf, MAX_CONTENT_BYTES } from '../../devices/contents.ts';
import { sendError } from '../base/http-replies.ts';
import type { LiveNode } from '../../node/live-node.ts';

const PATH = '/v1/contents/:hash';

export function routeContents(app: Express, live: LiveNode): void {
  app.get(PATH, (request, response) => serveContent(live, request, response));
  app.put(
    PATH,
    (request, response, next) => {
      const refusal = verifyUpload(live, request.params['hash']!, request.headers.authorization);
      if (refusal === null) next();
      else sendError(response.setHeader('WWW-Authenticate', 'Watershed'), 401, 'NOT_ADMITTED', refusal);
    },
    express.raw({ limit: MAX_CONTENT_BYTES, type: () => true }),
    (request, response) => storeUpload(live, request, response),
  );
  app.all(PATH, (_request, response) => {
    const detail = 'use GET to download a blob, or PUT to upload one';
    sendError(response.setHeader('Allow', 'GET, PUT'), 405, 'METHOD_NOT_ALLOWED', detail);
  });
}

/** Serves a blob to a node that presents the download token from an envelope. */
function serveContent({ contents, transport }: LiveNode, request: Request, response: Response): void {
  const { carrier } = transport;
  const token = /^Bearer (\S+)$/.exec(request.headers.authorization ?? '')?.[1] ?? '';
  const content = carrier.grants.find(token, String(request.params['hash']));
  if (content === null) {
    const detail = 'downloading a blob needs the bearer token from an envelope that refers to it';
    return sendError(response.setHeader('WWW-Authenticate', 'Bearer'), 401, 'NOT_ADMITTED', detail);
  }
  // Read the whole blob, so that its hash is verified and corrupt data is never served.
  const bytes = contents.get(content);
  if (bytes === undefined) return sendError(response, 404, 'NOT_FOUND', 'the content is no longer held here');
  const range = request.range(bytes.length);
  response.setHeader('Accept-Ranges', 'bytes').setHeader('Cache-Control', 'no-store');
  response.type('application/octet-stream');
  if (range === -1 || (Array.isArray(range) && range.length !== 1)) {
    response.setHeader('Content-Range', `bytes */${bytes.length}`);
    return sendError(response, 416, 'BAD_REQUEST', 'one range of bytes within the content is expected');
  }
  const { start, end } = Array.isArray(range) ? range[0]! : { start: 0, end: bytes.length - 1 };
  const part = bytes.subarray(start, end + 1);
  if (Array.isArray(range))
    response.status(206).setHeader('Content-Range', `bytes ${start}-${end}/${bytes.length}`);
  carrier.grants.spend(token, part.length);
  carrier.servedBytes += part.length;
  response.setHeader('Content-Length', part.length).end(part);
}

/** Stores a publisher's upload. It is deleted unless an envelope refers to it in time. */
function storeUpload({ contents }: LiveNode, request: Request, response: Response): void {
  const bytes: unknown = request.body;
  const hash = String(request.params['hash']);
  if (!(bytes instanceof Uint8Array) || bytes.length === 0)
    return sendError(response, 400, 'BAD_REQUEST', 'the body is empty; send the content as the body');
  const content = { hash, sizeBytes: bytes.length, keyId: 0 };
  if (!isContentOf(content, bytes))
    return sendError(response, 400, 'BAD_REQUEST', 'the body does not match the hash in the path');
  if (!contents.keepApart(content, bytes))
    return sendError(response, 507, 'OVERLOADED', 'there is no space for the content; retry later');
  response.status(204).end();
}
