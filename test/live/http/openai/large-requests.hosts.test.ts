import { randomBytes } from 'node:crypto';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { eventually } from '../../hosts.ts';
import { BilledCluster, CHAT, EMBED, type Member } from '../../support/billed-cluster.ts';
import { answer, reply, type Script } from '../../upstream/scripted-server.ts';

const DIMENSIONS = 4_096;
const BAD_TEXT = 'bad';

/** Gives each text one token, and a vector that starts with the text's number. Fails if a text is BAD_TEXT. */
const embed: Script = (response, request) => {
  const inputs: string[] = request.body['input'];
  if (inputs.includes(BAD_TEXT)) return reply(400, { error: { message: 'no' } })(response, request);
  const data = inputs.map((input, index) => {
    const vector = new Float32Array(DIMENSIONS).fill(Math.PI).fill(Number(input), 0, 1);
    return { index, embedding: Buffer.from(vector.buffer).toString('base64') };
  });
  return reply(200, { data, usage: { prompt_tokens: inputs.length } })(response, request);
};

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

describe('large requests to a gateway whose model runs on another node', function () {
  this.timeout(180_000);
  const cluster = new BilledCluster();
  let ann: Member;
  let billedBefore: number[];

  const send = (input: unknown[], signal?: AbortSignal) =>
    ann.post('embeddings', { model: EMBED, encoding_format: 'base64', input: input.map(String) }, signal);
  const expectBilled = async (...tokens: number[]): Promise<void> =>
    void expect(await ann.billedTokens()).to.have.members([...billedBefore, ...tokens]);

  before(async () => {
    await cluster.form(true);
    ann = await cluster.addMember('ann');
  });
  beforeEach(async () => {
    cluster.upstream.script = embed;
    cluster.upstream.requests.length = 0;
    billedBefore = await ann.billedTokens();
  });
  after(() => cluster.close());

  it('R2-7: batches whose results together exceed the content buffer are delivered, and billed once each', async () => {
    const replies = await Promise.all(numbers(4).map(() => send(numbers(1_500))));
    expect(replies.map(({ status }) => status)).to.deep.equal([200, 200, 200, 200]);
    const { data, usage } = JSON.parse(replies[3]!.text);
    const firsts = data.map(({ embedding }: { embedding: string }) =>
      Buffer.from(embedding, 'base64').readFloatLE(),
    );
    expect(firsts).to.deep.equal(numbers(1_500));
    expect(usage.prompt_tokens).to.equal(1_500);
    await expectBilled(1_500, 1_500, 1_500, 1_500);
  });

  it('R2-7: a batch whose last part fails is not billed, and the log gives the reason', async () => {
    expect((await send([...numbers(400), BAD_TEXT])).status).to.equal(400);
    expect(cluster.upstream.requests).to.have.length(3);
    await expectBilled();
    const logged =
      /"outcome":"INVALID_REQUEST".*"reason":"invalid-value","detail":"[^"]*upstream server rejected/;
    await eventually('the log line', () => logged.test(cluster.gateway.log));
  });

  it('R2-7: a batch whose client disconnects during the last part is not billed', async () => {
    const controller = new AbortController();
    const { upstream } = cluster;
    upstream.script = (...args) => (upstream.requests.length === 2 ? controller.abort() : embed(...args));
    await send(numbers(200), controller.signal).catch(() => undefined);
    await upstream.requests[1]!.closed;
    expect((await send([1])).status).to.equal(200);
    await expectBilled(1);
  });

  it('a batch continues after a node has briefly refused a later part', async () => {
    const { upstream } = cluster;
    const fail = reply(500, { error: { message: 'busy' } });
    upstream.script = (...args) => (upstream.requests.length === 2 ? fail : embed)(...args);
    expect((await send(numbers(200))).status).to.equal(200);
    await expectBilled(200);
  });

  it('R2-13: more photos than fit in a share wait their turn, and reach the model unchanged', async () => {
    cluster.upstream.script = answer('ok');
    const urls = numbers(10).map(() => `data:image/png;base64,${randomBytes(6e6).toString('base64')}`);
    const chats = urls.map((url) => {
      const content = [{ type: 'image_url', image_url: { url } }];
      return ann.post('chat/completions', { model: CHAT, messages: [{ role: 'user', content }] });
    });
    for (const { status } of await Promise.all(chats)) expect(status).to.equal(200);
    const received = cluster.upstream.requests.map(
      ({ body }) => body['messages'][0].content[0].image_url.url,
    );
    expect(urls.every((url) => received.includes(url))).to.equal(true);
  });

  it("the log gives an upstream server's status, but not its text", async () => {
    cluster.upstream.script = reply(500, { error: { message: 'private words' } });
    const { status, text } = await send([1]);
    expect(status).to.equal(503);
    const logged =
      /"reason":"accelerator-error","detail":"[^"]*upstream server returned HTTP 500[^"]*worker: /;
    await eventually('the log line', () => logged.test(cluster.gateway.log));
    expect(text + cluster.gateway.log).not.to.include('private words');
  });

  it('a batch continues after a slow restart of the only compute node', async () => {
    const { upstream, worker } = cluster;
    let restarted: Promise<unknown> | undefined;
    upstream.script = (...args) => {
      restarted ??= worker
        .stop()
        .then(() => sleep(12_000))
        .then(() => worker.start());
      setTimeout(() => embed(...args), 500);
    };
    const { status } = await send(numbers(400));
    await restarted;
    expect(status).to.equal(200);
    await expectBilled(400);
  });

  it('a clean stop of the gateway waits for a client that reads its embeddings late', async () => {
    const { gateway } = cluster;
    // As decimal numbers, these vectors exceed the buffers of the connection.
    const response = await ann.open('embeddings', { model: EMBED, input: numbers(127).map(String) });
    const stopped = gateway.stop();
    await Promise.race([stopped, sleep(2_000)]);
    const body = await json(response).catch((error: Error) => ({ data: error.message }));
    await stopped;
    gateway.start();
    await eventually('the restart', async () => (await send([1])).status === 200);
    expect(body).to.have.property('data').with.lengthOf(127);
  });

  it('a clean stop of the gateway lets a batch finish its later parts', async () => {
    const { upstream, gateway } = cluster;
    let stopped: Promise<void> | undefined;
    upstream.script = (...args) => {
      stopped ??= gateway.stop();
      setTimeout(() => embed(...args), 500);
    };
    expect((await send(numbers(400))).status).to.equal(200);
    await stopped;
  });
});
