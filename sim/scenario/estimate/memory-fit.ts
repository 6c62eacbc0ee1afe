/** Whether a model fits on a server's GPUs (tensor parallelism), and how certain that is. */
import { cacheTokensOf, longestContextOf } from '../../devices/cache-rule.ts';
import { GPUS } from './gpus.ts';
import { cacheLayersOf, kvBytesOf } from './kv-cache.ts';
import { DEFAULT_MEMORY_SHARE, kvCapacityOf, usableBytesOf, weightBytesOf, type Server } from './memory.ts';
import { EstimateError } from './model-config.ts';
import { WEIGHT_BYTES } from './precision.ts';
import { counted, formatBytes, formatNumber } from '../../../formats/quantity-text.ts';

/** A server that cannot hold one request of this size does not count as fitting. */
const MIN_CONTEXT = 2_048;
const GPU_COUNTS = Array.from({ length: 16 }, (_, i) => i + 1);
/** A smaller error of the cache's size is not worth a warning. */
const NOTABLE_ERROR = 0.1;
const HIGH_MEMORY_SHARE = 0.95;

/** The error to allow for, in bytes. vLLM also measures a pass through an encoder, and its FP4 kernels pad weights. */
function memoryErrorOf(server: Server): number {
  const gibPerGpu = server.shape.encoderWeights > 0 ? 1.75 : 0.75;
  const shareOfWeights = server.precision === 'fp4' ? 0.04 : 0.01;
  return server.gpus * gibPerGpu * 2 ** 30 + shareOfWeights * weightBytesOf(server);
}

/** Throws an EstimateError that lists what would work instead. */
export function checkServer(server: Server): void {
  const { gpu, gpuName, gpus, precision } = server;
  if (!canSplit(server)) {
    const counts = GPU_COUNTS.filter((count) => canSplit({ ...server, gpus: count }));
    throw new EstimateError(
      `the model's attention heads or KV heads cannot be split across ${gpus} GPUs; set --gpus to one of ${counts.join(', ')}, and use further GPUs as separate servers`,
    );
  }
  if (gpus > 1 && gpu.link === undefined)
    throw new EstimateError('several GPUs need "link" in the GPU file, e.g. "link: 32GB/s" for PCIe 4.0 x16');
  if (fits(server)) return;
  const options = listAlternatives(server).map(formatFlags);
  const raised = { ...server, memoryShare: HIGH_MEMORY_SHARE };
  if (fits(raised)) options.unshift(formatFlags(raised));
  const contextBytes = cacheTokensOf(cacheLayersOf(server), MIN_CONTEXT) * kvBytesOf(server);
  throw new EstimateError(
    [
      `the model does not fit on ${gpus} × ${gpuName}: it needs ${formatBytes(weightBytesOf(server))} for ${precision} weights and ${formatBytes(contextBytes)} for ${MIN_CONTEXT} tokens of context, but ${formatBytes(usableBytesOf(server))} are usable.`,
      ...(fits(server, memoryErrorOf(server)) ? ["The shortfall is within the estimate's error."] : []),
      options.length === 0 ? 'Choose a smaller model.' : 'It would fit with:',
      ...options,
    ].join('\n'),
  );
}

/** Describes the weights and the cache. With windows or states, the room depends on the number of requests. */
export function describeMemory(server: Server): string[] {
  const weights = `${formatBytes(weightBytesOf(server))} of weights, and room for`;
  const capacity = kvCapacityOf(server);
  const layers = cacheLayersOf(server);
  if (layers === undefined) return [`${weights} ${formatNumber(capacity)} tokens of context`];
  const describeRequests = (tokens: number): string => {
    const count = Math.floor(capacity / cacheTokensOf(layers, tokens));
    return `${counted(count, 'request')} of ${formatNumber(tokens)} tokens`;
  };
  const longest = Math.min(longestContextOf(layers, capacity), server.shape.contextLimit ?? Infinity);
  if (longest <= MIN_CONTEXT || longest === Infinity)
    return [`${weights} ${describeRequests(Math.min(longest, MIN_CONTEXT))}`];
  return [`${weights} ${describeRequests(MIN_CONTEXT)},`, `or ${describeRequests(longest)}`];
}

/** Returns a warning if the cache is so small that the error of the estimate matters. */
export function describeTightFit(server: Server): string | undefined {
  const errorBytes = memoryErrorOf(server);
  const error = errorBytes / (kvCapacityOf(server) * kvBytesOf(server));
  if (!fits(server, -errorBytes))
    return "the model fits only within the estimate's error, so a real server may not start";
  if (error < NOTABLE_ERROR) return undefined;
  return `memory is tight, so the real KV cache may be ${Math.round(100 * error)}% smaller or larger`;
}

function formatFlags({ gpuName, gpus, precision, memoryShare = DEFAULT_MEMORY_SHARE }: Server): string {
  const share = memoryShare === DEFAULT_MEMORY_SHARE ? '' : ` --memory-share ${memoryShare}`;
  return `  --gpu ${gpuName} --gpus ${gpus} --precision ${precision}${share}`;
}

function canSplit({ shape, gpus }: Server): boolean {
  return shape.caches.every(
    (cache) =>
      cache.heads % gpus === 0 &&
      (cache.kind === 'state' || cache.kvHeads % gpus === 0 || gpus % cache.kvHeads === 0),
  );
}

function fits(server: Server, extraBytes = 0): boolean {
  return (
    canSplit(server) && kvCapacityOf(server, extraBytes) >= cacheTokensOf(cacheLayersOf(server), MIN_CONTEXT)
  );
}

/** Returns the fewest of these GPUs at each precision, and the fewest and smallest of the other GPUs. */
function listAlternatives(server: Server): Server[] {
  const counts = GPU_COUNTS.filter((gpus) => gpus >= server.gpus);
  const isLinked = ({ gpu, gpus }: Server): boolean => gpus === 1 || gpu.link !== undefined;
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
  return series.flatMap((servers) => servers.find((one) => isLinked(one) && fits(one)) ?? []);
}
