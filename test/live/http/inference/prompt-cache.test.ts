/** The prompt cache (R6.1-7), as clients of a live gateway see it. */
import { join } from 'node:path';
import { expect } from 'chai';
import OpenAI from 'openai';
import { readIdentity } from '../../../../live/base/identity.ts';
import { ApiKeyClient } from '../../../../live/client/api-keys.ts';
import { conversationOf } from '../../../../live/http/inference/cache-partitions.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { chat } from '../../inference/tiny-models.ts';
import { CHAT, MODEL_FILES, waitUntilServed } from '../../support/chat-pilot.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../support/pilot.ts';

const LIMITS = { minTrust: 1, regions: null, lifetimeUs: 3_600e6, quotaTokens: null, requestsPerMinute: 60 };
const REQUEST = {
  model: CHAT,
  messages: [{ role: 'user' as const, content: 'My secret is the river.' }],
  max_tokens: 8,
};

describe('the prompt cache behind a gateway', function () {
  this.timeout(120_000);
  let folder: string;
  let federation: Federation;

  afterEach(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  for (const isSingleUser of [false, true]) {
    it(`serves each caller only its own prompts, ${isSingleUser ? 'including a single anonymous user' : 'and anonymous callers none'}`, async () => {
      folder = makeFolder();
      const nodes = [
        pilotNode('france/gateway', 'eu/fr', ['gateway', 'index']),
        pilotNode('france/worker', 'eu/fr', ['compute'], [CHAT]),
      ];
      federation = await startFederation(pilotOf(nodes), {
        folder,
        modelFiles: { [CHAT]: MODEL_FILES[CHAT] },
        isSingleUser,
      });
      const [url] = federation.gatewayUrls;
      await waitUntilServed(url, CHAT);
      const keys = new ApiKeyClient(readIdentity(join(folder, 'operators', 'france', '1')), [url]);
      const create = async (label: string) => (await keys.create({ ...LIMITS, label })).token;
      const one = await create('one');
      const two = await create('two');
      const callers = [
        [one, {}],
        [two, {}],
        [one, { user: 'ann' }],
        [one, { user: 'bob' }],
        [two, { user: 'ann' }],
        [one, { prompt_cache_key: 'ann' }],
        [one, { safety_identifier: 'ann' }],
        ['anonymous', {}],
        ['anonymous', { user: 'ann' }],
      ] as const;
      const answers = new Set<unknown>();
      for (const isRepeat of [false, true])
        for (const [i, [apiKey, fields]] of callers.entries()) {
          const client = new OpenAI({ baseURL: `${url}/openai/v1`, apiKey });
          const { choices, usage } = await client.chat.completions.create({ ...REQUEST, ...fields });
          const isHit = isRepeat && (isSingleUser || apiKey !== 'anonymous');
          expect(usage!.prompt_tokens_details?.cached_tokens ?? 0, `caller ${i}`).to.equal(
            isHit ? usage!.prompt_tokens - 1 : 0,
          );
          answers.add(`${usage!.total_tokens} ${choices[0].message.content}`);
        }
      expect(answers.size).to.equal(1);
    });
  }
});

describe('the conversation key', () => {
  it('is equal across turns, and differs by caller, model and first question', () => {
    const keyOf = (partition: string, model: string, ...questions: string[]) =>
      conversationOf(
        partition,
        model,
        chat([
          { role: 'system', content: 'Be brief.' },
          ...questions.map((content) => ({ role: 'user' as const, content })),
        ]),
      );
    const first = keyOf('a', CHAT, 'Why?');
    expect(keyOf('a', CHAT, 'Why?', 'And then?')).to.equal(first);
    expect([keyOf('b', CHAT, 'Why?'), keyOf('a', 'other', 'Why?'), keyOf('a', CHAT, 'How?')]).not.to.include(
      first,
    );
  });
});
