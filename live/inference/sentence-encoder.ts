/** Transformer embeddings. Texts of similar length run in one batch, also across jobs. */
import { Batcher, UNBATCHED_NOTE } from './batcher.ts';
import type { EmbeddingConfig } from './embedding-config.ts';
import type { IsolatedTokenizer } from './isolated-tokenizer.ts';
import type { Config } from '../models/json-config.ts';
import { UnsupportedModel, exportCommand } from './model.ts';
import type { LoadedModel, ModelDescription, ModelJob, Pooling, Progress } from './model.ts';
import { InvalidRequest, type Task } from './task.ts';
import { readFloats, type TransformerGraph } from './transformer-graph.ts';

const TOKEN_OUTPUTS = ['last_hidden_state', 'token_embeddings'];
export const POOLED_OUTPUT = 'sentence_embedding';
/** On a CPU, a run's fixed cost is that of about ten tokens, so batches help short texts most. */
const BATCH_LIMITS = { maxPadding: 4, maxTokens: 256 };

/** The lengths to which a model's vectors may be cut. Only Matryoshka training makes a vector's beginning useful. */
type ShorterWidths = readonly number[] | 'any';

/** Reads the keys of config.json that vLLM uses. */
export function readShorterWidths(config: Config): ShorterWidths {
  const listed = config['matryoshka_dimensions'];
  if (Array.isArray(listed)) return listed.filter(Number.isInteger) as number[];
  return config['is_matryoshka'] === true ? 'any' : [];
}

/** Returns the texts of a task for an embedding model whose vectors have `width` numbers. */
export function readEmbeddingInputs(
  task: Task,
  width: number,
  shorter: ShorterWidths = [],
): readonly string[] {
  if (task.kind === 'text') return [task.text];
  if (task.kind !== 'embed')
    throw new InvalidRequest('invalid_value', 'this model computes embeddings; choose a language model');
  const { dimensions = width } = task;
  const isShorter = Number.isInteger(dimensions) && dimensions > 0 && dimensions < width;
  if (dimensions !== width && !(isShorter && (shorter === 'any' || shorter.includes(dimensions)))) {
    const allowed =
      shorter === 'any' ? `at most ${width}` : [...shorter.filter((one) => one < width), width].join(' or ');
    throw new InvalidRequest(
      'unsupported_parameter',
      `dimensions must be ${allowed} for this model, or absent`,
    );
  }
  if (task.inputs.length === 0) throw new InvalidRequest('invalid_value', 'input must not be empty');
  return task.inputs;
}

export function checkBudget(tokens: number, budgetTokens = Infinity): void {
  if (tokens > budgetTokens)
    throw new InvalidRequest(
      'over_budget',
      `the input has ${tokens} tokens, but the budget is ${budgetTokens}`,
    );
}

export async function embed(
  graph: TransformerGraph,
  inputs: readonly Int32Array[],
  { pooling, normalises }: EmbeddingConfig,
): Promise<Float32Array[]> {
  const { outputNames } = graph.session;
  const name = pooling === 'graph' ? POOLED_OUTPUT : TOKEN_OUTPUTS.find((one) => outputNames.includes(one));
  if (name === undefined)
    throw new UnsupportedModel(
      `the graph has no last_hidden_state among its outputs (${outputNames.slice(0, 4).join(', ')}); ` +
        `export the model with ${exportCommand('feature-extraction')}`,
      'MODEL_SIGNATURE',
    );
  const rows = inputs.map((ids) => ({ ids, past: 0 }));
  const output = (await graph.run(rows, 'right', [], [name]))[name];
  const width = output.dims.at(-1)!;
  return inputs.map((ids, row) => {
    const start = (row * output.size) / inputs.length;
    const end = start + width * (pooling === 'graph' ? 1 : ids.length);
    const vector = pool(readFloats(output, start, end), width, pooling);
    const norm = normOf(vector);
    if (!Number.isFinite(norm)) throw new Error('the model produced values that are not finite numbers');
    return scale(vector, normalises ? 1 / norm : 1);
  });
}

function normOf(vector: ArrayLike<number>): number {
  let squares = 0;
  for (let i = 0; i < vector.length; i++) squares += vector[i] * vector[i];
  return Math.max(Math.sqrt(squares), 1e-12);
}

function scale(vector: ArrayLike<number>, factor: number): Float32Array {
  const result = new Float32Array(vector.length);
  for (let i = 0; i < vector.length; i++) result[i] = vector[i] * factor;
  return result;
}

/** Keeps the first numbers of a vector, and normalises them as OpenAI does. */
function shorten(vector: Float32Array, width = vector.length): Float32Array {
  const kept = vector.subarray(0, width);
  return width === vector.length ? vector : scale(kept, 1 / normOf(kept));
}

function pool(rows: Float32Array, width: number, pooling: Pooling): Float32Array | Float64Array {
  if (pooling === 'cls' || pooling === 'graph') return rows.subarray(0, width);
  if (pooling === 'lasttoken') return rows.subarray(-width);
  const pooled = new Float64Array(width).fill(pooling === 'max' ? -Infinity : 0);
  const share = width / rows.length;
  for (let start = 0; start < rows.length; start += width) {
    if (pooling === 'max') for (let i = 0; i < width; i++) pooled[i] = Math.max(pooled[i], rows[start + i]);
    else for (let i = 0; i < width; i++) pooled[i] += rows[start + i] * share;
  }
  return pooled;
}

export interface SentenceEncoderParts {
  readonly config: EmbeddingConfig;
  readonly graph: TransformerGraph;
  readonly tokenizer: IsolatedTokenizer;
  readonly width: number;
  readonly shorterWidths: ShorterWidths;
  readonly isBatched: boolean;
  readonly notes: readonly string[];
}

export class SentenceEncoder implements LoadedModel {
  readonly description: ModelDescription;
  readonly #parts: SentenceEncoderParts;
  readonly #batcher: Batcher<Int32Array, Float32Array>;

  constructor(parts: SentenceEncoderParts) {
    this.#parts = parts;
    this.#batcher = new Batcher({
      ...BATCH_LIMITS,
      run: (inputs) => embed(parts.graph, inputs, parts.config),
      // The tokenizer gets its next request only between runs, so without a wait jobs would arrive one by one.
      prepared: () => parts.tokenizer.drain(),
      lengthOf: (ids) => (parts.isBatched ? ids.length : Infinity),
    });
    const { contextTokens, pooling } = parts.config;
    const notes = [...parts.config.notes, ...parts.notes, ...(parts.isBatched ? [] : [UNBATCHED_NOTE])];
    this.description = { task: 'embedding', contextTokens, hasChatTemplate: false, pooling, notes };
  }

  async *run({ task, budgetTokens }: ModelJob): AsyncGenerator<Progress, void> {
    const { config, tokenizer, width, shorterWidths } = this.#parts;
    const { dimensions, truncate } = task.kind === 'embed' ? task : {};
    const texts = readEmbeddingInputs(task, width, shorterWidths).map(config.prepare);
    // All texts are checked before any is run, so that an invalid request costs nothing.
    const inputs = await tokenizer.encodeTexts(texts, config.contextTokens, truncate === true);
    if (inputs.some((ids) => ids.length === 0))
      throw new InvalidRequest('invalid_value', 'this model cannot embed an empty text');
    checkBudget(
      inputs.reduce((sum, ids) => sum + ids.length, 0),
      budgetTokens,
    );
    for (let next = 0; next < inputs.length;) {
      const turn: Promise<Float32Array>[] = [];
      let promptTokens = 0;
      for (; next < inputs.length && promptTokens < BATCH_LIMITS.maxTokens; next++) {
        turn.push(this.#batcher.submit(inputs[next]));
        promptTokens += inputs[next].length;
      }
      const vectors = (await Promise.all(turn)).map((vector) => shorten(vector, dimensions));
      yield {
        promptTokens,
        generatedTokens: 0,
        vectors,
        ...(next === inputs.length && { finishReason: 'stop' }),
      };
    }
  }

  async release(): Promise<void> {
    this.#parts.tokenizer.close();
    await this.#parts.graph.session.release();
  }
}
