/** Loads a language model in this thread as a compute node would, verifies its output, and measures its speed and memory. */
import '../base/no-telemetry.ts';
import { spawnSync } from 'node:child_process';
import { cpus } from 'node:os';
import { basename } from 'node:path';
import { median } from '../../core/kernel/quantile.ts';
import { trialIds } from '../inference/batcher.ts';
import { tryLanguageModel } from '../inference/decoder-trials.ts';
import { DEFAULT_TOKENIZER_LIMITS } from '../inference/isolated-tokenizer.ts';
import { LanguageModel } from '../inference/language-model.ts';
import { loadFolder } from '../inference/load-folder.ts';
import { UnsupportedModel, type Provider } from '../inference/model.ts';
import { Sampler, resolveSampling } from '../inference/sampler.ts';
import { relativeError, type SessionSettings } from '../inference/session.ts';
import type { ModelLocation } from '../models/archive.ts';
import { probeProvider } from './provider-probe.ts';

const TIMED_TOKENS = 16;
/** Rounding alone changes SmolLM2's logits in int4 by 7% over these tokens. */
const MAX_DIFFERENCE = 0.25;
const QUESTION = 'What is the capital of France?';

interface Measurement {
  readonly contextTokens: number;
  readonly promptTokensPerSecond: number;
  /** The median time to generate a token. */
  readonly tokenMs: number;
  readonly cacheBytes: number;
  /** The most resident memory of the process after any run. */
  readonly memoryBytes: number;
}

export interface Diagnosis {
  readonly device: string;
  readonly notes: readonly string[];
  /** The relative difference between the logits of a prompt that is read in pieces and token by token. */
  readonly difference: number;
  readonly sample: { readonly question: string; readonly answer: string };
  /** The resident memory before the measurements. */
  readonly loadedBytes: number;
  readonly measurements: readonly Measurement[];
}

export interface DiagnosisSettings extends SessionSettings {
  readonly contexts?: readonly number[] | undefined;
  /** Called before each stage and each timed run. Throw to interrupt the diagnosis. */
  readonly onProgress: (stage: string) => void;
}

/** Throws UnsupportedModel if the provider is unavailable, or does not run the model correctly. */
export async function diagnose(
  { path, graph }: ModelLocation,
  settings: DiagnosisSettings,
): Promise<Diagnosis> {
  const refusal = await probeProvider(settings);
  if (refusal !== null) throw new UnsupportedModel(refusal);
  settings.onProgress('loading the model');
  const model = await loadFolder(path, graph, {
    ...settings,
    tokenizerLimits: DEFAULT_TOKENIZER_LIMITS,
    promptCacheBytes: 0,
  });
  try {
    if (!(model instanceof LanguageModel))
      throw new UnsupportedModel('this embedding model loads, but only language models can be measured');
    const { contextTokens, notes } = model.description;
    const longest = contextTokens - TIMED_TOKENS;
    const {
      contexts = [64, 1_000, 4_000].map((tokens) => Math.ceil(tokens * Math.min(1, longest / 4_000))),
    } = settings;
    if (contexts.some((tokens) => tokens < 1 || tokens > longest))
      throw new UnsupportedModel(`choose contexts from 1 to ${longest} tokens for this model`);
    settings.onProgress('checking the output');
    const difference = await compareShapes(model);
    const sample = { question: QUESTION, answer: '' };
    for await (const { text = '' } of model.run({ task: { kind: 'text', text: QUESTION }, maxTokens: 12 }))
      sample.answer += text;
    const loadedBytes = process.memoryUsage.rss();
    const measurements: Measurement[] = [];
    for (const tokens of contexts.toSorted((a, b) => a - b))
      measurements.push(
        await measure(model, tokens, () => settings.onProgress(`timing a context of ${tokens} tokens`)),
      );
    return {
      device: describeDevice(settings.provider),
      notes,
      difference,
      sample,
      loadedBytes,
      measurements,
    };
  } finally {
    await model.release();
  }
}

async function compareShapes({
  parts: { decoder, pieceTokens },
  description,
}: LanguageModel): Promise<number> {
  const ids = trialIds(Math.min(pieceTokens + 8, description.contextTokens));
  const inPieces = await tryLanguageModel(decoder, ids, pieceTokens);
  const difference = relativeError(inPieces, await tryLanguageModel(decoder, ids, 1));
  if (difference <= MAX_DIFFERENCE) return difference;
  throw new UnsupportedModel(
    `the output changes by ${(difference * 100).toFixed(1)}% if a prompt is read token by token; use another export or provider`,
  );
}

async function measure(
  { parts }: LanguageModel,
  contextTokens: number,
  onRun: () => void,
): Promise<Measurement> {
  const { decoder, pieceTokens } = parts;
  const sequence = decoder.start(contextTokens + TIMED_TOKENS);
  const sampler = new Sampler(resolveSampling({}, {}), []);
  let nextId = 0;
  let memoryBytes = 0;
  let promptMs = 0;
  const timeRun = async (ids: Int32Array): Promise<number> => {
    onRun();
    const startMs = performance.now();
    nextId = sampler.next((await decoder.append([{ sequence, ids }]))[0]);
    memoryBytes = Math.max(memoryBytes, process.memoryUsage.rss());
    return performance.now() - startMs;
  };
  try {
    for (const piece of decoder.graph.splitPrompt(trialIds(contextTokens), pieceTokens))
      promptMs += await timeRun(piece);
    const times: number[] = [];
    while (times.length < TIMED_TOKENS) times.push(await timeRun(Int32Array.of(nextId)));
    const cacheBytes = sequence.ids.length * decoder.graph.cacheBytesPerToken;
    const promptTokensPerSecond = (1_000 * contextTokens) / promptMs;
    return { contextTokens, promptTokensPerSecond, tokenMs: median(times), cacheBytes, memoryBytes };
  } finally {
    sequence.free();
  }
}

/** onnxruntime-node does not name its device, so this asks the system what the process uses. */
function describeDevice(provider: Provider): string {
  if (provider === 'cpu') return cpus().at(0)?.model ?? 'unknown';
  if (provider === 'cuda') {
    const query = ['--query-compute-apps=pid,gpu_name,gpu_bus_id,used_memory', '--format=csv,noheader'];
    const { stdout } = spawnSync('nvidia-smi', query, { encoding: 'utf8', timeout: 10_000 });
    const own = [...(stdout ?? '').matchAll(new RegExp(`^${process.pid}, (.*)$`, 'gm'))];
    return (
      own.map(([, gpu]) => `${gpu} in use`).join('; ') ||
      'unknown, because nvidia-smi does not list this process'
    );
  }
  const { sharedObjects } = process.report.getReport() as { sharedObjects: string[] };
  const drivers = sharedObjects
    .map((path) => basename(path))
    .filter((name) => /vulkan_|swiftshader|GLX_nvidia|amdvlk/.test(name))
    .map((name) => (/swiftshader|_lvp/.test(name) ? `${name} (software, not a GPU)` : name));
  return `the default adapter${drivers.length > 0 ? `; loaded Vulkan drivers: ${drivers.join(', ')}` : ''}`;
}
