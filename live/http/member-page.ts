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

type PageFiles = ReadonlyMap<string, { readonly plain: Buffer; readonly gzipped: Buffer }>;

export function routeMemberPage(app: Express, isGateway: boolean): void {
  let files: PageFiles | undefined;
  app.get('/member{/:file}', (request, response) => {
    const refuse = (detail: string): void => sendError(response, 404, 'NOT_FOUND', detail);
    if (!isGateway) return refuse('this node is not a gateway; use the address of a gateway');
    if (userPortOf(request)?.config.memberPage !== true)
      return refuse("the member page is off; the gateway's operator can turn it on with users.memberPage");
    if (files === undefined && !existsSync(FOLDER))
      return refuse('the member page is not built; run npm run build');
    const name = request.params.file ?? 'index.html';
    const file = (files ??= readFiles()).get(name);
    if (file === undefined) return refuse('the member page has no such file; open /member/');
    response.set(HEADERS).type(extname(name));
    if (request.acceptsEncodings('gzip') === false) response.send(file.plain);
    else response.set('Content-Encoding', 'gzip').send(file.gzipped);
  });
}

function readFiles(): PageFiles {
  return new Map(
    readdirSync(FOLDER).map((name) => {
      const plain = readFileSync(new URL(name, FOLDER));
      return [name, { plain, gzipped: gzipSync(plain) }];
    }),
  );
}
