/** The part of `watershed profile` that measures a server by its URL. */
import { setMaxListeners } from 'node:events';
import { measureBatches, planSettings, type BatchSetting } from '../../live/upstream/batch-timings.ts';
import { isLoopback } from '../../live/upstream/config.ts';
import { Connection, DEFAULT_LIMITS } from '../../live/upstream/connection.ts';
import { TimingClient, TimingError } from '../../live/upstream/timing-client.ts';
import { sumOf } from '../../sim/base/arithmetic.ts';
import type { TimingTable } from '../../sim/scenario/data/timing-table.ts';
import { escapeControls, printError, printNote } from '../terminal/lines.ts';
import { clearProgressLine, formatBar, showProgressLine } from '../terminal/progress-line.ts';
import { UsageError } from '../terminal/usage.ts';
import { counted } from '../../formats/quantity-text.ts';

const NOTABLE_DRIFT = 0.1;

export interface ServerOptions {
  readonly model?: string | undefined;
  readonly apiKeyEnv?: string;
  readonly maxBatch?: number;
  readonly maxPrompt?: number;
  readonly rounds?: number;
  readonly minutes?: number;
}

export interface Measurements extends TimingTable {
  readonly about: string;
  /** Sentences about everything that was not measured. */
  readonly gaps: readonly string[];
}

/** Throws UsageError for a bad option, and TimingError if nothing could be measured. */
export async function measureServer(address: string, options: ServerOptions): Promise<Measurements> {
  const { maxBatch = 32, maxPrompt = 2_048, rounds = 3, minutes = 10 } = options;
  for (const [flag, value, least, most] of [
    ['--max-batch', maxBatch, 1, 1_024],
    ['--max-prompt', maxPrompt, 32, 262_144],
    ['--rounds', rounds, 1, 20],
    ['--minutes', minutes, 1, 1_440],
  ] as const)
    if (value < least || value > most) throw new UsageError(`${flag} must be from ${least} to ${most}`);
  const url = parseUrl(address);
  const connection = new Connection(url.href, readKey(url, options.apiKeyEnv), DEFAULT_LIMITS);
  const round = planSettings(maxBatch, maxPrompt);
  const settings = Array.from({ length: rounds }, () => round).flat();
  const tokensOf = (some: readonly BatchSetting[]): number =>
    sumOf(some, (one) => one.batch * one.promptTokens);
  const labelOf = ({ batch, promptTokens }: BatchSetting): string => `batch ${batch}, prompt ${promptTokens}`;
  const signal = AbortSignal.timeout(minutes * 60_000);
  const client = new TimingClient(connection, signal);
  // Each running request listens to the signal.
  setMaxListeners(0, signal);
  try {
    printError(
      `After a short warm-up, sending at most ${counted(
        sumOf(settings, ({ batch }) => batch),
        'request',
      )} with about ${counted(tokensOf(settings), 'prompt token')}, for at most ${counted(minutes, 'minute')}. A batch is repeated with longer answers if it streams too few events. Keep the server otherwise idle. Ctrl-C stops.`,
    );
    await client.prepare(options.model);
    const showProgress = (index: number): void => {
      const where = `round ${1 + Math.floor(index / round.length)} of ${rounds}, ${labelOf(settings[index])}`;
      if (!process.stderr.isTTY) printError(`  ${where}`);
      showProgressLine(`${formatBar(tokensOf(settings.slice(0, index)) / tokensOf(settings))} ${where}`);
    };
    const { rows, drift, failures, finished } = await measureBatches(client, settings, showProgress, signal);
    const gaps = failures.map((one) => `From ${labelOf(one)} upwards: ${one.reason}.`);
    if (finished < settings.length)
      gaps.push(
        `The last ${settings.length - finished} of ${settings.length} batches: the time limit was reached; raise --minutes.`,
      );
    if (rows.length === 0) throw new TimingError(`nothing could be measured. ${gaps[0]}`);
    clearProgressLine();
    if (drift === null) gaps.push("Drift in the server's speed: it needs at least two rounds.");
    else printDrift(drift.prefill, drift.decode);
    gaps.push('Memory: set kvCapacity, contextLimit and prefixCache from the settings of the server.');
    if (!isLoopback(url.hostname)) gaps.push("The network's delay: it is included in every prefill time.");
    const model = escapeControls(client.model);
    const engine = client.engine === '' ? '' : ` (${client.engine})`;
    const about = `${model}${engine}, measured through its API on ${new Date().toISOString().slice(0, 10)}`;
    return { rows, labels: [model.replace(/^.*[/\\]|\.gguf$/g, '')], about, gaps };
  } finally {
    clearProgressLine();
    connection.close();
  }
}

function printDrift(prefill: number, decode: number): void {
  const percent = (share: number): string => `${(100 * share).toFixed(1)}%`;
  printError(`Drift between rounds: prefill ${percent(prefill)}, decode ${percent(decode)}.`);
  if (Math.max(prefill, decode) > NOTABLE_DRIFT)
    printNote(
      "the server's speed varied, so the profile may be off by as much, and by more near capacity; stop other work on its machine, let it warm up, and measure again",
    );
}

function parseUrl(address: string): URL {
  const url = URL.parse(address);
  if (url === null) throw new UsageError('the URL is not valid; give one such as http://127.0.0.1:8080/v1');
  if (url.username + url.password + url.search + url.hash !== '')
    throw new UsageError(
      'the URL must not contain credentials, a query or a fragment; use --api-key-env for a key',
    );
  url.pathname = url.pathname.replace(/(\/models|(\/chat)?\/completions)?\/*$/, '') || '/v1';
  return url;
}

function readKey({ protocol, hostname }: URL, variable: string | undefined): string | undefined {
  if (variable === undefined) return undefined;
  if (protocol !== 'https:' && !isLoopback(hostname))
    throw new UsageError('an API key is sent only over https or to this machine; use an https URL');
  const key = process.env[variable]?.trim() ?? '';
  // The message does not quote the argument, which may be the key itself.
  if (!/^[\x21-\x7e]+$/.test(key))
    throw new UsageError('--api-key-env must name an environment variable that holds only the API key');
  return key;
}
