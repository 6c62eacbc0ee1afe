/** A pretrained language model behind the OpenAI API. `SMOLLM2_ONNX` may name a folder with an export, which replaces the download. */
import { expect } from 'chai';
import OpenAI from 'openai';
import { ModelFault } from '../../live/models/file-names.ts';
import { HubUnavailable } from '../../live/models/hub-client.ts';
import { fetchHubModel } from '../../live/models/hub-model.ts';
import { startChatPilot } from '../live/support/chat-pilot.ts';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';

const MODEL = 'smollm2/135m-instruct';

describe('SmolLM2 in another cluster', () => {
  it('streams a correct answer to the OpenAI client', async function () {
    this.timeout(900_000);
    let path = process.env['SMOLLM2_ONNX'];
    try {
      path ??= (await fetchHubModel('hf:HuggingFaceTB/SmolLM2-135M-Instruct')).path;
    } catch (error) {
      const hasNoGraph = error instanceof ModelFault && error.message.includes('optimum-cli');
      if (!(error instanceof HubUnavailable) && !hasNoGraph) throw error;
      console.log(`    skipped: ${(error as Error).message}`);
      this.skip();
    }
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
