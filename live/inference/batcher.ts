/** Combines the work of concurrent jobs into shared runs of a graph. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { TOLERANCE, relativeError } from './session.ts';

const MAX_WAIT_MS = 5;

export interface BatchLimits {
  /** The most padding tokens for one input. More would cost about as much as a separate run. */
  readonly maxPadding?: number;
  /** The most tokens in a batch, including padding. */
  readonly maxTokens?: number;
  readonly maxRows?: number;
}

export interface BatchRules<Input, Output> extends BatchLimits {
  /** Returns one output for each input. A run that fails must leave its inputs unchanged. */
  readonly run: (inputs: Input[]) => Promise<Output[]>;
  /** Returns an input's length in tokens, or `Infinity` if the input must run alone. */
  readonly lengthOf: (input: Input) => number;
  /** Resolves when the inputs that are being prepared are ready. A round waits briefly for them. */
  readonly prepared?: () => Promise<unknown>;
}

interface Waiting<Input, Output> {
  readonly input: Input;
  readonly length: number;
  readonly resolve: (output: Output) => void;
  readonly reject: (error: unknown) => void;
}

/** Works in rounds. A round runs every input that is waiting, so jobs join and leave between any two rounds. */
export class Batcher<Input, Output> {
  readonly #rules: BatchRules<Input, Output>;
  readonly #waiting: Waiting<Input, Output>[] = [];
  #rounds = Promise.resolve();

  constructor(rules: BatchRules<Input, Output>) {
    this.#rules = rules;
  }

  submit(input: Input): Promise<Output> {
    if (this.#waiting.length === 0) this.#rounds = this.#rounds.then(() => this.#runRound());
    return new Promise((resolve, reject) => {
      this.#waiting.push({ input, length: this.#rules.lengthOf(input), resolve, reject });
    });
  }

  async #runRound(): Promise<void> {
    const { maxPadding = Infinity, maxTokens = Infinity, maxRows = Infinity, prepared } = this.#rules;
    // Let the jobs of the previous round submit their next inputs.
    await nextTurn();
    if (prepared !== undefined) await Promise.race([prepared(), sleep(MAX_WAIT_MS)]).then(nextTurn);
    // The sort is stable, so a batch keeps the order of its rows from one round to the next.
    const round = this.#waiting.splice(0).sort((a, b) => b.length - a.length || 0);
    while (round.length > 0) {
      const width = round[0].length;
      const rows = width === Infinity ? 1 : Math.min(maxRows, maxTokens / width);
      const end = round.findIndex(({ length }, i) => i > 0 && (i + 1 > rows || width - length > maxPadding));
      await this.#runBatch(round.splice(0, end < 0 ? round.length : end));
    }
  }

  async #runBatch(batch: readonly Waiting<Input, Output>[]): Promise<void> {
    try {
      const outputs = await this.#rules.run(batch.map(({ input }) => input));
      batch.forEach(({ resolve }, i) => resolve(outputs[i]));
    } catch (error) {
      if (batch.length === 1) return batch[0].reject(error);
      // Repeat each input alone, so that only the faulty one fails.
      for (const one of batch) await this.#runBatch([one]);
    }
  }
}

export const UNBATCHED_NOTE =
  'Requests are not batched, because this graph fails or changes its output in a batch.';

/** Returns ids that every vocabulary has. */
export function trialIds(length: number, offset = 0): Int32Array {
  return Int32Array.from({ length }, (_, i) => 5 + ((offset + i * 37) % 89));
}

/**
 * Returns true if a padded input gets the same output in a batch as alone, and the other input's tokens change no bit of
 * it. Dynamic quantisation fails the second check, because it uses one scale for the whole batch.
 */
export async function canBatch(
  run: (inputs: Int32Array[]) => Promise<Float32Array[]>,
  tolerance = TOLERANCE.full,
): Promise<boolean> {
  try {
    const [alone] = await run([trialIds(4)]);
    const [, batched] = await run([trialIds(12, 1), trialIds(4)]);
    const [, again] = await run([trialIds(12, 2), trialIds(4)]);
    return relativeError(batched, alone) <= tolerance && relativeError(again, batched) === 0;
  } catch {
    return false;
  }
}
