/** Chooses how far to raise Ollama's context, whose default of 4,096 tokens is too small for coding agents. */
import { positive } from './abilities.ts';

/** A model as Ollama has loaded it. */
export interface Loaded {
  readonly contextTokens: number;
  readonly bytes: number;
  readonly gpuBytes: number;
}

export interface ContextTrial {
  /** The model with the server's own context. */
  readonly base: Loaded;
  readonly mostTokens: number;
  readonly bytesPerToken: number;
  /** The main memory that a larger context may take on a server without a GPU. */
  readonly spareBytes: number;
  /** Loads the model with this context. Returns undefined if the server cannot. */
  readonly load: (tokens: number) => Promise<Loaded | undefined>;
}

/** As for a model with 8 billion parameters. */
const ASSUMED_BYTES_PER_TOKEN = 128 << 10;
const BYTES_PER_VALUE = 2;

/**
 * Returns the largest of `mostTokens` and its halves that fits, or else the server's own context. Ollama reports no free
 * GPU memory, so only loading shows whether a context fits there.
 */
export async function raiseContext(trial: ContextTrial): Promise<number> {
  const { base, bytesPerToken, spareBytes } = trial;
  const hasGpu = base.gpuBytes > 0;
  // The GPU is full already, so any larger context would push more of the model off it.
  if (hasGpu && base.gpuBytes < base.bytes) return base.contextTokens;
  for (let tokens = trial.mostTokens; tokens > base.contextTokens; tokens = Math.floor(tokens / 2)) {
    if (!hasGpu && (tokens - base.contextTokens) * bytesPerToken > spareBytes) continue;
    const loaded = await trial.load(tokens);
    if (loaded === undefined) continue;
    if (hasGpu ? loaded.gpuBytes >= loaded.bytes : loaded.bytes - base.bytes <= spareBytes) return tokens;
  }
  return base.contextTokens;
}

/** Reads a field of the model's architecture from GGUF metadata. Some have a value for each layer. */
export function readArchitecture(info: Record<string, unknown>, key: string): number | undefined {
  const value = info[`${String(info['general.architecture'])}.${key}`];
  return positive(Array.isArray(value) ? Math.max(...(value as number[])) : value);
}

/** Estimates the KV cache of one token. It is too high for models with sliding windows or linear layers. */
export function estimateBytesPerToken(info: Record<string, unknown>): number {
  const read = (key: string): number => readArchitecture(info, key) ?? 0;
  const heads = read('attention.head_count');
  const keyLength = read('attention.key_length') || read('embedding_length') / heads;
  const valueLength = read('attention.value_length') || keyLength;
  const values = read('block_count') * (read('attention.head_count_kv') || heads) * (keyLength + valueLength);
  return values * BYTES_PER_VALUE || ASSUMED_BYTES_PER_TOKEN;
}
