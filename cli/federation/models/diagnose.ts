/** `model diagnose`: tests a language model on one of this machine's providers. */
import { RUNTIME_MISSING, isRuntimeMissing } from '../../../live/devices/accelerator.ts';
import type { Diagnosis } from '../../../live/devices/diagnosis.ts';
import { describeError, type Provider } from '../../../live/inference/model.ts';
import { ModelError } from '../../../live/models/file-names.ts';
import { COLUMNS, printError, printLine, wrap } from '../../terminal/lines.ts';
import { USAGE, UsageError, EXIT_INTERRUPTED } from '../../terminal/usage.ts';
import { openSource, withLoadableModel } from './source.ts';
import { HubError } from '../../../live/models/hub-client.ts';
import { formatNumber, formatBytes } from '../../../formats/quantity-text.ts';

export interface DiagnoseOptions {
  readonly file?: string;
  readonly provider: Provider;
  readonly device?: number;
  readonly threads: number;
  readonly contexts?: number[];
  readonly json?: boolean;
}

/** Returns the exit code. */
export async function diagnoseModel(source: string, options: DiagnoseOptions): Promise<number> {
  if (options.threads < 1 || options.threads > 1_024)
    throw new UsageError('--threads must be from 1 to 1024');
  // Ctrl-C must not leave the temporary copy of a hub model behind.
  const interruption = new AbortController();
  const { signal } = interruption;
  const interrupt = (): void => interruption.abort();
  process.once('SIGINT', interrupt);
  let shown = '';
  const onProgress = (stage: string): void => {
    signal.throwIfAborted();
    if (stage !== shown) printError(`${(shown = stage)} …`);
  };
  try {
    const { diagnose } = await import('../../../live/devices/diagnosis.ts');
    const model = await openSource(source, { file: options.file, signal });
    if (!model.outline.inputs.includes('input_ids'))
      throw new ModelError(`${source} is not a language model`);
    const settings = { ...options, cpuThreads: options.threads, onProgress };
    const diagnosis = await withLoadableModel(model, signal, (location) => diagnose(location, settings));
    if (options.json) console.log(JSON.stringify(diagnosis));
    else printDiagnosis(diagnosis, options.provider);
    return 0;
  } catch (error) {
    if (signal.aborted) return EXIT_INTERRUPTED;
    if (error instanceof HubError || error instanceof UsageError) throw error;
    printError(isRuntimeMissing(error) ? RUNTIME_MISSING : describeError(error));
    // A failed run keeps onnxruntime's message, such as a lack of memory, in its cause.
    if (error instanceof Error && error.cause !== undefined) printError(describeError(error.cause));
    return error instanceof ModelError ? USAGE : 1;
  } finally {
    process.off('SIGINT', interrupt);
  }
}

function printDiagnosis(diagnosis: Diagnosis, provider: Provider): void {
  const { device, difference, sample, loadedBytes, measurements, notes } = diagnosis;
  printLine(`Device   ${wrap(`${provider}: ${device}`, COLUMNS - 9).join('\n'.padEnd(10))}`);
  printLine(`Output   passed; reading token by token changes it by ${(difference * 100).toFixed(2)}%`);
  printLine(`Sample   ${sample.question} ${JSON.stringify(sample.answer)}`);
  printLine(`Loaded   ${formatBytes(loadedBytes)} of main memory\n`);
  const titles = ['Context', 'Prompt tokens/s', 'ms per new token', '  KV cache', 'Main memory'];
  const rows = measurements.map((one) => [
    ...[one.contextTokens, Math.round(one.promptTokensPerSecond)].map(formatNumber),
    one.tokenMs.toFixed(1),
    ...[one.cacheBytes, one.memoryBytes].map(formatBytes),
  ]);
  for (const row of [titles, ...rows])
    printLine(row.map((cell, i) => cell.padStart(titles[i].length)).join('  '));
  for (const note of notes) printLine(`note: ${note}`);
}
