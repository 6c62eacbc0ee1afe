/** Replays two measured vLLM runs with the shipped profiles, which were fitted to other measurements. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { BenchmarkResults } from './main.ts';
import { plotReplays } from './servers/plot.ts';
import { describeReplay, replay, type Replay } from './servers/replay.ts';

export const VLLM_RUNS = [
  { label: 'RTX 4090', prefix: 'RTX4090', profile: 'llama3-8b-rtx4090', slots: 256 },
  { label: 'RTX PRO 6000', prefix: 'RTXPRO6000', profile: 'llama3-8b-rtxpro6000', slots: 128 },
];

type Row = Record<
  'input_toks' | 'output_toks' | 'arrival_time' | 'queued_ts' | 'first_token_ts' | 'last_token_ts',
  number
>;

export function replayVllm(
  folder: string,
  { label, prefix, profile, slots }: (typeof VLLM_RUNS)[number],
): Replay {
  const lines = readFileSync(join(folder, `${prefix}-vllm-requests.jsonl`), 'utf8')
    .trim()
    .split('\n');
  const rows = lines.map((line) => JSON.parse(line) as Row);
  // Arrivals are on the wall clock, and the other times on the engine's. The fastest hand-over gives the offset.
  const offsetS = Math.min(...rows.map((row) => row.queued_ts - row.arrival_time));
  const requests = rows.map((row) => ({
    sentS: row.arrival_time + offsetS,
    firstTokenS: row.first_token_ts,
    endedS: row.last_token_ts,
    promptTokens: row.input_toks,
    outputTokens: row.output_toks,
  }));
  const library = readFileSync(new URL('../scenarios/gpus-8b.yaml', import.meta.url), 'utf8');
  return replay(label, requests, library, profile, slots);
}

export function measure(args: string[]): BenchmarkResults {
  const { positionals, values } = parseArgs({
    args,
    allowPositionals: true,
    options: { plot: { type: 'string' } },
  });
  if (positionals.length !== 1)
    throw new Error('give the folder with RTX4090-vllm-requests.jsonl and RTXPRO6000-vllm-requests.jsonl');
  const runs = VLLM_RUNS.map((run) => replayVllm(positionals[0], run));
  if (values.plot !== undefined) writeFileSync(values.plot, plotReplays(runs));
  return Object.assign({ benchmark: 'vllm' }, ...runs.map(describeReplay));
}
