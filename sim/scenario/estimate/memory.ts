/** How a model is split across a server's GPUs (tensor parallelism), and whether it fits. */
import type { CacheLayers } from '../base/profile-schema.ts';
import { GPUS, type Gpu } from './gpus.ts';
import { EstimateError } from './model-config.ts';
import type { ModelShape } from './model-shape.ts';
import { WEIGHT_BYTES, type Precision } from './precision.ts';

export interface Server {
  readonly shape: ModelShape;
  readonly gpuName: string;
  readonly gpu: Gpu;
  readonly gpus: number;
  readonly precision: Precision;
  readonly kvBits: number;
}

/** vLLM's default `gpu_memory_utilization`. */
const USABLE_SHARE = 0.9;
/** Activations and the engine's buffers, on each GPU. */
const WORKSPACE_BYTES = 1.5e9;
/** A server with less room for context does not count as fitting. */
const MIN_KV_TOKENS = 2_048;
const GPU_COUNTS = Array.from({ length: 16 }, (_, i) => i + 1);

/** The bytes of `denseWeights` or `expertWeights` as stored, and the share of them that has the server's precision. */
export function storageOf(
  { shape, precision }: Server,
  part: 'denseWeights' | 'expertWeights',
): { bytes: number; quantisedShare: number } {
  return { bytes: WEIGHT_BYTES[precision] * shape[part], quantisedShare: 1 };
}

/** The cache rule of the server's profile, or undefined if every layer has full attention. */
export function cacheLayersOf(_server: Server): readonly CacheLayers[] | undefined {
  return undefined;
}

export function weightBytesOf({ shape, precision }: Server): number {
  const embeddingBytes = 2 * (shape.inputWeights + shape.outputWeights);
  return WEIGHT_BYTES[precision] * (shape.denseWeights + shape.expertWeights) + embeddingBytes;
}

/** The cache of one token on all GPUs. With more GPUs than KV heads, the heads are replicated. */
export function kvBytesOf({ shape, gpus, kvBits }: Server): number {
  return (shape.layers * Math.max(shape.kvHeads, gpus) * shape.kvWidth * kvBits) / 8;
}

export function kvCapacityOf(server: Server): number {
  return Math.floor((usableBytesOf(server) - weightBytesOf(server)) / kvBytesOf(server));
}

export function formatGigabytes(bytes: number): string {
  return `${Number((bytes / 1e9).toPrecision(3))} GB`;
}

/** Throws an EstimateError that lists what would work instead. */
export function checkServer(server: Server): void {
  const { shape, gpu, gpuName, gpus, precision } = server;
  if (!canSplit(server)) {
    const counts = GPU_COUNTS.filter((count) => canSplit({ ...server, gpus: count }));
    throw new EstimateError(
      `${shape.heads} attention heads and ${shape.kvHeads} KV heads cannot be split across ${gpus} GPUs; set --gpus to one of ${counts.join(', ')}, and use further GPUs as separate servers`,
    );
  }
  if (gpus > 1 && gpu.link === undefined)
    throw new EstimateError('several GPUs need "link" in the GPU file, e.g. "link: 32GB/s" for PCIe 4.0 x16');
  if (fits(server)) return;
  const options = listAlternatives(server);
  throw new EstimateError(
    [
      `the model does not fit on ${gpus} × ${gpuName}: it needs ${formatGigabytes(weightBytesOf(server))} for ${precision} weights and ${formatGigabytes(MIN_KV_TOKENS * kvBytesOf(server))} for ${MIN_KV_TOKENS} tokens of context, but ${formatGigabytes(usableBytesOf(server))} are usable.`,
      options.length === 0 ? 'Choose a smaller model.' : 'It would fit with:',
      ...options.map((one) => `  --gpu ${one.gpuName} --gpus ${one.gpus} --precision ${one.precision}`),
    ].join('\n'),
  );
}

function usableBytesOf({ gpu, gpus }: Server): number {
  return gpus * Math.max(0, USABLE_SHARE * gpu.memory - WORKSPACE_BYTES);
}

function canSplit({ shape: { heads, kvHeads }, gpus }: Server): boolean {
  return heads % gpus === 0 && (kvHeads % gpus === 0 || gpus % kvHeads === 0);
}

function fits(server: Server): boolean {
  return canSplit(server) && kvCapacityOf(server) >= MIN_KV_TOKENS;
}

/** Returns the fewest of these GPUs at each precision, and the fewest and smallest of the other GPUs. */
function listAlternatives(server: Server): Server[] {
  const counts = GPU_COUNTS.filter((gpus) => gpus >= server.gpus);
  const smaller = ([server.gpu.fp8Tflops === undefined ? 'int8' : 'fp8', 'int4'] as const).filter(
    (precision) => WEIGHT_BYTES[precision] < WEIGHT_BYTES[server.precision],
  );
  const larger = Object.entries(GPUS)
    .filter(([, gpu]) => gpu.memory > server.gpu.memory)
    .sort(([, left], [, right]) => left.memory - right.memory);
  const series: Server[][] = [
    ...[server.precision, ...smaller].map((precision) =>
      counts.map((gpus) => ({ ...server, precision, gpus })),
    ),
    counts.flatMap((gpus) => larger.map(([gpuName, gpu]) => ({ ...server, gpuName, gpu, gpus }))),
  ];
  return series.flatMap((servers) => servers.find(fits) ?? []);
}
