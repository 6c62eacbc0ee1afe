/** How vLLM divides the memory of a server's GPUs between the weights, its own reserve and the KV cache. */
import { isPcie, type Gpu } from './gpus.ts';
import { kvBytesOf } from './kv-cache.ts';
import type { ModelShape } from './model-shape.ts';
import { WEIGHT_BYTES, type Precision } from './precision.ts';

export interface Server {
  readonly shape: ModelShape;
  readonly gpuName: string;
  readonly gpu: Gpu;
  readonly gpus: number;
  readonly precision: Precision;
  readonly kvBits: number;
  /** vLLM's `gpu_memory_utilization`. */
  readonly memoryShare?: number | undefined;
}

const GIB = 2 ** 30;

/** The default of vLLM 0.19. That version does not subtract its CUDA graphs from the share. */
export const DEFAULT_MEMORY_SHARE = 0.9;

/** The reserve on each GPU: the means of vLLM's logs for Llama models, which a test recomputes. */
export const RESERVE = {
  /** vLLM measures its peak while it samples a token for a full batch, with several copies of the logits. */
  bytesPerLogit: 15.7,
  /** Memory outside PyTorch, which includes the buffers for exchanges if the model is split over NVLink. */
  otherGib: 0.25,
  otherWithNvlinkGib: 2.12,
};
/** With few logits, the pass itself is the peak. This is from one run on an RTX 4090. */
const LEAST_PEAK_BYTES = 0.85 * GIB;

/** The bytes of `denseWeights` or `expertWeights` on all GPUs, and the share of them that has the server's precision. */
export function storageOf(
  { shape, gpus, precision }: Server,
  part: 'denseWeights' | 'expertWeights',
): { bytes: number; quantisedShare: number } {
  let bytes = 0;
  let quantised = 0;
  for (const { weights, leastBytes, isRouted = false, maxParts = gpus } of shape.matrices) {
    if (isRouted !== (part === 'expertWeights')) continue;
    bytes += weights * Math.max(leastBytes, WEIGHT_BYTES[precision]) * Math.max(1, gpus / maxParts);
    if (leastBytes <= WEIGHT_BYTES[precision]) quantised += weights;
  }
  return { bytes, quantisedShare: shape[part] === 0 ? 1 : quantised / shape[part] };
}

/** The weights as loaded, on all GPUs. */
export function weightBytesOf(server: Server): number {
  const { inputWeights, outputWeights, encoderWeights, positionValues } = server.shape;
  const unquantised = inputWeights + outputWeights + encoderWeights + server.gpus * positionValues;
  return storageOf(server, 'denseWeights').bytes + storageOf(server, 'expertWeights').bytes + 2 * unquantised;
}

/** The memory for the weights and the KV cache, on all GPUs. */
export function usableBytesOf({
  shape,
  gpu,
  gpuName,
  gpus,
  memoryShare = DEFAULT_MEMORY_SHARE,
}: Server): number {
  // vLLM chooses its default `max_num_seqs` by this rule.
  const batch = gpu.memory >= 70 * GIB && !/a100/i.test(gpuName) ? 1_024 : 256;
  const peakBytes = Math.max(LEAST_PEAK_BYTES, batch * shape.vocabulary * RESERVE.bytesPerLogit);
  const usesNvlink = gpus > 1 && !isPcie(gpu);
  const otherBytes = (usesNvlink ? RESERVE.otherWithNvlinkGib : RESERVE.otherGib) * GIB;
  return gpus * Math.max(0, memoryShare * gpu.memory - peakBytes - otherBytes);
}

/** @param extraBytes is added to the memory of the whole server */
export function kvCapacityOf(server: Server, extraBytes = 0): number {
  return Math.floor((usableBytesOf(server) + extraBytes - weightBytesOf(server)) / kvBytesOf(server));
}
