/** Writes an estimate as an include file with a model, a node template and a profile. */
import { stringify } from 'yaml';
import { writeSize } from '../../../formats/write-quantities.ts';
import { decodeUs } from '../../devices/profile-times.ts';
import { MAX_POINT_US } from '../base/profile-schema.ts';
import { formatProfile } from '../models/fit-profile.ts';
import { describeAccuracy } from './accuracy.ts';
import type { Calibration } from './calibration.ts';
import { kvCapacityOf, weightBytesOf, type Server } from './memory.ts';
import { describeTightFit } from './memory-fit.ts';
import { EstimateError } from './model-config.ts';
import { estimateTimings } from './roofline.ts';

interface IncludeOptions {
  /** The name of the template and of the profile. */
  readonly name: string;
  readonly model: string;
  readonly calibration?: Calibration | undefined;
  readonly omitModel?: boolean | undefined;
}

const SLOTS = 256;

export function describeServer({ gpus, gpuName, precision, kvBits, memoryShare }: Server): string {
  const share = memoryShare === undefined ? '' : `, memory share ${memoryShare}`;
  return `${gpus} × ${gpuName}, ${precision} weights, ${kvBits}-bit KV cache${share}`;
}

export function formatEstimate(
  server: Server,
  { name, model, calibration, omitModel }: IncludeOptions,
): string {
  const { shape, gpu, gpus } = server;
  const timings = estimateTimings(server, calibration);
  const [promptTokens, promptUs] = timings.prefill.at(-1)!;
  if (promptUs > MAX_POINT_US)
    throw new EstimateError("one prompt would take over an hour; check the units of the GPU's figures");
  const sizeOf = (bytes: number): string => writeSize(Math.ceil(bytes / 1e8) * 1e8);
  const definition = {
    memory: sizeOf(weightBytesOf(server)),
    reads: Math.ceil((1e6 * promptTokens) / promptUs),
    writes: Math.ceil(1e6 / decodeUs(timings.decode, 1)),
  };
  const template = {
    types: ['compute'],
    gpuMemory: sizeOf(gpus * gpu.memory),
    models: [model],
    profile: name,
    trust: 'verified',
    slots: SLOTS,
  };
  return [
    omitModel ? '' : stringify({ models: { [model]: definition } }),
    stringify({ templates: { [name]: template } }),
    formatProfile(name, describeServer(server), timings, {
      model,
      estimate: [describeAccuracy(server, calibration), describeTightFit(server)].filter(Boolean).join('; '),
      gpus,
      kvCapacity: kvCapacityOf(server),
      contextLimit: shape.contextLimit,
    }),
  ].join('');
}
