/** Text generation with a decoder-only transformer. Each job has its own KV cache, which is dropped when the job ends. */
import type { IsolatedTokenizer } from './isolated-tokenizer.ts';
import { findPositions, readConfig, type Config } from './model-folder.ts';
import { UnsupportedModel, exportCommand } from './model.ts';
import type { LoadedModel, ModelDescription, ModelJob, Progress } from './model.ts';
import type { Vocabulary } from './prompt-encoder.ts';
import { Sampler, resolveSampling } from './sampler.ts';
import { InvalidRequest, UPSTREAM_FIELDS, type ChatMessage, type Task } from './task.ts';
import { TextStream } from './text-stream.ts';
import { readFloats, type Tensors, type TransformerGraph } from './transformer-graph.ts';

/** Prefill chunk sizes, which bound the logits and let jobs interleave. Some GPUs are correct only with the smaller. */
export const PIECE_TOKENS = [64, 16] as const;
const ASSUMED_CONTEXT_TOKENS = 2_048;

/** One sequence of tokens and its KV cache. */
class Sequence {
  readonly #graph: TransformerGraph;
  readonly #outputs: string[];
  #cache: Tensors;
  #length = 0;

  constructor(graph: TransformerGraph) {
    this.#graph = graph;
    this.#outputs = ['logits', ...graph.cacheOutputs.values()];
    this.#cache = { ...graph.emptyCache };
  }

  /** Returns the logits of the token that follows `ids`. */
  async append(ids: Int32Array): Promise<Float32Array> {
    const outputs = await this.#graph.run(ids, this.#length, this.#cache, this.#outputs);
    for (const [input, output] of this.#graph.cacheOutputs) this.#cache[input] = outputs[output];
    this.#length += ids.length;
    const { logits } = outputs;
    return readFloats(logits, logits.size - logits.dims.at(-1)!);
  }
}

function splitPrompt(graph: TransformerGraph, prompt: Int32Array, pieceTokens: number): Int32Array[] {
  // The cached branch of a merged graph was traced for one token, and has no causal mask for more.
  if (graph.session.inputNames.includes('use_cache_branch')) return [prompt];
  return Array.from({ length: Math.ceil(prompt.length / pieceTokens) }, (_, i) =>
    prompt.subarray(i * pieceTokens, (i + 1) * pieceTokens),
  );
}

/** Feeds all but the last token as a prompt, and the last as a decoding step. Returns the logits after both. */
export async function tryLanguageModel(
  graph: TransformerGraph,
  ids: Int32Array,
  pieceTokens: number,
): Promise<Float32Array> {
  const hasCache = [...graph.cacheOutputs.values()].every((name) => graph.session.outputNames.includes(name));
  if (graph.cacheOutputs.size === 0 || !hasCache)
    throw new UnsupportedModel(
      'the graph has no KV cache (past_key_values inputs and present outputs); choose decoder_model_merged.onnx ' +
        `if there is one, or export the model with ${exportCommand('text-generation-with-past')}`,
      'MODEL_SIGNATURE',
    );
  const sequence = new Sequence(graph);
  let afterPrompt: Float32Array = new Float32Array();
  for (const piece of splitPrompt(graph, ids.subarray(0, -1), pieceTokens))
    afterPrompt = await sequence.append(piece);
  const afterStep = await sequence.append(ids.subarray(-1));
  const logits = new Float32Array(afterPrompt.length + afterStep.length);
  logits.set(afterPrompt);
  logits.set(afterStep, afterPrompt.length);
  if (logits.some(Number.isNaN)) throw new Error('the logits are not numbers');
  // Some models mask unused tokens with the lowest float, which would dominate a comparison.
  return logits.map((logit) => (logit < -1e4 ? 0 : logit));
}

export interface LanguageModelParts {
  readonly folder: string;
  readonly config: Config;
  readonly graph: TransformerGraph;
  readonly tokenizer: IsolatedTokenizer;
  readonly vocabulary: Vocabulary;
  readonly pieceTokens: number;
  readonly notes: readonly string[];
}

export class LanguageModel implements LoadedModel {
  readonly description: ModelDescription;
  readonly #parts: LanguageModelParts;
  readonly #defaults: Config;
  readonly #endIds: ReadonlySet<unknown>;

  constructor(parts: LanguageModelParts) {
    const { folder, config, vocabulary, pieceTokens } = parts;
    this.#parts = parts;
    this.#defaults = readConfig(folder, 'generation_config.json');
    this.#endIds = new Set(
      [this.#defaults['eos_token_id'] ?? config['eos_token_id'], vocabulary.eosId].flat(),
    );
    const positions = findPositions(config);
    const { hasChatTemplate } = vocabulary;
    const notes = [...parts.notes];
    if (positions === undefined)
      notes.push(
        `config.json has no max_position_embeddings, so ${ASSUMED_CONTEXT_TOKENS} tokens are assumed.`,
      );
    if (!hasChatTemplate)
      notes.push('The model has no chat template, so it serves completions but not chat.');
    if (pieceTokens !== PIECE_TOKENS[0])
      notes.push(
        `Prompts are fed ${pieceTokens} tokens at a time, because this GPU computes longer pieces wrongly.`,
      );
    const contextTokens = positions ?? ASSUMED_CONTEXT_TOKENS;
    this.description = { task: 'generation', contextTokens, hasChatTemplate, pooling: null, notes };
  }

  async *run({ task, maxTokens, budgetTokens = Infinity }: ModelJob): AsyncGenerator<Progress, void> {
    const { graph, tokenizer, vocabulary, pieceTokens } = this.#parts;
    const { contextTokens } = this.description;
    const input = this.#readInput(task);
    const sampling = 'sampling' in task ? task.sampling : { temperature: 0 };
    const settings = resolveSampling(sampling, this.#defaults);
    // The context must have room for one generated token.
    const prompt =
      typeof input === 'string'
        ? (await tokenizer.encodeTexts([input], contextTokens - 1))[0]
        : await tokenizer.encodeChat(input, contextTokens - 1);
    if (prompt.length === 0) throw new InvalidRequest('invalid_value', 'the prompt is empty');
    if (prompt.length >= budgetTokens)
      throw new InvalidRequest(
        'over_budget',
        `the prompt has ${prompt.length} tokens, which leaves no room for output in the budget of ${budgetTokens}`,
      );
    const limit = Math.min(maxTokens || Infinity, Math.min(contextTokens, budgetTokens) - prompt.length);

    const sequence = new Sequence(graph);
    let logits: Float32Array = new Float32Array();
    for (const piece of splitPrompt(graph, prompt, pieceTokens)) {
      logits = await sequence.append(piece);
      yield { promptTokens: piece.length, generatedTokens: 0 };
    }

    const sampler = new Sampler(settings, prompt);
    const stream = new TextStream(vocabulary, sampling.stop ?? [], typeof input !== 'string');
    for (let count = 1; ; count++) {
      const id = sampler.next(logits);
      const isEnd = this.#endIds.has(id);
      const text = isEnd ? '' : stream.push(id);
      if (isEnd || stream.isStopped || count >= limit) {
        const finishReason = isEnd || stream.isStopped ? 'stop' : 'length';
        yield { promptTokens: 0, generatedTokens: 1, text: text + stream.end(), finishReason };
        return;
      }
      yield { promptTokens: 0, generatedTokens: 1, text };
      logits = await sequence.append(Int32Array.of(id));
    }
  }

  async release(): Promise<void> {
    this.#parts.tokenizer.close();
    await this.#parts.graph.session.release();
  }

  /** Returns a text to continue, or a conversation to answer. */
  #readInput(task: Task): string | readonly ChatMessage[] {
    if (task.kind === 'embed')
      throw new InvalidRequest('invalid_value', 'this model generates text; choose an embedding model');
    if (task.kind === 'text')
      return this.description.hasChatTemplate ? [{ role: 'user', content: task.text }] : task.text;
    const field = UPSTREAM_FIELDS.find((name) => task.upstream[name] !== undefined);
    if (field !== undefined)
      throw new InvalidRequest('unsupported_parameter', `${field} needs a model on an upstream server`);
    if (task.kind === 'complete') return task.prompt;
    if (task.messages.length === 0) throw new InvalidRequest('invalid_value', 'messages must not be empty');
    if (task.messages.some(({ role, toolCalls = [] }) => role === 'tool' || toolCalls.length > 0))
      throw new InvalidRequest('unsupported_parameter', 'tool calls need a model on an upstream server');
    // Templates build control tokens from the role, so only the standard roles are allowed.
    if (task.messages.some(({ role }) => !['system', 'user', 'assistant'].includes(role)))
      throw new InvalidRequest('invalid_value', "a message's role must be system, user or assistant");
    return task.messages;
  }
}
