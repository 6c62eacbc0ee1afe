/**
 * A minimal Solid server with Web Access Control, which can imitate the quirks of real servers.
 * `test/interop` tests against the real Community Solid Server.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { Parser } from 'n3';

const ACL = 'http://www.w3.org/ns/auth/acl#';

export interface ServerQuirks {
  /** Imitates Node Solid Server, which ignores preconditions on containers and reserialises JSON. */
  readonly ofNode?: boolean;
  /** A path whose connection drops in the middle of the response. */
  readonly breaksAt?: string;
  /** A path whose connection drops after a PUT has been stored. */
  readonly unansweredAt?: string;
  /**
   * Imitates Community Solid Server: a client that prefers Turtle gets a page's embedded triples (here,
   * none).
   */
  readonly converts?: boolean;
  /** Normalises a requested path to the server's own spelling. */
  readonly spell?: (path: string) => string;
}

interface Stored {
  readonly type: string;
  readonly bytes: Buffer;
}

export class SmallSolidServer {
  /** The stored resources by path, including ACLs. */
  readonly stored = new Map<string, Stored>();
  /** The mutating requests that the server has received. */
  readonly changes: string[] = [];
  url = '';
  private readonly habits: ServerQuirks;
  private readonly server = createServer((request, response) => void this.answer(request, response));

  constructor(habits: ServerQuirks = {}) {
    this.habits = habits;
  }

  async start(): Promise<this> {
    await new Promise<void>((resolve) => this.server.listen(0, '127.0.0.1', resolve));
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  stop(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  put(path: string, type: string, text: string): void {
    this.stored.set(path, { type, bytes: Buffer.from(text) });
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '', headers } = request;
    const path = this.habits.spell?.(url) ?? url;
    const body = await buffer(request);
    const end = (status: number, bytes: Buffer | string = ''): void =>
      void response.writeHead(status).end(bytes);
    const isRead = method === 'GET' || method === 'HEAD';
    if (!isRead) this.changes.push(`${method} ${path}`);
    const webId = headers.authorization?.replace(/^WebID /, '');
    const mode = path.endsWith('.acl') ? 'Control' : isRead ? 'Read' : 'Write';
    // Read access is needed to learn whether a container is empty.
    const modes = method === 'DELETE' && path.endsWith('/') ? [mode, 'Read'] : [mode];
    if (!modes.every((one) => this.allows(path.replace(/\.acl$/, ''), one, webId)))
      return end(webId === undefined ? 401 : 403);
    const there = this.stored.get(path);
    if (method === 'PUT') {
      const status = this.store(path, headers, body);
      return path === this.habits.unansweredAt ? void response.destroy() : end(status);
    }
    if (there === undefined) return end(404);
    if (method === 'DELETE') {
      if (this.below(path).length > 0) return end(409);
      this.stored.delete(path);
      this.stored.delete(`${path}.acl`);
      return end(204);
    }
    response.setHeader(
      'Link',
      `<.meta>; title="a, b"; rel=describedby, <${path}.acl>; type="x"; REL="other acl"`,
    );
    const { type, bytes } = this.represent(path, there, headers.accept);
    response.setHeader('Content-Type', type);
    if (path !== this.habits.breaksAt || method === 'HEAD') return end(200, bytes);
    response.writeHead(200, { 'content-length': bytes.length });
    response.write(bytes.subarray(0, 1), () => response.destroy());
  }

  private represent(path: string, there: Stored, accept = ''): Stored {
    if (path.endsWith('/')) return { type: there.type, bytes: Buffer.from(this.list(path)) };
    const isConverted =
      this.habits.converts && there.type === 'text/html' && accept.startsWith('text/turtle');
    return isConverted ? { type: 'text/turtle', bytes: Buffer.of() } : there;
  }

  private store(path: string, headers: IncomingMessage['headers'], body: Buffer): number {
    const { ofNode = false } = this.habits;
    const isConditional = headers['if-none-match'] === '*' && !(ofNode && path.endsWith('/'));
    if (this.stored.has(path) && isConditional) return 412;
    const type = headers['content-type']!;
    const isRewritten = ofNode && type === 'application/json';
    const bytes = isRewritten ? Buffer.from(JSON.stringify(JSON.parse(body.toString()))) : body;
    this.stored.set(path, { type, bytes });
    return 201;
  }

  /** Returns the direct children of a container. */
  private below(container: string): string[] {
    if (!container.endsWith('/')) return [];
    return [...this.stored.keys()].filter(
      (path) =>
        path.startsWith(container) &&
        /^[^/]+\/?$/.test(path.slice(container.length)) &&
        !path.endsWith('.acl'),
    );
  }

  private list(container: string): string {
    return this.below(container)
      .map((path) => `<${this.url}${container}> <http://www.w3.org/ns/ldp#contains> <${this.url}${path}> .\n`)
      .join('');
  }

  /**
   * Checks the ACL of the resource, or of its nearest ancestor that has one. Without an ACL, everything is
   * allowed.
   */
  private allows(path: string, mode: string, webId: string | undefined): boolean {
    for (let at = path; at !== ''; at = at.replace(/[^/]*\/?$/, '')) {
      const rules = this.stored.get(`${at}.acl`);
      if (rules === undefined) continue;
      const quads = new Parser({ baseIRI: `${this.url}${at}.acl` }).parse(rules.bytes.toString());
      const has = (rule: string, predicate: string, object: string): boolean =>
        quads.some(
          (q) =>
            q.subject.value === rule && q.predicate.value === ACL + predicate && q.object.value === object,
        );
      const isFor = (rule: string): boolean =>
        has(rule, 'agentClass', 'http://xmlns.com/foaf/0.1/Agent') ||
        (webId !== undefined && has(rule, 'agent', webId));
      return quads.some(
        ({ subject: { value: rule } }) =>
          isFor(rule) &&
          has(rule, 'mode', ACL + mode) &&
          has(rule, at === path ? 'accessTo' : 'default', this.url + at),
      );
    }
    return true;
  }
}
