/** A live federation that serves the tiny test models, and helpers for tests that chat with it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Tokenizer } from '@huggingface/tokenizers';
import { expect } from 'chai';
import { startFederation, type Federation, type RunningNode } from '../../../live/pilot/federation.ts';
import { askUntil, journalsOf, pilotNode, pilotOf, type Json } from './pilot.ts';

export const CHAT = 'tiny/chat';
export const EMBED = 'tiny/embed';
export const MODEL_FILES = {
  [CHAT]: fileURLToPath(new URL('../../tiny-models/tiny-chat', import.meta.url)),
  [EMBED]: fileURLToPath(new URL('../../tiny-models/tiny-embed', import.meta.url)),
};
/** The tiny chat model answers this until its context is full. */
export const ENDLESS = 'Tell me a long story.';
export const WORKER = 'germany/worker';

/** France has only a gateway, so every answer crosses a bridge from Germany, whose compute node has one slot. */
export async function startChatPilot(
  folder: string,
  modelFiles: Record<string, string> = MODEL_FILES,
): Promise<Federation> {
  const models = Object.keys(modelFiles).sort();
  const nodes = [
    pilotNode('france/gateway', 'eu/fr', ['gateway', 'index', 'bridge']),
    pilotNode('germany/gateway', 'eu/de', ['gateway', 'index', 'bridge']),
    { ...pilotNode(WORKER, 'eu/de', ['compute'], models), slots: 1 },
  ];
  const federation = await startFederation(pilotOf(nodes, [['france', 'germany']]), { folder, modelFiles });
  await waitUntilServed(federation.gatewayUrls[0]!, models[0]!);
  return federation;
}

export async function waitUntilServed(url: string, model: string): Promise<void> {
  const question = { model, text: 'Ready?', regions: ['eu'], maxTokens: 1 };
  const { status, body } = await askUntil(url, question, (reply) => reply.status === 200, 40_000);
  expect(status, JSON.stringify(body)).to.equal(200);
}

export function nodeNamed({ nodes }: Federation, name: string): RunningNode {
  return nodes.find((node) => node.name === name)!;
}

export async function runningJobs({ url }: RunningNode): Promise<number> {
  return ((await (await fetch(`${url}/v1/node`)).json()) as Json)['load'].running;
}

export function tokenizerOf(folder: string): Tokenizer {
  const read = (name: string) => JSON.parse(readFileSync(join(folder, name), 'utf8'));
  return new Tokenizer(read('tokenizer.json'), read('tokenizer_config.json'));
}

/** The token count of one user message to the tiny chat model, with its ChatML template written out. */
export function chatTokens(text: string): number {
  const prompt = `<|im_start|>user\n${text}<|im_end|>\n<|im_start|>assistant\n`;
  return tokenizerOf(MODEL_FILES[CHAT]).encode(prompt, { add_special_tokens: false }).ids.length;
}

/** Every message in the journals of all nodes, decoded from base64. */
export function journalledBytes({ nodes }: Federation): Buffer {
  const lines = nodes.flatMap(journalsOf).flatMap((path) => readFileSync(path, 'utf8').split('\n'));
  const messages = lines.flatMap((line) => {
    const { input = null, outputs = [] } = line.endsWith('}') ? JSON.parse(line) : {};
    return [...(input === null ? [] : [input]), ...outputs];
  });
  return Buffer.concat(messages.map((message) => Buffer.from(message, 'base64')));
}
