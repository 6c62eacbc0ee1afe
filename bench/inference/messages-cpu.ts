/** The nodes' CPU time per streamed request on Anthropic's Messages route, against the same request on the chat route. */
import { readUpstreams } from '../../live/upstream/config.ts';
import type { BenchmarkResults } from '../main.ts';
import { MODEL, WARM_UP_REQUESTS, withCluster, type Settings } from './cluster.ts';
import { CAN_MEASURE_CPU, Endpoint, readChat } from './endpoint.ts';
import { alternate, median, type Cost } from './rounds.ts';
import { startStubUpstream, TOKENS } from './stub-upstream.ts';

const CLIENTS = 8;
const REQUESTS = 600;
const SENTENCE = 'Say where the water goes, and why. ';
const SCHEMA = { type: 'object', properties: { path: { type: 'string' } }, required: ['path'] };
/** The second has about the size of a coding agent's request, 50 kB. */
const PROMPTS = [
  { title: 'one question', systemSentences: 1, tools: 0, calls: 0 },
  { title: 'agent', systemSentences: 400, tools: 12, calls: 8 },
];

type Prompt = (typeof PROMPTS)[number];

interface Route {
  readonly path: string;
  readonly bodyOf: (prompt: Prompt) => object;
  readonly textOf: (stream: string) => string;
}

const CHAT: Route = {
  path: '/openai/v1/chat/completions',
  bodyOf: (prompt) => ({
    stream_options: { include_usage: true },
    tools: toolsOf(prompt).map((tool) => ({ type: 'function', function: { ...tool, parameters: SCHEMA } })),
    messages: [
      { role: 'system', content: SENTENCE.repeat(prompt.systemSentences) },
      { role: 'user', content: SENTENCE },
      ...callsOf(prompt).flatMap(({ id, name, input, result }) => [
        {
          role: 'assistant',
          tool_calls: [{ id, type: 'function', function: { name, arguments: JSON.stringify(input) } }],
        },
        { role: 'tool', tool_call_id: id, content: result },
      ]),
    ],
  }),
  textOf: (stream) => readChat(stream).text,
};

const MESSAGES: Route = {
  path: '/anthropic/v1/messages',
  bodyOf: (prompt) => ({
    tools: toolsOf(prompt).map((tool) => ({ ...tool, input_schema: SCHEMA })),
    system: SENTENCE.repeat(prompt.systemSentences),
    messages: [
      { role: 'user', content: SENTENCE },
      ...callsOf(prompt).flatMap(({ id, name, input, result }) => [
        { role: 'assistant', content: [{ type: 'tool_use', id, name, input }] },
        { role: 'user', content: [{ type: 'tool_result', tool_use_id: id, content: result }] },
      ]),
    ],
  }),
  textOf: (stream) => [...stream.matchAll(/"text_delta","text":"(.*?)"/g)].map(([, text]) => text).join(''),
};

export async function measureMessagesCpu({ rounds }: Settings): Promise<BenchmarkResults> {
  if (!CAN_MEASURE_CPU) return { messages: 'not measured: it needs /proc, which only Linux has' };
  const { url, close } = await startStubUpstream();
  const upstreams = readUpstreams([{ model: MODEL, url }]);
  return withCluster({ upstreams }, (_openAi, { gatewayUrls, nodes }) => {
    const pids = nodes.map(({ pid }) => pid);
    const gateway = new Endpoint(gatewayUrls[0], pids);
    return compare(gateway, rounds).finally(() => gateway.close());
  }).finally(close);
}

async function compare(gateway: Endpoint, rounds: number): Promise<BenchmarkResults> {
  for (const route of [CHAT, MESSAGES]) {
    await gateway.postWhenReady(route.path, requestOf(route, PROMPTS[0]));
    await send(gateway, route, PROMPTS[0], WARM_UP_REQUESTS / 2);
  }
  const figures: BenchmarkResults = {};
  for (const prompt of PROMPTS) {
    const title = `messages, ${prompt.title}`;
    const run = (route: Route) => (): Promise<Cost> => send(gateway, route, prompt, REQUESTS);
    const results = await alternate(title, rounds, run(MESSAGES), run(CHAT));
    figures[title] = {
      cpuRatio: median(results, ({ ours, peer }) => ours.cpuMs / peer.cpuMs),
      cpuMs: median(results, ({ ours }) => ours.cpuMs / REQUESTS),
      chatCpuMs: median(results, ({ peer }) => peer.cpuMs / REQUESTS),
    };
  }
  return figures;
}

async function send(gateway: Endpoint, route: Route, prompt: Prompt, count: number): Promise<Cost> {
  const bodies = Array<object>(count).fill(requestOf(route, prompt));
  const { answers, ...cost } = await gateway.load(route.path, bodies, CLIENTS);
  const wrong = answers.find((stream) => route.textOf(stream) !== TOKENS.join(''));
  if (wrong !== undefined) throw new Error(`an answer differs from the upstream's: ${wrong}`);
  return cost;
}

function requestOf(route: Route, prompt: Prompt): object {
  return { model: MODEL, max_tokens: 100, stream: true, ...route.bodyOf(prompt) };
}

function toolsOf({ tools }: Prompt): object[] {
  return Array.from({ length: tools }, (_, i) => ({ name: `tool${i}`, description: SENTENCE.repeat(60) }));
}

function callsOf({ calls }: Prompt): { id: string; name: string; input: object; result: string }[] {
  return Array.from({ length: calls }, (_, i) => ({
    id: `call${i}`,
    name: 'tool0',
    input: { path: `day-${i}.txt` },
    result: SENTENCE.repeat(30),
  }));
}
