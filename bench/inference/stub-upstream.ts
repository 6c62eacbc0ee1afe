/** An upstream server for benchmarks, whose own cost is not measured. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { MODEL } from './cluster.ts';

export const TOKENS = ' Rain falls on the hills and runs to the sea'.split(/(?= )/);

export async function startStubUpstream(): Promise<{ url: string; close: () => void }> {
  const server = createServer(
    { keepAliveTimeout: 60_000 },
    (request, response) => void answer(request, response),
  );
  const url = `http://127.0.0.1:${await listen(server)}/v1`;
  return { url, close: () => server.close().closeAllConnections() };
}

/** Sends a fixed answer, one token per millisecond if streamed. */
async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  // LiteLLM also probes other routes.
  if (request.url !== '/v1/chat/completions') return void response.writeHead(404).end();
  const { stream } = (await json(request)) as { stream?: boolean };
  const usage = { prompt_tokens: 20, completion_tokens: TOKENS.length, total_tokens: 20 + TOKENS.length };
  const head = { id: 'chatcmpl-1', created: 1, model: MODEL };
  if (stream !== true) {
    await sleep(TOKENS.length);
    const choices = [
      { index: 0, message: { role: 'assistant', content: TOKENS.join('') }, finish_reason: 'stop' },
    ];
    response
      .setHeader('content-type', 'application/json')
      .end(JSON.stringify({ ...head, object: 'chat.completion', choices, usage }));
    return;
  }
  const event = (fields: object): string =>
    `data: ${JSON.stringify({ ...head, object: 'chat.completion.chunk', ...fields })}\n\n`;
  response.setHeader('content-type', 'text/event-stream');
  for (const content of TOKENS) {
    await sleep(1);
    response.write(event({ choices: [{ index: 0, delta: { content }, finish_reason: null }] }));
  }
  const last = event({ choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] });
  response.end(`${last}${event({ choices: [], usage })}data: [DONE]\n\n`);
}

export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
