/** Measures a server's prefill and decode times by batch size and prompt length, for `watershed profile`. */
import { median } from '../../core/kernel/quantile.ts';
import { TimingError, type TimedAnswer, type TimingClient } from './timing-client.ts';

export interface BatchSetting {
  readonly batch: number;
  readonly promptTokens: number;
}

interface BatchTiming extends BatchSetting {
  readonly prefillUs: number;
  readonly decodeUs: number;
}

interface BatchTimings {
  readonly rows: readonly BatchTiming[];
  /** The settings that failed. No setting that is at least as large in both respects was tried afterwards. */
  readonly failures: readonly (BatchSetting & { readonly reason: string })[];
}

const MIN_PROMPT_TOKENS = 32;
const ANSWER_TOKENS = 24;
/** Servers that split prefills let early requests decode meanwhile, by one token per chunk of at least this size. */
const CHUNK_TOKENS = 256;
/** A request must get this many events while the whole batch decodes. */
const MIN_EVENTS = 4;

/** Returns the settings of one round, cheapest first. Batches double, and prompts quadruple. */
export function planSettings(maxBatch: number, maxPromptTokens: number): BatchSetting[] {
  const batches = [maxBatch];
  const prompts = [maxPromptTokens];
  for (let batch = 1; batch < maxBatch; batch *= 2) batches.push(batch);
  for (let tokens = maxPromptTokens / 4; tokens >= MIN_PROMPT_TOKENS; tokens /= 4)
    prompts.push(Math.round(tokens));
  return batches
    .flatMap((batch) => prompts.map((promptTokens) => ({ batch, promptTokens })))
    .sort((left, right) => left.batch * left.promptTokens - right.batch * right.promptTokens);
}

/** Runs the settings in order, one batch at a time, until `signal` aborts. */
export async function measureBatches(
  client: TimingClient,
  settings: readonly BatchSetting[],
  onProgress: (index: number) => void,
  signal: AbortSignal,
): Promise<BatchTimings & { readonly finished: number }> {
  const measured = new Map<string, BatchTiming[]>();
  const failures: BatchTimings['failures'][number][] = [];
  for (const [index, setting] of settings.entries()) {
    if (
      failures.some(
        ({ batch, promptTokens }) => setting.batch >= batch && setting.promptTokens >= promptTokens,
      )
    )
      continue;
    onProgress(index);
    try {
      const key = `${setting.batch} ${setting.promptTokens}`;
      measured.set(key, [...(measured.get(key) ?? []), await timeBatch(client, setting)]);
    } catch (error) {
      if (!(error instanceof TimingError)) throw error;
      if (signal.aborted) return { rows: alignPrompts(measured), failures, finished: index };
      failures.push({ ...setting, reason: error.message });
    }
  }
  return { rows: alignPrompts(measured), failures, finished: settings.length };
}

/** Gives all rounds of a setting the same prompt size, so that the fit takes their median. The server's counts vary slightly. */
function alignPrompts(measured: ReadonlyMap<string, readonly BatchTiming[]>): BatchTiming[] {
  return [...measured.values()].flatMap((rounds) => {
    const promptTokens = Math.round(median(rounds.map((row) => row.promptTokens)));
    return rounds.map((row) => ({ ...row, promptTokens }));
  });
}

/** The prefill lasts until every request has its first token. Decoding is timed from then until the first answer ends. */
async function timeBatch(client: TimingClient, { batch, promptTokens }: BatchSetting): Promise<BatchTiming> {
  const maxTokens = ANSWER_TOKENS + Math.ceil(((batch - 1) * promptTokens) / CHUNK_TOKENS);
  const requests = Array.from({ length: batch }, () => client.time(promptTokens, maxTokens));
  // After a failure, the other requests must not overlap the next batch.
  await Promise.allSettled(requests);
  const answers = await Promise.all(requests);
  const fromMs = Math.max(...answers.map(({ eventsMs }) => eventsMs[0]!));
  const untilMs = Math.min(...answers.map(({ eventsMs }) => eventsMs.at(-1)!));
  const stepsMs = answers.map(({ eventsMs, generatedTokens }) => {
    const inside = eventsMs.filter((ms) => ms >= fromMs && ms <= untilMs);
    if (new Set(inside).size < MIN_EVENTS) throw new TimingError(explainShortOverlap(answers, maxTokens));
    const eventMs = (inside.at(-1)! - inside[0]!) / (inside.length - 1);
    return (eventMs * eventsMs.length) / Math.max(eventsMs.length, generatedTokens);
  });
  return {
    batch,
    promptTokens: Math.round(median(answers.map((one) => one.promptTokens))),
    prefillUs: Math.ceil(1_000 * (fromMs - answers[0]!.sentMs)),
    decodeUs: Math.ceil(1_000 * median(stepsMs)),
  };
}

function explainShortOverlap(answers: readonly TimedAnswer[], maxTokens: number): string {
  if (answers.some(({ generatedTokens }) => generatedTokens < maxTokens))
    return 'the server ended an answer too early to time its tokens';
  if (answers.some(({ eventsMs }) => new Set(eventsMs).size < MIN_EVENTS))
    return "the tokens arrived all at once; turn off any proxy's buffering";
  const middles = answers.map(({ eventsMs }) => median([...eventsMs]));
  const most = Math.max(
    ...middles.map(
      (ms) => answers.filter(({ eventsMs }) => eventsMs[0]! <= ms && ms <= eventsMs.at(-1)!).length,
    ),
  );
  return `the server ran only ${most} at once, so its slots or its KV memory are the limit`;
}
