/** Time per token at long contexts against onnxruntime-genai, and a request's memory against the size of its KV cache. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { median } from '../../core/kernel/quantile.ts';
import type { Diagnosis } from '../../live/devices/diagnosis.ts';
import type { BenchmarkResults } from '../main.ts';
import type { Settings } from './cluster.ts';

const CONTEXTS = [64, 1_000, 4_000];

function runScript<Result>(program: string, script: string, args: (string | number)[]): Result {
  const argv = [fileURLToPath(new URL(script, import.meta.url)), ...args.map(String)];
  return JSON.parse(execFileSync(program, argv, { encoding: 'utf8', stdio: ['ignore', 'pipe', 2] }));
}

export function measureContext({
  languageModel,
  provider,
  threads,
  rounds,
  python,
}: Settings): BenchmarkResults {
  if (python === undefined)
    return { context: "not measured: pass --python PATH with onnxruntime-genai, and its builder's export" };
  const options = ['--provider', provider, '--threads', threads, '--contexts', CONTEXTS.join(), '--json'];
  const results = Array.from({ length: rounds }, () => ({
    ...runScript<Diagnosis>(process.execPath, '../../cli/watershed.js', [
      'model',
      'diagnose',
      languageModel,
      ...options,
    ]),
    peerMs: runScript<number[]>(python, 'genai.py', [languageModel, threads, ...CONTEXTS]),
  }));
  const medianOf = (valueOf: (result: (typeof results)[number]) => number): number =>
    Number(median(results.map(valueOf)).toPrecision(3));
  return Object.fromEntries(
    CONTEXTS.map((tokens, i) => [
      `context of ${tokens}`,
      {
        timeRatio: medianOf(({ measurements, peerMs }) => measurements[i].tokenMs / peerMs[i]),
        tokenMs: medianOf(({ measurements }) => measurements[i].tokenMs),
        peerMs: medianOf(({ peerMs }) => peerMs[i]),
        memoryRatio: medianOf(
          ({ measurements, loadedBytes }) =>
            (measurements[i].memoryBytes - loadedBytes) / measurements[i].cacheBytes,
        ),
      },
    ]),
  );
}
