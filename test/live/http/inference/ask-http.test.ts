import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import express from 'express';
import { sendOutcome } from '../../../../live/http/inference/ask-http.ts';
import { encodeAnswer } from '../../../../live/devices/payloads.ts';

/** Returns the lines of the response to a request whose answer arrived before any piece. */
async function respond(isStreamed: boolean): Promise<unknown[]> {
  const bytes = encodeAnswer({
    model: 'chat',
    output: { kind: 'text', text: 'Rain.', finishReason: 'stop' },
  });
  const live = {
    contents: new Map([['content', bytes]]),
    ids: { idOf: () => 'id' },
    names: new Map(),
    config: {},
  };
  const question = { model: 'chat', task: { kind: 'text' }, isStreamed };
  const outcome = { question, answer: { answer: 'content' }, receipt: null };
  const server = express()
    .use((_, response) => sendOutcome(live as never, response, outcome as never, ''))
    .listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    return (await response.text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  } finally {
    server.close();
  }
}

describe('an answer that overtakes all its pieces', () => {
  it('is streamed as one piece', async () => {
    const [piece, last] = await respond(true);
    expect(piece).to.deep.equal({ piece: 'Rain.' });
    expect(last).to.have.nested.property('answer.text', 'Rain.');
  });

  it('is one JSON body if the request is not streamed', async () => {
    expect(await respond(false))
      .to.have.length(1)
      .and.nested.property('[0].answer.text', 'Rain.');
  });
});
