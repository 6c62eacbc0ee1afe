/** Routes for large blobs: ranged downloads with a token, and uploads by publishers. */
import type { Express, Request, Response } from 'express';
import { readAuthorization } from '../../base/signed-request.ts';
import { verifyUpload } from '../../node/content-upload.ts';
import { isContentOf, MAX_CONTENT_BYTES } from '../../devices/contents.ts';
import { sendError } from '../base/http-replies.ts';
import { readBody } from '../base/request-body.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { requireReading } from '../access/slow-bodies.ts';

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
    (request, response) => storeUpload(live, request, response),
  );
  app.all(PATH, (_request, response) => {
    const detail = 'use GET to download a blob, or PUT to upload one';
    sendError(response.setHeader('Allow', 'GET, PUT'), 405, 'METHOD_NOT_ALLOWED', detail);
  });
}

/** Serves a blob to a node that presents the download token from an envelope. */
async function serveContent(
  { contents, transport }: LiveNode,
  request: Request,
  response: Response,
): Promise<void> {
  const { carrier } = transport;
  const token = /^Bearer (\S+)$/.exec(request.headers.authorization ?? '')?.[1] ?? '';
  const grant = carrier.grants.find(token, String(request.params['hash']));
  if (grant === null) {
    const detail = 'downloading a blob needs the bearer token from an envelope that refers to it';
    return sendError(response.setHeader('WWW-Authenticate', 'Bearer'), 401, 'NOT_ADMITTED', detail);
  }
  const { content, pod } = grant;
  const { sizeBytes } = content;
  // Reading verifies the hash, so corrupt data is never served.
  const bytes = pod === null ? contents.get(content) : contents.getFromMemory(content);
  if (bytes === undefined && pod === null) return sendGone(response);
  const range = request.range(sizeBytes);
  response.setHeader('Accept-Ranges', 'bytes').setHeader('Cache-Control', 'no-store');
  if (range === -1 || (Array.isArray(range) && range.length !== 1)) {
    response.setHeader('Content-Range', `bytes */${sizeBytes}`);
    return sendError(response, 416, 'BAD_REQUEST', 'one range of bytes within the content is expected');
  }
  const { start, end } = Array.isArray(range) ? range[0]! : { start: 0, end: sizeBytes - 1 };
  const send = (piece: Uint8Array, at: number): Promise<void> | void => {
    const part = piece.subarray(Math.max(0, start - at), Math.max(0, end + 1 - at));
    if (part.length === 0) return;
    if (!response.headersSent) {
      if (Array.isArray(range))
        response.status(206).setHeader('Content-Range', `bytes ${start}-${end}/${sizeBytes}`);
      response.type('application/octet-stream').setHeader('Content-Length', end + 1 - start);
    }
    carrier.grants.spend(token, part.length);
    carrier.servedBytes += part.length;
    return carrier.pacer.write(response, part);
  };
  requireReading(request, response);
  try {
    if (bytes !== undefined) await send(bytes, 0);
    else if ((await contents.podStore?.read(pod!, content, send)) !== true)
      return response.headersSent ? void response.destroy() : sendGone(response);
    response.end(() => end === sizeBytes - 1 && contents.noteDelivered(content.hash));
  } catch {
    // The receiver has closed the connection.
  }
}

function sendGone(response: Response): void {
  sendError(response, 404, 'NOT_FOUND', 'the content is no longer held here');
}

/** Stores a publisher's upload. It is deleted if the publisher stops sending before an envelope refers to it. */
async function storeUpload({ contents }: LiveNode, request: Request, response: Response): Promise<void> {
  const bytes = await readBody(request, MAX_CONTENT_BYTES);
  const hash = String(request.params['hash']);
  if (bytes.length === 0)
    return sendError(response, 400, 'BAD_REQUEST', 'the body is empty; send the content as the body');
  const content = { hash, sizeBytes: bytes.length, keyId: 0 };
  if (!isContentOf(content, bytes))
    return sendError(response, 400, 'BAD_REQUEST', 'the body does not match the hash in the path');
  const { publicKey } = readAuthorization(request.headers.authorization)!;
  if (!(await contents.keepApart(content, bytes, publicKey)))
    return sendError(response, 507, 'OVERLOADED', 'there is no space for the content; retry later');
  response.status(204).end();
}
