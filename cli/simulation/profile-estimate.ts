/** The part of `watershed profile` that estimates a profile from a model's config.json and a GPU's data sheet. */
import { parse } from 'node:path';
import { MODEL } from '../../formats/fields.ts';
import { describeAccuracy } from '../../sim/scenario/estimate/accuracy.ts';
import { calibrate, type Calibration } from '../../sim/scenario/estimate/calibration.ts';
import { describeServer, formatEstimate } from '../../sim/scenario/estimate/include-file.ts';
import type { Server } from '../../sim/scenario/estimate/memory.ts';
import { checkServer, describeMemory, describeTightFit } from '../../sim/scenario/estimate/memory-fit.ts';
import { countWeights, readShape } from '../../sim/scenario/estimate/model-shape.ts';
import { readPrecision, type Precision } from '../../sim/scenario/estimate/precision.ts';
import { estimateTimings } from '../../sim/scenario/estimate/roofline.ts';
import { writeOutput } from '../terminal/files.ts';
import { printError } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { describeCalibration, readMeasurements, type MeasurementOptions } from './estimate-measurements.ts';
import { readGpu, readModel } from './estimate-inputs.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

export interface EstimateOptions extends MeasurementOptions {
  readonly gpu?: string;
  readonly gpus?: number;
  readonly precision?: Precision;
  readonly kvBits?: '8' | '16';
  readonly memoryShare?: string;
  readonly omitModel?: boolean;
  readonly model?: string | undefined;
  readonly name?: string;
  readonly out?: string;
  readonly force?: boolean;
}

export async function estimateProfile(
  source: string,
  gpuText: string,
  options: EstimateOptions,
): Promise<number> {
  const { gpus = 1, kvBits = '16', out, omitModel } = options;
  const measurements = readMeasurements(options);
  if (options.model !== undefined && !isModelName(options.model))
    throw new UsageError(
      "--model must be the model's name in the scenario, in lower case, e.g. qwen/qwen3-32b",
    );
  const memoryShare = readMemoryShare(options.memoryShare);
  const [gpuName, gpu] = readGpu(gpuText);
  const { config, label } = await readModel(source);
  const shape = readShape(config);
  const precision = options.precision ?? readPrecision(config, label);
  const server: Server = { shape, gpuName, gpu, gpus, precision, kvBits: Number(kvBits), memoryShare };
  checkServer(server);
  const calibration = measurements && calibrate(server, measurements);
  const model = options.model ?? modelNameOf(label);
  const name = options.name ?? profileNameOf(model, server);
  const text = formatEstimate(server, { name, model, calibration, omitModel });
  if (out === undefined) console.log(text.trimEnd());
  else writeOutput(out, Buffer.from(text), options.force);
  printError(describeEstimate(model, server, calibration).join('\n'));
  if (out !== undefined)
    printError(
      `Wrote ${out}. Include it, add "${name}: 1" to a cluster's nodes, and ask for the model ${model}.`,
    );
  return 0;
}

function readMemoryShare(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const share = text.endsWith('%') ? Number(text.slice(0, -1)) / 100 : Number(text);
  if (share > 0 && share <= 1) return share;
  throw new UsageError('--memory-share must be above 0 and at most 1, e.g. 0.95 or 95%');
}

function isModelName(text: string): boolean {
  return MODEL.test(text) && text.length <= 128;
}

function modelNameOf(label: string): string {
  const name = label.toLowerCase().replace(/[^a-z0-9._/-]+/g, '-');
  return isModelName(name) ? name : 'model';
}

function profileNameOf(model: string, { gpuName, gpus }: Server): string {
  return `${parse(model).base}-${parse(gpuName).name}-tp${gpus}`
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .slice(-100)
    .replace(/^(?![a-z])/, 'model-');
}

function describeEstimate(model: string, server: Server, calibration: Calibration | undefined): string[] {
  const tightFit = describeTightFit(server);
  const billions = Number((countWeights(server.shape) / 1e9).toPrecision(3));
  const [[, stepUs]] = estimateTimings(server, calibration).decode;
  return [
    `Model     ${model}, ${billions} billion parameters`,
    `Server    ${describeServer(server)}`,
    `Memory    ${describeMemory(server).join('\n          ')}`,
    `Speed     ${formatNumber(Number((1e6 / stepUs).toPrecision(2)))} tokens per second for a single request`,
    ...(calibration === undefined ? [] : describeCalibration(calibration)),
    `This is an estimate: ${describeAccuracy(server, calibration)}.`,
    ...(tightFit === undefined ? [] : [`Warning: ${tightFit}.`]),
  ];
}
