/** Profiles a real llama-server by its URL, sends it two other loads, and replays them in the simulator. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import seedrandom from 'seedrandom';
import { parse } from 'yaml';
import { Connection, DEFAULT_LIMITS } from '../live/upstream/connection.ts';
import { TimingClient } from '../live/upstream/timing-client.ts';
import { decodeRunUs, prefillUs } from '../sim/devices/profile-times.ts';
import { profileSchema, type Timings } from '../sim/scenario/base/profile-schema.ts';
import { wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';
import { withLlamaServer } from './servers/llama-server.ts';
import { plotReplays } from './servers/plot.ts';
import { describeReplay, replay, type TimedRequest } from './servers/replay.ts';

const CLI = fileURLToPath(new URL('../cli/watershed.js', import.meta.url));
const SLOTS = 4;
/** The ranges of the prompts and answers. The profile's own requests all start together, and have other lengths. */
const PROMPTS = [64, 256];
const ANSWERS = [16, 96];
/** Offered work, as a percentage of the capacity that the profile predicts. */
const LOADS = [40, 80];

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({
    args,
    options: {
      gguf: { type: 'string' },
      plot: { type: 'string' },
      requests: { type: 'string', default: '100' },
      rounds: { type: 'string', default: '3' },
      seed: { type: 'string', default: '1' },
    },
  });
  if (values.gguf === undefined)
    throw new Error('put llama-server on the PATH, and give its model with --gguf FILE');
  const count = wholeNumber('--requests', values.requests, 2, 1_000);
  const rounds = wholeNumber('--rounds', values.rounds, 1, 20);
  const loadBefore = loadavg()[0];
  // One thread leaves a core of a small machine to the client. On a CPU, flash attention is slower.
  return withLlamaServer(
    values.gguf,
    1,
    `--parallel ${SLOTS} --ctx-size ${SLOTS * 1_024} --flash-attn off`,
    async (server, url) => {
      await server.postWhenReady('/completions', { prompt: 'Ready?', max_tokens: 1 });
      const library = await profileByUrl(url, rounds);
      const profile = profileSchema.parse(parse(library).profiles.llama);
      const connection = new Connection(url, undefined, DEFAULT_LIMITS);
      const client = new TimingClient(connection);
      await client.prepare(undefined);
      const runs = [];
      for (const load of LOADS) {
        const gapS = (serviceS(profile) * 100) / load;
        const label = `llama-server at ${load}% load`;
        console.error(`${label}: ${count} requests in about ${Math.round(count * gapS)} s`);
        const requests = await sendLoad(client, count, gapS, seedrandom(`${values.seed} ${load}`));
        runs.push(replay(label, requests, library, 'llama', SLOTS));
      }
      connection.close();
      if (values.plot !== undefined) writeFileSync(values.plot, plotReplays(runs));
      const head = {
        benchmark: 'llama',
        'load average before': loadBefore,
        profile: parse(library).profiles.llama,
      };
      return Object.assign(head, ...runs.map(describeReplay));
    },
  );
}

async function profileByUrl(url: string, rounds: number): Promise<string> {
  const options = `--name llama --max-batch ${SLOTS} --max-prompt ${PROMPTS[1]} --rounds ${rounds}`;
  const child = spawn(process.execPath, [CLI, 'profile', url, ...options.split(' ')], {
    stdio: ['ignore', 'pipe', 2],
  });
  const [library, [status]] = await Promise.all([text(child.stdout!), once(child, 'exit')]);
  if (status !== 0) throw new Error(`watershed profile exited with ${status}`);
  return library;
}

/** Returns the server's time per average request when all its slots are busy. */
function serviceS(profile: Timings): number {
  const [prompt, answer] = [PROMPTS, ANSWERS].map(([least, most]) => (least + most) / 2);
  return (
    (prefillUs(profile.prefill, prompt) + decodeRunUs(profile, SLOTS, SLOTS * prompt, answer - 1) / SLOTS) /
    1e6
  );
}

/** Sends Poisson arrivals with uniformly distributed lengths. */
function sendLoad(
  client: TimingClient,
  count: number,
  meanGapS: number,
  random: () => number,
): Promise<TimedRequest[]> {
  let atS = 0;
  return Promise.all(
    Array.from({ length: count }, async () => {
      const [prompt, answer] = [PROMPTS, ANSWERS].map(([least, most]) =>
        Math.round(least + random() * (most - least)),
      );
      atS -= meanGapS * Math.log(1 - random());
      await sleep(1_000 * atS);
      const { sentMs, eventsMs, promptTokens, generatedTokens } = await client.time(prompt, answer);
      const [sentS, firstTokenS, endedS] = [sentMs, eventsMs[0], eventsMs.at(-1)!].map((ms) => ms / 1_000);
      return { sentS, firstTokenS, endedS, promptTokens, outputTokens: generatedTokens };
    }),
  );
}
