/**
 * Estimates a server's times from its data sheet. A pass takes as long as reading its weights or doing its arithmetic,
 * whichever is slower (a roofline model), plus the engine's overheads and the exchanges between GPUs.
 */
import type { Curve, Timings } from '../base/profile-schema.ts';
import { kvBytesOf } from './kv-cache.ts';
import type { Server } from './memory.ts';
import { WEIGHT_BYTES } from './precision.ts';

/** Fitted by `npm run bench -- estimate FOLDER --fit`. They are the same for every model, GPU and engine. */
const CONSTANTS = {
  /** The shares of the data sheet's rates that an engine reaches. */
  bandwidthShare: 0.82,
  computeShare: 0.62,
  /** The fixed time of one layer's kernels. */
  layerUs: 50,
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

/** @param scale multiplies all times */
export function estimateTimings(server: Server, scale = 1, constants: Constants = CONSTANTS): Timings {
  const { shape, gpu, gpus, precision } = server;
  const { layers, denseWeights, expertWeights, activeShare } = shape;
  const bytesPerUs = (gpus * gpu.bandwidth * constants.bandwidthShare) / 1e6;
  // Other quantised weights are expanded to 16 bits for the arithmetic.
  const tflops = precision === 'fp8' ? (gpu.fp8Tflops ?? gpu.tflops) : gpu.tflops;
  const flopsPerUs = gpus * tflops * 1e6 * constants.computeShare;

  const passUs = (tokens: number): number => {
    const readUs = (WEIGHT_BYTES[precision] * denseWeights + 2 * shape.outputWeights) / bytesPerUs;
    const computeUs = (2 * tokens * denseWeights) / flopsPerUs;
    // Experts get unequal numbers of tokens, so their reading and arithmetic are assumed not to overlap.
    const expertBytes = WEIGHT_BYTES[precision] * expertWeights * shareOfExpertsRead(activeShare, tokens);
    const expertsUs = expertBytes / bytesPerUs + (2 * tokens * activeShare * expertWeights) / flopsPerUs;
    // A ring all-reduce sends the other GPUs' part of the 16-bit activations twice.
    const sentBytes = (4 * tokens * shape.width * (gpus - 1)) / gpus;
    const exchangeUs = gpus === 1 ? 0 : EXCHANGE_US + (1e6 * sentBytes) / gpu.link!;
    const normUs = (gpus * tokens * shape.width * NORM_BYTES) / bytesPerUs;
    return Math.max(readUs, computeUs) + expertsUs + layers * (constants.layerUs + normUs + 2 * exchangeUs);
  };
  const round = (us: number): number => Math.ceil(Number((scale * us).toPrecision(3)));
  const curveOf = (sizes: number[], usOf: (size: number) => number): Curve =>
    sizes.map((size) => [size, round(usOf(size))]);
  return {
    prefill: curveOf(PROMPT_SIZES, passUs),
    decode: curveOf(BATCH_SIZES, (batch) => passUs(batch) + batch * constants.requestUs),
    decodePer1000Tokens: Math.round((scale * 1_000 * kvBytesOf(server)) / bytesPerUs),
  };
}

/** Assumes that each token chooses its experts independently and uniformly. */
function shareOfExpertsRead(activeShare: number, tokens: number): number {
  let unread = 1;
  for (let i = 0; i < tokens && unread > 1e-6; i++) unread *= 1 - activeShare;
  return 1 - unread;
}
