/** Tokens a second with eight clients, against one client and against llama-server with eight. */
import type { BenchmarkResults } from '../main.ts';
import { withLlamaServer } from '../servers/llama-server.ts';
import { findModel, MODEL, withCluster, type Settings } from './cluster.ts';
import { readChat, type Endpoint } from './endpoint.ts';
import { alternate, throughput, type Cost } from './rounds.ts';

const PATH = '/chat/completions';
const TOPICS = ['rain', 'a river', 'the sea', 'an old mill', 'snow', 'a bridge', 'a deep well', 'a dam'];
const REQUESTS = TOPICS.map((topic) => ({
  model: MODEL,
  messages: [{ role: 'user', content: `Write a long story about ${topic}.` }],
  temperature: 0,
  max_tokens: 48,
}));

/** On a CPU with an fp32 cache, llama-server decodes faster without flash attention. */
const LLAMA_OPTIONS = `--parallel ${REQUESTS.length} --ctx-size 2048 --cache-type-k f32 --cache-type-v f32 --flash-attn off`;

/** Neither side uses a prompt cache. */
export async function measureBatching(settings: Settings): Promise<BenchmarkResults> {
  const { provider, threads, rounds, gguf } = settings;
  const model = await findModel(settings.languageModel).catch((error: Error) => error);
  if (model instanceof Error)
    return { batching: `not measured: ${model.message}; pass --language-model FOLDER` };
  const texts = REQUESTS.map(() => new Set<string>());
  const perToken = (endpoint: Endpoint, clients: number) => async (): Promise<Cost> => {
    const { answers, wallMs, cpuMs } = await endpoint.load(PATH, REQUESTS.slice(0, clients), clients);
    const chats = answers.map(readChat);
    chats.forEach(({ text }, i) => texts[i].add(text));
    const tokens = chats.reduce((sum, chat) => sum + chat.tokens!, 0);
    return { wallMs: wallMs / tokens, cpuMs: cpuMs / tokens };
  };
  return withCluster({ provider, cpuThreads: threads, modelFiles: { [MODEL]: model } }, async (cluster) => {
    const compare = async (peer: Endpoint, clients: number): Promise<Record<string, number>> => {
      await peer.postWhenReady(PATH, { ...REQUESTS[0], max_tokens: 1 });
      const ours = perToken(cluster, REQUESTS.length);
      return throughput(await alternate('batching', rounds, ours, perToken(peer, clients)), 1);
    };
    return {
      '8 clients against 1': await compare(cluster, 1),
      '8 clients against llama-server':
        gguf === undefined
          ? 'not measured: put llama-server on the PATH, and pass --gguf FILE with the same weights in fp32'
          : await withLlamaServer(gguf, threads, LLAMA_OPTIONS, (server) => compare(server, REQUESTS.length)),
      'batching, answers': { isSameText: texts.every(({ size }) => size === 1) },
    };
  });
}
