/** States how far an estimate has been validated. A test recomputes these figures from the published measurements. */
import type { Calibration } from './calibration.ts';
import { GPUS, isPcie, type Gpu } from './gpus.ts';
import type { Server } from './memory.ts';
import { countWeights } from './model-shape.ts';
import type { Precision } from './precision.ts';

export type ServerClass = 'dense' | 'fp4' | 'experts' | 'hybrid' | 'consumer';

/** The median and the 90th percentile of the absolute error of latency, in percent. */
type Errors = readonly [median: number, p90: number];

/** The errors on servers that the constants were not fitted to: alone, and after one or two measurements. */
export const HELD_OUT_ERRORS: Readonly<Record<ServerClass, { alone: Errors; one?: Errors; two?: Errors }>> = {
  dense: { alone: [9, 22], one: [6, 23], two: [5, 18] },
  fp4: { alone: [8, 17], one: [10, 16], two: [4, 19] },
  experts: { alone: [19, 49], one: [16, 36], two: [9, 41] },
  hybrid: { alone: [20, 36], one: [21, 43], two: [20, 93] },
  // These servers have too few benchmarks to test a calibration.
  consumer: { alone: [16, 38] },
};

/** What the benchmarks of a class include. */
interface Coverage {
  readonly about: string;
  readonly gpus: readonly Gpu[];
  readonly mostGpus: number;
  readonly precisions: readonly Precision[];
  readonly billions: readonly [least: number, most: number];
  /** Matches the entries of `ModelShape.untested` that these models have. */
  readonly features?: RegExp;
}

const COVERAGE: Readonly<Record<ServerClass, Coverage>> = {
  dense: {
    about: 'dense models (Llama 3.1 on H100 and H200)',
    gpus: [GPUS.h100, GPUS.h200],
    mostGpus: 8,
    precisions: ['bf16', 'fp16', 'fp8'],
    billions: [7, 75],
  },
  fp4: {
    about: 'dense models in FP4 (Llama 3.1 70B on B200)',
    gpus: [GPUS.b200],
    mostGpus: 8,
    precisions: ['fp4'],
    billions: [65, 75],
  },
  experts: {
    about: 'models with experts (DeepSeek-R1 and gpt-oss-120b on H100, H200 and B200)',
    gpus: [GPUS.h100, GPUS.h200, GPUS.b200],
    mostGpus: 8,
    precisions: ['fp8', 'fp4'],
    billions: [110, 700],
    features: /^(the (deepseek_v3|gpt_oss) architecture|experts|latent attention|sliding windows)$/,
  },
  hybrid: {
    about: 'hybrids with linear layers (Qwen3.5-397B on B200)',
    gpus: [GPUS.b200],
    mostGpus: 4,
    precisions: ['fp8', 'fp4'],
    billions: [350, 450],
    features: /^(the qwen3_5_moe\w* architecture|experts|linear or recurrent layers|multimodal .*)$/,
  },
  consumer: {
    about: 'consumer cards (four models on RTX 5090)',
    gpus: [GPUS.rtx5090],
    mostGpus: 2,
    precisions: ['bf16', 'fp16', 'int4', 'fp4'],
    billions: [7, 30],
    features: /^(the (gemma3\w*|gpt_oss) architecture|experts|sliding windows|multimodal .*)$/,
  },
};

const CONSUMER_CARDS: readonly Gpu[] = [GPUS.rtx3090, GPUS.rtx4090, GPUS.rtx5090];

/** Returns the class whose benchmarks are most like this server. */
export function classOf({ shape, gpu, precision }: Server): ServerClass {
  if (CONSUMER_CARDS.includes(gpu)) return 'consumer';
  if (shape.caches.some(({ kind }) => kind === 'state')) return 'hybrid';
  if (shape.expertLayers > 0) return 'experts';
  return precision === 'fp4' && gpu.fp4Tflops !== undefined ? 'fp4' : 'dense';
}

export function describeAccuracy(server: Server, calibration?: Calibration): string {
  const serverClass = classOf(server);
  const errors = HELD_OUT_ERRORS[serverClass];
  const isTwo = calibration?.basis === 'two';
  const calibrated = calibration && errors[isTwo ? 'two' : 'one'];
  const [median, p90] = calibrated ?? errors.alone;
  const subject = calibration && !calibrated ? 'uncalibrated estimates' : 'such estimates';
  const prompts = serverClass === 'consumer' ? '8,192 to 32,768' : '1,000 to 8,192';
  const untested = listUntested(server, COVERAGE[serverClass]);
  return [
    calibration && `it was calibrated with ${isTwo ? 'two measurements' : 'one measurement'}`,
    `on benchmarks of ${COVERAGE[serverClass].about}, with prompts of ${prompts} tokens, ${subject} of latency had a median error of ${median}%, and ${p90}% at the 90th percentile`,
    untested.length > 0 && `this one may be worse, because it is untested for ${untested.join(', ')}`,
  ]
    .filter(Boolean)
    .join('; ');
}

function listUntested({ shape, gpu, gpuName, gpus, precision }: Server, tested: Coverage): string[] {
  const untested = shape.untested.filter((feature) => !tested.features?.test(feature));
  if (!tested.gpus.includes(gpu)) untested.push(`the GPU ${gpuName}`);
  if (gpus > tested.mostGpus) untested.push(`more than ${tested.mostGpus} GPUs`);
  if (gpus > 1 && isPcie(gpu) && !tested.gpus.some(isPcie)) untested.push('GPUs connected by PCIe');
  if (!tested.precisions.includes(precision)) untested.push(`${precision} weights`);
  else if (precision === 'fp8' && gpu.fp8Tflops === undefined)
    untested.push('fp8 weights on a GPU without FP8 arithmetic');
  const [least, most] = tested.billions;
  const billions = Math.round(countWeights(shape) / 1e9);
  if (billions < least) untested.push(`models below ${least} billion parameters`);
  if (billions > most) untested.push(`models above ${most} billion parameters`);
  return untested;
}
