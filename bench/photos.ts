/** A gateway's memory while one member sends many chats with photos at once, and another member keeps chatting. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { BilledCluster, CHAT, type Member } from '../test/live/support/billed-cluster.ts';
import { memoryOf } from '../test/live/support/pod-cluster.ts';
import { answer } from '../test/live/upstream/scripted-server.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const PHOTO_BYTES = 6_000_000;
const ANSWER_MS = 200;
/** Writing this to `clear_refs` resets a process's peak memory. */
const RESET_PEAK = '5';

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { chats, worker } = parseArgs({
    args,
    options: { chats: { type: 'string', default: '100' }, worker: { type: 'boolean', default: false } },
  }).values;
  if (!/^[1-9]\d*$/.test(chats)) throw new Error('--chats: expected a whole number above 0');
  const cluster = new BilledCluster();
  try {
    await cluster.form(worker);
    const heavy = await cluster.addMember('heavy');
    const light = await cluster.addMember('light');
    cluster.upstream.script = (response, request) => {
      cluster.upstream.requests.length = 0;
      setTimeout(() => answer('A ', 'river.')(response, request), ANSWER_MS);
    };
    const body = chatWithPhoto();
    writeFileSync(`/proc/${cluster.gateway.process!.pid}/clear_refs`, RESET_PEAK);
    const { residentMb } = memoryOf(cluster.gateway);
    const flood = Promise.all(
      Array.from({ length: Number(chats) }, () => heavy.post('chat/completions', body)),
    );
    const otherMember = await chatUntil(light, flood);
    const statuses = (await flood).map(({ status }) => status);
    const growthMb = memoryOf(cluster.gateway).peakMb - residentMb;
    return {
      growthMb,
      growthToBodiesRatio: rounded((growthMb * 1e6) / (body.length * statuses.length)),
      photoChats: {
        answered: statuses.filter((status) => status === 200).length,
        toldToRetry: statuses.filter((status) => status === 429).length,
      },
      otherMember,
    };
  } finally {
    await cluster.close();
  }
}

function chatWithPhoto(): Buffer {
  const url = `data:image/jpeg;base64,${randomBytes(PHOTO_BYTES).toString('base64')}`;
  const content = [
    { type: 'text', text: 'What is this?' },
    { type: 'image_url', image_url: { url } },
  ];
  return Buffer.from(JSON.stringify({ model: CHAT, messages: [{ role: 'user', content }] }));
}

async function chatUntil(
  member: Member,
  end: Promise<unknown>,
): Promise<{ answered: number; failed: number }> {
  const counts = { answered: 0, failed: 0 };
  const state = { hasEnded: false };
  void Promise.allSettled([end]).then(() => (state.hasEnded = true));
  const chat = { model: CHAT, stream: true, messages: [{ role: 'user', content: 'Hello' }] };
  while (!state.hasEnded) {
    const { text } = await member.post('chat/completions', chat);
    counts[text.includes('[DONE]') && !text.includes('"error"') ? 'answered' : 'failed']++;
  }
  return counts;
}
