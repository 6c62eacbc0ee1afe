/** Reads the model and the GPU that `watershed profile --gpu` names. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { formatProblems } from '../../formats/problem-report.ts';
import { FileProblems } from '../../formats/problems.ts';
import { parseSource, SourcePath } from '../../formats/source.ts';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { CachedRepository } from '../../live/models/hub-cache.ts';
import { HubError } from '../../live/models/hub-client.ts';
import {
  isHubSource,
  isRepositoryId,
  parseHubSource,
  readHubSettings,
} from '../../live/models/hub-settings.ts';
import { findGpu, GPUS, gpuSchema, type Gpu } from '../../sim/scenario/estimate/gpus.ts';
import { asValues, EstimateError, ModelConfig } from '../../sim/scenario/estimate/model-config.ts';
import { readInput } from '../terminal/files.ts';
import { printNote } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';

const CONFIG = 'config.json';
/** Older checkpoints from NVIDIA's ModelOpt describe their quantisation only in this file. */
const QUANTISATION = 'hf_quant_config.json';
const MAX_BYTES = 16 << 20;

/** Returns the configuration, and the name of its repository, file or folder. */
export async function readModel(source: string): Promise<{ config: ModelConfig; label: string }> {
  if (isHubSource(source)) return downloadModel(source);
  const repository = source.replace(/^https:\/\/(huggingface|hf)\.co\/([^/]+\/[^/?#]+).*$/, '$2');
  // A mistyped path must not be sent to the hub.
  if (!existsSync(source) && isRepositoryId(repository) && !/\.json$/i.test(repository))
    throw new UsageError(`there is no file ${source}. For a model on the hub, write hf:${repository}`);
  if (/^https?:|\.(csv|gguf|onnx|safetensors)$/i.test(source))
    throw new UsageError(`--gpu needs a model's ${CONFIG}, its folder or hf:OWNER/NAME`);
  const file = existsSync(source) && statSync(source).isDirectory() ? join(source, CONFIG) : source;
  const label = basename(file) === CONFIG ? basename(dirname(resolve(file))) : basename(file);
  return { config: readConfig(file), label: label.replace(/([._-]config)?\.json$/i, '') };
}

async function downloadModel(text: string): ReturnType<typeof readModel> {
  const source = parseHubSource(text);
  const cached = await CachedRepository.open(readHubSettings(), source, { onNote: printNote });
  if (cached.offlineReason !== null) printNote(`${cached.offlineReason}; using the cached copy`);
  const file = cached.listing.files.find(({ name, size }) => name === CONFIG && size <= MAX_BYTES);
  if (file === undefined)
    throw new HubError(
      `${source.repository} has no ${CONFIG} of up to 16 MiB; name the original model's repository`,
    );
  await cached.fetch(file, () => {});
  const quantisation = cached.listing.files.find(
    ({ name, size }) => name === QUANTISATION && size <= MAX_BYTES,
  );
  if (quantisation !== undefined) await cached.fetch(quantisation, () => {});
  // The revision is not remembered, because that would hide an earlier commit whose weights are in the cache.
  return { config: readConfig(join(cached.snapshot, CONFIG)), label: source.repository };
}

export function readGpu(written: string): [name: string, gpu: Gpu] {
  const shipped = findGpu(written);
  if (shipped !== undefined) return shipped;
  if (!existsSync(written))
    throw new UsageError(
      `there is no GPU or file "${written}"; use one of ${Object.keys(GPUS).join(', ')}, or a YAML file such as { memory: 24GiB, bandwidth: 600GB/s, tflops: 125 }`,
    );
  // Figures copied from a web page often have no-break spaces.
  const text = readSmallText(written).replaceAll('\u00a0', ' ');
  if (text.trim() === '')
    throw new UsageError(`${written} is empty; give the GPU's memory, bandwidth and tflops`);
  const { source, problems: syntax } = parseSource(written, text);
  if (source === undefined || syntax.length > 0) throw new EstimateError(formatProblems(syntax));
  const parsed = gpuSchema.safeParse(source.data);
  if (!parsed.success) {
    const problems = new FileProblems();
    problems.addIssues(new SourcePath(source, []), source.data, parsed.error.issues);
    throw new EstimateError(formatProblems(problems.list));
  }
  if (/b(it)?\/s$/.test(String(source.data['bandwidth'])))
    throw new UsageError(`${written}: bandwidth is in bits, but data sheets give bytes; write e.g. 600GB/s`);
  return [written, parsed.data];
}

function readConfig(file: string): ModelConfig {
  const json = asValues(readJson(file));
  const beside = join(dirname(file), QUANTISATION);
  if (basename(file) !== CONFIG || !existsSync(beside)) return new ModelConfig(json);
  return new ModelConfig({ quantization: asValues(readJson(beside))['quantization'], ...json });
}

function readJson(file: string): unknown {
  // Python writes these two words, which JSON does not allow.
  const text = readSmallText(file).replace(/-?\b(Infinity|NaN)\b/g, 'null');
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new UsageError(`${file} is not valid JSON: ${(error as Error).message}`);
  }
}

function readSmallText(file: string): string {
  if (existsSync(file) && statSync(file).size > MAX_BYTES)
    throw new UsageError(`${file} is larger than 16 MiB; give a configuration file instead`);
  const decoded = decodeText(readInput(file));
  if ('error' in decoded) throw new UsageError(`${file}: ${decoded.error}: ${SAVE_AS_UTF8}`);
  return decoded.text;
}
