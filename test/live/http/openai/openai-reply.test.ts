/** The keep-alives of a `/responses` stream, as OpenAI's client reads them. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import express from 'express';
import OpenAI from 'openai';
import { ApiReply } from '../../../../live/http/api/api-reply.ts';
import { RecentItems } from '../../../../live/http/openai/recent-items.ts';
import { ResponsesFormat } from '../../../../live/http/openai/responses-format.ts';
import { readResponsesRequest } from '../../../../live/http/openai/responses-request.ts';

/** Runs `script` on a reply, ends it with the text so far, and returns what the client saw. */
async function stream(script: (reply: ApiReply) => void): Promise<{ beats: number; texts: string[] }> {
  const app = express().post('/responses', express.json(), (request, response) => {
    const recent = new RecentItems().of('ann');
    const asked = readResponsesRequest(request.body, recent);
    const reply = new ApiReply(response, asked, new ResponsesFormat(asked, recent));
    script(reply);
    const counts = { contextTokens: 1, generatedTokens: 1 };
    reply.finish({ kind: 'text', text: reply.streamed, finishReason: 'stop' }, counts);
  });
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    const baseURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    // The stream's own start has one such event.
    const seen = { beats: -1, texts: [] as string[] };
    await new OpenAI({ baseURL, apiKey: 'unused', maxRetries: 0 }).responses
      .stream({ model: 'chat', input: 'Rain?' })
      .on('response.in_progress', () => seen.beats++)
      .on('response.output_text.delta', ({ snapshot }) => seen.texts.push(snapshot))
      .finalResponse();
    return seen;
  } finally {
    server.close().closeAllConnections();
  }
}

describe('a stream of /responses', () => {
  it('gets an event in each idle period, however many empty parts arrive', async () => {
    const { beats } = await stream((reply) => {
      for (let period = 0; period < 3; period++) {
        for (let part = 0; part < 10; part++) reply.write('', {});
        reply.keepAlive();
      }
    });
    expect(beats).to.equal(3);
  });

  it("keeps the client's copy of an unfinished message across a keep-alive", async () => {
    const seen = await stream((reply) => {
      reply.write('', { reasoning: 'Hm.' });
      reply.write('It ', {});
      reply.keepAlive();
      reply.keepAlive();
      reply.write('rains.', {});
    });
    expect(seen).to.deep.equal({ beats: 1, texts: ['It ', 'It rains.'] });
  });
});
