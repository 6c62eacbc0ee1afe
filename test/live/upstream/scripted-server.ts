/** An HTTP server on loopback that records requests and sends scripted responses. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { Json } from '../support/pilot.ts';

export interface ReceivedRequest {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Json;
  /** Resolves when the response has ended or its connection has closed. */
  readonly closed: Promise<unknown>;
}

export type Script = (response: ServerResponse, request: ReceivedRequest) => unknown;

export class ScriptedServer {
  readonly requests: ReceivedRequest[] = [];
  connections = 0;
  url = '';
  script: Script;
  /** Answers GET requests, which are probes. They are not recorded. */
  onProbe: (response: ServerResponse, path: string) => unknown = (response) => response.writeHead(404).end();
  private readonly server = createServer((request, response) => {
    if (request.method === 'GET') return void this.onProbe(response, request.url!);
    void json(request).then((body) => {
      const closed = once(response, 'close');
      const received = { path: request.url!, headers: request.headers, body: body as Json, closed };
      this.requests.push(received);
      this.script(response, received);
    });
  });

  private constructor(script: Script) {
    this.script = script;
  }

  static async start(script: Script = answer('ok')): Promise<ScriptedServer> {
    const scripted = new ScriptedServer(script);
    scripted.server.on('connection', () => scripted.connections++).listen(0, '127.0.0.1');
    await once(scripted.server, 'listening');
    scripted.url = `http://127.0.0.1:${(scripted.server.address() as AddressInfo).port}/v1`;
    return scripted;
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.server.closeAllConnections();
    await closed;
  }
}

export function events(...items: unknown[]): string {
  return items.map((item) => `data: ${typeof item === 'string' ? item : JSON.stringify(item)}\n\n`).join('');
}

export function delta(fields: object, finishReason: string | null = null): object {
  return { choices: [{ index: 0, delta: fields, finish_reason: finishReason }] };
}

export function usage(promptTokens: number, generatedTokens: number): object {
  return { choices: [], usage: { prompt_tokens: promptTokens, completion_tokens: generatedTokens } };
}

/** Streams one token per piece, and reports a prompt of 11 tokens. */
export function answer(...pieces: string[]): Script {
  const deltas = pieces.map((content) => delta({ content }));
  return (response) => response.end(events(...deltas, delta({}, 'stop'), usage(11, pieces.length), '[DONE]'));
}

export function reply(status: number, body: unknown, headers: Record<string, string> = {}): Script {
  return (response) =>
    response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
}
