import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { decodeCsv } from '../../formats/csv/csv.ts';
import { DataError } from '../../formats/csv/data-error.ts';
import { readTimingTable, type TimingOptions, type TimingRow } from '../../sim/scenario/data/timing-table.ts';
import { EXACT_NAME, NAME } from '../../formats/fields.ts';
import {
  errorsOf,
  fitProfile,
  formatProfile,
  type ProfileFit,
} from '../../sim/scenario/models/fit-profile.ts';
import { median } from '../../core/kernel/quantile.ts';
import { checkOutput, readInput, writeOutput } from '../terminal/files.ts';
import { escapeControls, printError, printNote } from '../terminal/lines.ts';
import { estimateProfile, type EstimateOptions } from './profile-estimate.ts';
import { UsageError } from '../terminal/usage.ts';
import { measureServer, type Measurements, type ServerOptions } from './profile-server.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

export interface ProfileOptions extends Omit<TimingOptions, 'decimal'>, ServerOptions, EstimateOptions {
  readonly decimal?: 'point' | 'comma';
}

/** The kinds of source, and the options that apply to only one of them. */
const SOURCES = {
  table: { about: 'a table', options: ['hardware', 'tensorParallel', 'decimal'] },
  server: {
    about: 'a URL that starts with http:// or https://',
    options: ['apiKeyEnv', 'maxBatch', 'maxPrompt', 'rounds', 'minutes'],
  },
  estimate: {
    about: 'an estimate with --gpu',
    options: [
      'gpus',
      'precision',
      'kvBits',
      'memoryShare',
      'omitModel',
      'latency',
      'concurrency',
      'promptTokens',
      'outputTokens',
    ],
  },
} as const;

/** `watershed profile`: prints or writes an include file, and reports the fit's error on standard error. */
export async function createProfile(source: string, options: ProfileOptions): Promise<number> {
  try {
    const { out, force } = options;
    const isUrl = /^https?:\/\//i.test(source);
    if (/^[\w.-]+:\d+(\/|$)/.test(source)) throw new UsageError('a URL must start with http:// or https://');
    if (options.gpu === undefined && isModel(source))
      throw new UsageError('an estimate for a model needs --gpu, e.g. --gpu h100');
    checkOptions(options.gpu !== undefined ? 'estimate' : isUrl ? 'server' : 'table', options);
    if (options.name !== undefined && !isName(options.name))
      throw new UsageError(`--name must be ${EXACT_NAME}`);
    if (out !== undefined) checkOutput(out, force);
    if (options.gpu !== undefined) return await estimateProfile(source, options.gpu, options);
    const { rows, labels, model, about, gaps } = isUrl
      ? await measureServer(source, options)
      : readTable(source, options);
    const fit = fitProfile(rows);
    const name = options.name ?? nameOf(labels);
    const text = formatProfile(name, escapeControls(`${about}; up to ${describeRange(fit)}`), fit, {
      model: isUrl ? labels[0] : model,
    });
    try {
      if (out !== undefined) writeOutput(out, Buffer.from(text), force);
    } catch (error) {
      // The measurements took minutes, so they must not be lost.
      if (isUrl) console.log(text.trimEnd());
      throw error;
    }
    if (out === undefined) console.log(text.trimEnd());
    printError(describeFit(fit, counted(rows.length, isUrl ? 'measurement' : 'row'), gaps).join('\n'));
    if (out !== undefined)
      printError(`Wrote ${out}. Include it, and give a compute node "profile: ${name}".`);
    return 0;
  } catch (error) {
    throw error instanceof DataError ? new UsageError(`${source}: ${error.message}`) : error;
  }
}

function isModel(source: string): boolean {
  return (
    /^hf:|^https:\/\/(huggingface|hf)\.co\/|\.json$/i.test(source) || existsSync(join(source, 'config.json'))
  );
}

function checkOptions(kind: keyof typeof SOURCES, options: ProfileOptions): void {
  for (const other of Object.values(SOURCES).filter((one) => one !== SOURCES[kind])) {
    const unused = other.options.find((key) => options[key] !== undefined);
    const flag = unused?.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    if (flag !== undefined) throw new UsageError(`--${flag} applies only to ${other.about}; omit it`);
  }
}

function readTable(file: string, options: ProfileOptions): Measurements {
  const decimal = options.decimal && ({ point: '.', comma: ',' } as const)[options.decimal];
  const table = readTimingTable(decodeCsv(readInput(file), file, printNote), { ...options, decimal });
  return { ...table, about: [`Fitted from ${basename(file)}`, ...table.labels].join(', '), gaps: [] };
}

function isName(text: string): boolean {
  return NAME.test(text) && text.length <= 128;
}

function nameOf(labels: readonly string[]): string {
  const name = (
    labels
      .join(' ')
      .toLowerCase()
      .match(/[a-z0-9]+/g) ?? []
  ).join('-');
  return isName(name) ? name : 'measured';
}

function describeRange({ prefill, decode }: ProfileFit): string {
  return `${counted(decode.at(-1)![0], 'request')} or ${formatNumber(prefill.at(-1)![0])} prompt tokens at once`;
}

function describeFit(fit: ProfileFit, rows: string, gaps: readonly string[]): string[] {
  const { settings, outliers } = fit;
  const labelOf = ({ batch, promptTokens }: TimingRow): string => `batch ${batch}, prompt ${promptTokens}`;
  const percent = (share: number): string => `${(100 * share).toFixed(1)}%`;
  const errorOf = (phase: 'prefill' | 'decode'): string => {
    const errors = settings.map((one) => Math.abs(errorsOf(fit, one)[phase]));
    const worst = Math.max(...errors);
    const where = labelOf(settings[errors.indexOf(worst)]);
    return `  ${phase.padEnd(7)}  median ${percent(median(errors))}, worst ${percent(worst)} (${where})`;
  };
  const missing = [...gaps];
  if (fit.decodePer1000Tokens === undefined)
    missing.push('The effect of context on decoding: it needs two prompt sizes at one batch size above 1.');
  return [
    `Read ${rows} with ${counted(settings.length + outliers.length, 'setting')} of batch and prompt size.`,
    ...outliers.map((one) => `Left out ${labelOf(one)}: its times contradict the other settings.`),
    "Error against the fitted settings' median times:",
    errorOf('prefill'),
    errorOf('decode'),
    `Times are extrapolated beyond ${describeRange(fit)}.`,
    ...(missing.length === 0 ? [] : ['Not measured:', ...missing.map((gap) => `  ${gap}`)]),
  ];
}
