import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

export type Files = Record<string, Uint8Array | string>;

export interface Repository {
  readonly files: Files;
  readonly cardData?: object;
}

export interface SeenRequest {
  readonly path: string;
  readonly isCdn: boolean;
  readonly authorization: string | undefined;
  readonly range: string | undefined;
}

const FILES_PER_PAGE = 4;
const isLfs = (name: string): boolean => name.includes('.onnx');
const digest = (algorithm: string, ...parts: (string | Uint8Array)[]): string =>
  parts.reduce((hash, part) => hash.update(part), createHash(algorithm)).digest('hex');

export function readFiles(folder: string): Files {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => statSync(join(folder, name)).isFile());
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(folder, name))]));
}

/** A local server with the hub's API. Like the hub, it pages its listings and redirects LFS files to a second origin. */
export class ScriptedHub {
  readonly repositories = new Map<string, Repository>();
  seen: SeenRequest[] = [];
  /** Returns true if it has answered the request itself. */
  intercept: (request: IncomingMessage, response: ServerResponse, isCdn: boolean) => boolean = () => false;
  private readonly servers = [false, true].map((isCdn) =>
    createServer((request, response) => this.handle(request, response, isCdn)),
  );

  static async open(): Promise<ScriptedHub> {
    const hub = new ScriptedHub();
    for (const server of hub.servers)
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return hub;
  }

  get url(): string {
    return urlOf(this.servers[0]!);
  }

  /** The names of the files whose download began. */
  get downloads(): string[] {
    return this.seen.flatMap(({ path, isCdn }) =>
      isCdn ? [] : (/\/resolve\/\w+\/(.*)/.exec(path)?.[1] ?? []),
    );
  }

  commitOf(id: string): string {
    return digest('sha1', ...Object.entries(this.repositories.get(id)!.files).flat());
  }

  close(): void {
    for (const server of this.servers) server.close().closeAllConnections();
  }

  private handle(request: IncomingMessage, response: ServerResponse, isCdn: boolean): void {
    const url = new URL(request.url!, this.url);
    const path = decodeURIComponent(url.pathname);
    const { authorization, range } = request.headers;
    this.seen.push({ path, isCdn, authorization, range });
    if (this.intercept(request, response, isCdn)) return;
    const [, id = '', verb, revision, name = ''] =
      /^(?:\/api\/models)?\/([^/]+\/[^/]+)\/(revision|tree|resolve)\/([^/]+)\/?(.*)$/.exec(path) ?? [];
    const repository = this.repositories.get(id);
    if (repository === undefined)
      return void response.writeHead(401, { 'x-error-code': 'RepoNotFound' }).end();
    const sha = this.commitOf(id);
    if (revision !== sha && (verb !== 'revision' || revision !== 'main'))
      return void response.writeHead(404, { 'x-error-code': 'RevisionNotFound' }).end();
    if (verb === 'revision') return void response.end(JSON.stringify({ sha, cardData: repository.cardData }));
    if (verb === 'tree') return this.list(repository, url, response);
    if (isLfs(name) && !isCdn)
      return void response.writeHead(302, { location: urlOf(this.servers[1]!) + request.url! }).end();
    const offset = Number(/^bytes=(\d+)-$/.exec(range ?? '')?.[1] ?? 0);
    response.writeHead(offset > 0 ? 206 : 200).end(Buffer.from(repository.files[name]!).subarray(offset));
  }

  private list({ files }: Repository, url: URL, response: ServerResponse): void {
    const start = Number(url.searchParams.get('cursor'));
    const entries = Object.entries(files).map(([path, content]) => {
      const size = Buffer.from(content).length;
      const lfs = isLfs(path) ? { oid: digest('sha256', content), size } : undefined;
      const oid = lfs === undefined ? digest('sha1', `blob ${size}\0`, content) : digest('sha1', 'a pointer');
      return { type: 'file', path, size, oid, lfs };
    });
    url.searchParams.set('cursor', `${start + FILES_PER_PAGE}`);
    if (start + FILES_PER_PAGE < entries.length) response.setHeader('link', `<${url.href}>; rel="next"`);
    response.end(JSON.stringify(entries.slice(start, start + FILES_PER_PAGE)));
  }
}

function urlOf(server: Server): string {
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
