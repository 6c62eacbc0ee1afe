/** Serves the static files of the member page (live/member/), if the operator has turned it on. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { extname } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { Express } from 'express';
import { sendError } from './base/http-replies.ts';
import { userPortOf } from './access/user-listener.ts';

const FOLDER = new URL(
  import.meta.url.endsWith('.ts') ? '../../dist/member/' : '../../member/',
  import.meta.url,
);

const HEADERS = {
  'Content-Security-Policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // These forbid every API that would parse a string as markup.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; '),
  'Cross-Origin-Opener-Policy': 'same-origin',
  // Under `no-referrer`, some browsers send `Origin: null`, which the guard refuses.
  'Referrer-Policy': 'same-origin',
  'X-Content-Type-Options': 'nosniff',
  'Cache-Control': 'no-cache',
  Vary: 'Accept-Encoding',
};

interface PageFile {
  readonly plain: Buffer;
  gzipped?: Buffer;
}

let loaded: ReadonlyMap<string, PageFile> | null = null;

/** Returns the page's files by name, or null if it is not built. Each process reads them once. */
export function loadMemberPage(): ReadonlyMap<string, PageFile> | null {
  if (loaded === null && existsSync(FOLDER))
    loaded = new Map(
      readdirSync(FOLDER).map((name) => [name, { plain: readFileSync(new URL(name, FOLDER)) }]),
    );
  return loaded;
}

export function routeMemberPage(app: Express, isGateway: boolean): void {
  app.get('/member{/:file}', (request, response) => {
    const refuse = (detail: string): void => sendError(response, 404, 'NOT_FOUND', detail);
    if (!isGateway) return refuse('this node is not a gateway; use the address of a gateway');
    if (userPortOf(request)?.config.memberPage !== true)
      return refuse("the member page is off; the gateway's operator can turn it on with users.memberPage");
    const files = loadMemberPage();
    if (files === null) return refuse('the member page is not built; run npm run build');
    const name = request.params.file ?? 'index.html';
    const file = files.get(name);
    if (file === undefined) return refuse('the member page has no such file; open /member/');
    response.set(HEADERS).type(extname(name));
    if (request.acceptsEncodings('gzip') === false) response.send(file.plain);
    else response.set('Content-Encoding', 'gzip').send((file.gzipped ??= gzipSync(file.plain, { level: 9 })));
  });
}
