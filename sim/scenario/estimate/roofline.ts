/**
 * Estimates a server's times from its data sheet. A pass takes as long as reading its weights or doing its arithmetic,
 * whichever is slower (a roofline model), plus the engine's overheads and the exchanges between GPUs.
 */
import type { Curve, Timings } from '../base/profile-schema.ts';
import { cacheLayersOf, kvBytesOf, pairFlopsOf } from './kv-cache.ts';
import { storageOf, type Server } from './memory.ts';

/** Fitted by `npm run bench -- estimate FOLDER --fit`. They are the same for every model, GPU and engine. */
const CONSTANTS = {
  /** The shares of the data sheet's rates that an engine reaches. */
  bandwidthShare: 0.83,
  computeShare: 0.68,
  /** The fixed time of one layer's kernels. */
  layerUs: 51,
  /** What a layer with experts adds to that, for routing and for sorting the tokens. */
  expertLayerUs: 19,
  /** Scheduling and sampling, per request and step. */
  requestUs: 45,
};
export type Constants = Readonly<typeof CONSTANTS>;

/** The assumed latency of one all-reduce, of which a layer has two. The benchmarks cannot tell it from `layerUs`. */
const EXCHANGE_US = 5;
/** A layer's two norms each read and write the 16-bit activations and the residual, on every GPU. */
const NORM_BYTES = 16;
const PROMPT_SIZES = [16, 32, 64, 128, 256, 512, 1_024, 2_048, 4_096, 8_192];
const BATCH_SIZES = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512];

/** The result of a calibration. `base` multiplies the time of a pass with one token, and `load` all further time. */
export interface Factors {
  readonly base: number;
  readonly load: number;
}

export function estimateTimings(
  server: Server,
  factors: Factors = { base: 1, load: 1 },
  constants: Constants = CONSTANTS,
): Timings {
  const { shape, gpu, gpus } = server;
  const { layers, denseWeights, expertWeights, activeShare } = shape;
  const bytesPerUs = (gpus * gpu.bandwidth * constants.bandwidthShare) / 1e6;
  const computeUs = (flops: number, quantisedShare: number): number =>
    (flops * (quantisedShare / quantisedTflopsOf(server) + (1 - quantisedShare) / gpu.tflops)) /
    (gpus * 1e6 * constants.computeShare);
  const dense = storageOf(server, 'denseWeights');
  const experts = storageOf(server, 'expertWeights');

  const passUs = (tokens: number): number => {
    const denseUs = Math.max(
      (dense.bytes + 2 * shape.outputWeights) / bytesPerUs,
      computeUs(2 * tokens * denseWeights, dense.quantisedShare),
    );
    // Experts get unequal numbers of tokens, so their reading and arithmetic are assumed not to overlap.
    const expertsUs =
      (experts.bytes * shareOfExpertsRead(activeShare, tokens)) / bytesPerUs +
      computeUs(2 * tokens * activeShare * expertWeights, experts.quantisedShare) +
      shape.expertLayers * constants.expertLayerUs;
    // A ring all-reduce sends the other GPUs' part of the 16-bit activations twice.
    const sentBytes = (4 * tokens * shape.width * (gpus - 1)) / gpus;
    const exchangeUs = gpus === 1 ? 0 : EXCHANGE_US + (1e6 * sentBytes) / gpu.link!;
    const normUs = (gpus * tokens * shape.width * NORM_BYTES) / bytesPerUs;
    return denseUs + expertsUs + layers * (constants.layerUs + normUs + 2 * exchangeUs);
  };
  const baseUs = passUs(1);
  const scale = (us: number): number => factors.base * baseUs + factors.load * (us - baseUs);
  const round = (us: number): number => Math.ceil(Number(us.toPrecision(3)));
  const curveOf = (sizes: number[], usOf: (size: number) => number): Curve =>
    sizes.map((size) => [size, round(scale(usOf(size)))]);
  const cacheLayers = cacheLayersOf(server);
  return {
    prefill: curveOf(PROMPT_SIZES, passUs),
    decode: curveOf(BATCH_SIZES, (batch) => passUs(batch) + batch * constants.requestUs),
    decodePer1000Tokens: Math.round((factors.load * 1_000 * kvBytesOf(server)) / bytesPerUs),
    // Attention has no weights, so it runs at the 16-bit rate.
    prefillPerMillionPairs: round(factors.load * computeUs(1e6 * pairFlopsOf(server), 0)),
    ...(cacheLayers !== undefined && { cacheLayers }),
  };
}

/** Weights in a format that the GPU cannot compute with are expanded to 16 bits. */
function quantisedTflopsOf({ gpu, precision }: Server): number {
  if (precision === 'fp8') return gpu.fp8Tflops ?? gpu.tflops;
  if (precision === 'fp4') return gpu.fp4Tflops ?? gpu.tflops;
  return gpu.tflops;
}

/** Assumes that each token chooses its experts independently and uniformly. */
function shareOfExpertsRead(activeShare: number, tokens: number): number {
  let unread = 1;
  for (let i = 0; i < tokens && unread > 1e-6; i++) unread *= 1 - activeShare;
  return 1 - unread;
}
