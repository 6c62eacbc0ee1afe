/** Transformer embeddings. Texts are not batched: that gains nothing on a CPU, and would perturb quantised vectors. */
import type { EmbeddingConfig } from './embedding-config.ts';
import type { IsolatedTokenizer } from './isolated-tokenizer.ts';
import { UnsupportedModel, exportCommand } from './model.ts';
import type { LoadedModel, ModelDescription, ModelJob, Pooling, Progress } from './model.ts';
import { InvalidRequest, type Task } from './task.ts';
import { readFloats, type TransformerGraph } from './transformer-graph.ts';

const TOKEN_OUTPUTS = ['last_hidden_state', 'token_embeddings'];
export const POOLED_OUTPUT = 'sentence_embedding';

/** Returns the texts of a task for an embedding model whose vectors have `width` numbers. */
export function readEmbeddingInputs(task: Task, width: number): readonly string[] {
  if (task.kind === 'text') return [task.text];
  if (task.kind !== 'embed')
    throw new InvalidRequest('invalid_value', 'this model computes embeddings; choose a language model');
  if (task.dimensions !== undefined && task.dimensions !== width)
    throw new InvalidRequest(
      'unsupported_parameter',
      `dimensions must be ${width} for this model, or absent`,
    );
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
  ids: Int32Array,
  { pooling, normalises }: EmbeddingConfig,
): Promise<Float32Array> {
  const { outputNames } = graph.session;
  const name = pooling === 'graph' ? POOLED_OUTPUT : TOKEN_OUTPUTS.find((one) => outputNames.includes(one));
  if (name === undefined)
    throw new UnsupportedModel(
      `the graph has no last_hidden_state among its outputs (${outputNames.slice(0, 4).join(', ')}); ` +
        `export the model with ${exportCommand('feature-extraction')}`,
      'MODEL_SIGNATURE',
    );
  const output = (await graph.run(ids, 0, graph.emptyCache, [name]))[name];
  const vector = pool(readFloats(output), output.dims.at(-1)!, pooling);
  let squares = 0;
  for (let i = 0; i < vector.length; i++) squares += vector[i] * vector[i];
  if (!Number.isFinite(squares)) throw new Error('the model produced values that are not finite numbers');
  const scale = normalises ? 1 / Math.max(Math.sqrt(squares), 1e-12) : 1;
  const result = new Float32Array(vector.length);
  for (let i = 0; i < vector.length; i++) result[i] = vector[i] * scale;
  return result;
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
  readonly notes: readonly string[];
}

export class SentenceEncoder implements LoadedModel {
  readonly description: ModelDescription;
  readonly #parts: SentenceEncoderParts;

  constructor(parts: SentenceEncoderParts) {
    this.#parts = parts;
    const { contextTokens, pooling } = parts.config;
    const notes = [...parts.config.notes, ...parts.notes];
    this.description = { task: 'embedding', contextTokens, hasChatTemplate: false, pooling, notes };
  }

  async *run({ task, budgetTokens }: ModelJob): AsyncGenerator<Progress, void> {
    const { config, graph, tokenizer, width } = this.#parts;
    const texts = readEmbeddingInputs(task, width).map(config.prepare);
    // All texts are checked before any is run, so that an invalid request costs nothing.
    const inputs = await tokenizer.encodeTexts(texts, config.contextTokens);
    if (inputs.some((ids) => ids.length === 0))
      throw new InvalidRequest('invalid_value', 'this model cannot embed an empty text');
    checkBudget(
      inputs.reduce((sum, ids) => sum + ids.length, 0),
      budgetTokens,
    );
    for (const [index, ids] of inputs.entries()) {
      const progress = {
        promptTokens: ids.length,
        generatedTokens: 0,
        vector: await embed(graph, ids, config),
      };
      yield index === inputs.length - 1 ? { ...progress, finishReason: 'stop' } : progress;
    }
  }

  async release(): Promise<void> {
    this.#parts.tokenizer.close();
    await this.#parts.graph.session.release();
  }
}
