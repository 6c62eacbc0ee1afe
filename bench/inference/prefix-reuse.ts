/** The time to the first token of a second turn, with the first turn in the prompt cache and without it. */
import { randomUUID } from 'node:crypto';
import type { BenchmarkResults } from '../main.ts';
import { findModel, MODEL, withCluster, type Settings } from './cluster.ts';
import { readChat } from './endpoint.ts';
import { alternate, median, type Cost } from './rounds.ts';

const PATH = '/chat/completions';
const DIARY = Array.from(
  { length: 61 },
  (_, i) => `On day ${i + 1} the river carried melted snow down to the sea.`,
);
const FIRST = { role: 'user', content: `Summarise this diary. ${DIARY.join('\n')}` };
const SECOND = { role: 'user', content: 'Thank you. What did the river carry on the last day?' };

export async function measurePrefixReuse(settings: Settings): Promise<BenchmarkResults> {
  const { provider, threads, rounds } = settings;
  const model = await findModel(settings.languageModel).catch((error: Error) => error);
  if (model instanceof Error)
    return { prefix: `not measured: ${model.message}; pass --language-model FOLDER` };
  const options = { provider, cpuThreads: threads, modelFiles: { [MODEL]: model }, isSingleUser: true };
  return withCluster(options, async (cluster) => {
    const request = { model: MODEL, temperature: 0, max_tokens: 1 };
    let reply = '';
    let promptTokens = 0;
    // A new `user` has an empty cache.
    const secondTurn = async (user = randomUUID()): Promise<Cost> => {
      const messages = [FIRST, { role: 'assistant', content: reply }, SECOND];
      const { answers, ...cost } = await cluster.load(PATH, [{ ...request, messages, user }], 1);
      promptTokens = (JSON.parse(answers[0]) as { usage: { prompt_tokens: number } }).usage.prompt_tokens;
      return cost;
    };
    const afterFirstTurn = async (): Promise<Cost> => {
      const first = { ...request, messages: [FIRST], max_tokens: 8, user: randomUUID() };
      reply = readChat(await cluster.postWhenReady(PATH, first)).text;
      return secondTurn(first.user);
    };
    const results = await alternate('prefix', rounds, afterFirstTurn, secondTurn);
    return {
      'first token of a second turn': {
        ratio: median(results, ({ ours, peer }) => ours.wallMs / peer.wallMs),
        cachedMs: median(results, ({ ours }) => ours.wallMs),
        uncachedMs: median(results, ({ peer }) => peer.wallMs),
        promptTokens,
      },
    };
  });
}
