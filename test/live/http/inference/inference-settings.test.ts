/** The keys of node.yaml that govern batching, the prompt cache and truncation. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import OpenAI from 'openai';
import { parseDocument } from 'yaml';
import type { NodeHost } from '../../../../live/host/node-host.ts';
import { layOut } from '../../../../live/pilot/layout.ts';
import { LONG_PROMPT, chat, failureOf } from '../../inference/tiny-models.ts';
import { CHAT, EMBED, MODEL_FILES, waitUntilServed } from '../../support/chat-pilot.ts';
import { startInProcess } from '../../support/local-nodes.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../support/pilot.ts';

describe("a node's inference settings", function () {
  this.timeout(120_000);
  let folder: string;
  let path: string;
  let host: NodeHost;
  let client: OpenAI;

  before(async () => {
    folder = makeFolder();
    const scenario = pilotOf([
      pilotNode('france/one', 'eu/fr', ['gateway', 'index', 'compute'], [CHAT, EMBED]),
    ]);
    const [node] = await layOut(scenario, { folder, modelFiles: MODEL_FILES, isSingleUser: true });
    path = join(node.folder, 'node.yaml');
    const settings = 'promptCache: 0B\n  contextLimit: 100\n  kvCache: 300kB';
    writeFileSync(path, readFileSync(path, 'utf8').replace(/slots: \d+/, settings));
    host = await startInProcess(node, []);
    const { url } = host.runtime!.users!;
    await waitUntilServed(url, CHAT);
    client = new OpenAI({ baseURL: `${url}/openai/v1`, apiKey: 'unused' });
  });
  after(async () => {
    await host?.stop();
    removeFolder(folder);
  });

  it('allow batches of eight by default', () => {
    expect(host.runtime!.live.driver.node.config.slots).to.equal(8);
  });

  it('turn the prompt cache off with 0B', async () => {
    const ask = () => client.completions.create({ model: CHAT, prompt: 'The river flows to', max_tokens: 2 });
    await ask();
    expect((await ask()).usage!.prompt_tokens_details?.cached_tokens ?? 0).to.equal(0);
  });

  it('limit the context', async () => {
    const error = await failureOf(client.completions.create({ model: CHAT, prompt: '~'.repeat(100) }));
    expect(error).to.include({ status: 400, code: 'context_length_exceeded' });
  });

  it('make a request wait while the KV cache has no room for its token limit', async () => {
    const order: number[] = [];
    const accelerator = host.runtime!.live['accelerator']!;
    const job = {
      model: accelerator.modelNames.find((name) => name.startsWith(CHAT))!,
      task: chat(LONG_PROMPT),
      maxTokens: 100,
    };
    await Promise.all([0, 1].map((i) => accelerator.run({ ...job, onText: () => order.push(i) })));
    expect(order.join('')).to.match(/^0{9,}1{9,}$/);
    order.length = 0;
    await Promise.all(
      [0, 1].map((i) => accelerator.run({ ...job, maxTokens: 0, onText: () => order.push(i) })),
    );
    expect(order.length, 'without a limit, each gets an eighth of the cache').to.be.within(2, 40);
  });

  it("give the core one conversation key for each of a single user's chats", async () => {
    const keyOf = async (...questions: string[]) => {
      const task = chat(questions.map((content) => ({ role: 'user', content })));
      const terms = { maxTokens: 1, isStreamed: false, minTrust: 1, regions: ['eu'], deadlineMs: 60_000 };
      return (await host.runtime!.user!.ask({ model: CHAT, task, ...terms }, null)).spec!.conversation;
    };
    const first = await keyOf('Why?');
    expect(await keyOf('Why?', 'And then?')).to.equal(first);
    expect(await keyOf('How?')).not.to.equal(first);
  });

  it('truncate embedding inputs only for the models listed at the last reload', async () => {
    const embedWith = async (listed: string) => {
      const settings = parseDocument(readFileSync(path, 'utf8'));
      settings.setIn(['users', 'plainHttp'], true);
      settings.setIn(['users', 'truncate'], [listed]);
      writeFileSync(path, settings.toString());
      await host.reload();
      return client.embeddings.create({ model: EMBED, input: 'a '.repeat(300) });
    };
    expect((await failureOf(embedWith('other/model'))).code).to.equal('context_length_exceeded');
    expect((await embedWith(EMBED)).usage.prompt_tokens).to.equal(256);
  });
});
