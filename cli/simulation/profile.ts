import { basename } from 'node:path';
import { decodeCsv } from '../../sim/scenario/data/csv.ts';
import { DataError } from '../../sim/scenario/data/data-error.ts';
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
import { counted, escapeControls, formatNumber, printError, printNote } from '../terminal/lines.ts';
import { USAGE, UsageError } from '../terminal/usage.ts';

export interface ProfileOptions extends Omit<TimingOptions, 'decimal'> {
  readonly decimal?: 'point' | 'comma';
  readonly name?: string;
  readonly out?: string;
  readonly force?: boolean;
}

/** `watershed profile`: prints or writes an include file, and reports the fit's error on standard error. */
export function fitProfileFile(file: string, options: ProfileOptions): number {
  try {
    const { name, out, force } = options;
    if (name !== undefined && !isName(name)) throw new UsageError(`--name must be ${EXACT_NAME}`);
    if (out !== undefined) checkOutput(out, force);
    const decimal = options.decimal && ({ point: '.', comma: ',' } as const)[options.decimal];
    const csv = decodeCsv(readInput(file), file, printNote);
    const { rows, labels } = readTimingTable(csv, { ...options, decimal });
    const fit = fitProfile(rows);
    const about = [`Fitted from ${basename(file)}`, ...labels].join(', ');
    const text = formatProfile(name ?? nameOf(labels), escapeControls(about), fit);
    if (out === undefined) console.log(text.trimEnd());
    else writeOutput(out, Buffer.from(text), force);
    printError(describeFit(fit, rows.length).join('\n'));
    if (out !== undefined)
      printError(`Wrote ${out}. Include it, and give a compute node "profile: ${name ?? nameOf(labels)}".`);
    return 0;
  } catch (error) {
    if (!(error instanceof DataError || error instanceof UsageError)) throw error;
    printError(error instanceof DataError ? `${file}: ${error.message}` : error.message);
    return USAGE;
  }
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

function describeFit(fit: ProfileFit, rows: number): string[] {
  const { settings, outliers } = fit;
  const labelOf = ({ batch, promptTokens }: TimingRow): string => `batch ${batch}, prompt ${promptTokens}`;
  const percent = (share: number): string => `${(100 * share).toFixed(1)}%`;
  const errorOf = (phase: 'prefill' | 'decode'): string => {
    const errors = settings.map((one) => Math.abs(errorsOf(fit, one)[phase]));
    const worst = Math.max(...errors);
    const where = labelOf(settings[errors.indexOf(worst)]);
    return `  ${phase.padEnd(7)}  median ${percent(median(errors))}, worst ${percent(worst)} (${where})`;
  };
  const [tokens, batch] = [fit.prefill.at(-1)![0], fit.decode.at(-1)![0]];
  return [
    `Read ${counted(rows, 'row')} with ${counted(settings.length + outliers.length, 'setting')} of batch and prompt size.`,
    ...outliers.map((one) => `Left out ${labelOf(one)}: its times contradict the other settings.`),
    "Error against the fitted settings' median times:",
    errorOf('prefill'),
    errorOf('decode'),
    `Times are extrapolated beyond ${counted(batch, 'request')} or ${formatNumber(tokens)} prompt tokens at once.`,
  ];
}
