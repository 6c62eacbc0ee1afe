/**
 * A pretrained language model behind the OpenAI API. `SMOLLM2_ONNX` may name a folder with an fp32 export, which replaces the
 * download. An int4 export rounds its activations to 8 bits, so its probabilities vary by more than the tolerance.
 */
import { expect } from 'chai';
import OpenAI from 'openai';
import { Accelerator } from '../../live/devices/accelerator.ts';
import type { ChatMessage } from '../../live/inference/task.ts';
import { ModelError } from '../../live/models/file-names.ts';
import { HubUnavailable } from '../../live/models/hub-client.ts';
import { fetchHubModel } from '../../live/models/hub-model.ts';
import { chat, expectSameChoices, generate } from '../live/inference/tiny-models.ts';
import { startChatPilot } from '../live/support/chat-pilot.ts';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';

const MODEL = 'smollm2/135m-instruct';

async function findSmolLm2(test: Mocha.Context): Promise<string> {
  test.timeout(900_000);
  let path = process.env['SMOLLM2_ONNX'];
  try {
    path ??= (await fetchHubModel('hf:HuggingFaceTB/SmolLM2-135M-Instruct')).path;
  } catch (error) {
    const hasNoGraph = error instanceof ModelError && error.message.includes('optimum-cli');
    if (!(error instanceof HubUnavailable) && !hasNoGraph) throw error;
    console.log(`    skipped: ${(error as Error).message}`);
    test.skip();
  }
  return path;
}

describe('SmolLM2 in another cluster', () => {
  it('streams a correct answer to the OpenAI client', async function () {
    const path = await findSmolLm2(this);
    const folder = makeFolder();
    const federation = await startChatPilot(folder, { [MODEL]: path });
    try {
      const client = new OpenAI({ baseURL: `${federation.gatewayUrls[0]}/openai/v1`, apiKey: 'unused' });
      const messages = [{ role: 'user' as const, content: 'What is the capital of France?' }];
      const { data, response } = await client.chat.completions
        .create(
          { model: MODEL, messages, temperature: 0, max_tokens: 40, stream: true },
          { headers: { 'Watershed-Regions': 'eu' } },
        )
        .withResponse();
      const texts = [];
      for await (const { choices } of data) texts.push(choices[0]!.delta.content ?? '');
      expect(texts.join('')).to.contain('Paris');
      expect(response.headers.get('watershed-cluster')).to.equal('germany');
    } finally {
      await federation.stop();
      removeFolder(folder);
    }
  });
});

describe('SmolLM2', () => {
  it('gives the same greedy answers with batching and prefix reuse', async function () {
    const models = [{ name: MODEL, path: await findSmolLm2(this) }];
    const accelerator = await Accelerator.create({ models, provider: 'cpu' });
    const ask = (messages: ChatMessage[], job = {}) =>
      generate(accelerator, MODEL, chat(messages, { logprobs: 2 }), { maxTokens: 16, ...job });
    try {
      expect(accelerator.describe(MODEL).notes).to.deep.equal([]);
      const questions = [
        'Hi',
        'What is the capital of France?',
        'Describe a river.',
        'Why is the sea salty, if rain and rivers are not?',
      ];
      const turns = await Promise.all(
        questions.map(async (content) => {
          const messages: ChatMessage[] = [{ role: 'user', content }];
          const first = await ask(messages, { cachePartition: content });
          messages.push({ role: 'assistant', content: first.text }, { role: 'user', content: 'Say more.' });
          return { messages, first, second: await ask(messages, { cachePartition: content }) };
        }),
      );
      for (const { messages, first, second } of turns) {
        expect(second.cachedTokens).to.be.above(first.promptTokens);
        expectSameChoices(first.logprobs!, (await ask(messages.slice(0, 1))).logprobs!, 1e-3);
        expectSameChoices(second.logprobs!, (await ask(messages)).logprobs!, 1e-3);
      }
    } finally {
      await accelerator.close();
    }
  });
});
