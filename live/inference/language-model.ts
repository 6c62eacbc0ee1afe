/** Text generation with a decoder-only transformer. Concurrent jobs decode in batches, and reuse cached prompts. */
import { Batcher, UNBATCHED_NOTE } from './batcher.ts';
import { CacheBudget } from './cache-budget.ts';
import type { Decoder, SavedCache, Sequence, Step } from './decoder.ts';
import type { IsolatedTokenizer } from './isolated-tokenizer.ts';
import { describeChoice } from './logprobs.ts';
import type { Config } from '../models/json-config.ts';
import { findPositions, readBuilderConfig, readConfig } from './model-folder.ts';
import { UnsupportedModel } from './model.ts';
import type { ComputeOptions, LoadedModel, ModelDescription, ModelJob, Progress } from './model.ts';
import { PromptCache } from './prompt-cache.ts';
import type { Vocabulary } from './prompt-encoder.ts';
import { Sampler, resolveSampling } from './sampler.ts';
import { InvalidRequest, UPSTREAM_FIELDS, type ChatMessage, type Task, type TokenLogprob } from './task.ts';
import { TextStream } from './text-stream.ts';
import type { Padding } from './transformer-graph.ts';

/** Prefill chunk sizes, which bound the logits and let jobs interleave. Some GPUs are correct only with the smaller. */
export const PIECE_TOKENS = [64, 16] as const;
const ASSUMED_CONTEXT_TOKENS = 2_048;
/** Enough for `<think>` and line breaks, even at one token per character. */
const REASONING_TAG_TOKENS = 10;

export interface LanguageModelParts extends ComputeOptions {
  readonly folder: string;
  readonly config: Config;
  readonly decoder: Decoder;
  /** Null if the graph cannot run batches. */
  readonly padding: Padding | null;
  readonly promptCacheBytes: number;
  readonly tokenizer: IsolatedTokenizer;
  readonly vocabulary: Vocabulary;
  readonly pieceTokens: number;
  readonly notes: readonly string[];
}

export class LanguageModel implements LoadedModel {
  readonly description: ModelDescription;
  readonly parts: LanguageModelParts;
  readonly #defaults: Config;
  readonly #endIds: ReadonlySet<unknown>;
  readonly #batcher: Batcher<Step, Float32Array>;
  readonly #prompts: PromptCache<SavedCache>;
  readonly #budget: CacheBudget;
  /** One slot's share of the memory for KV caches. */
  readonly #slotTokens: number;

  constructor(parts: LanguageModelParts) {
    const { folder, config, vocabulary, pieceTokens, decoder, padding } = parts;
    this.parts = parts;
    this.#prompts = new PromptCache(parts.promptCacheBytes);
    this.#batcher = new Batcher({
      ...decoder.batchLimits,
      run: (steps) => decoder.append(steps, padding ?? 'left'),
      lengthOf: ({ sequence, ids }) =>
        padding !== null && ids.length === 1 && sequence.ids.length > 0 ? sequence.ids.length : Infinity,
    });
    const built = readBuilderConfig(folder).generation;
    this.#defaults = { ...built, ...readConfig(folder, 'generation_config.json') };
    this.#endIds = new Set(
      [
        this.#defaults['eos_token_id'] ?? config['eos_token_id'],
        built['eos_token_id'],
        vocabulary.eosId,
      ].flat(),
    );
    const positions = findPositions(config);
    const { hasChatTemplate } = vocabulary;
    const notes = [...parts.notes];
    if (positions === undefined)
      notes.push(
        `config.json has no max_position_embeddings, so ${ASSUMED_CONTEXT_TOKENS} tokens are assumed.`,
      );
    if (padding === null) notes.push(UNBATCHED_NOTE);
    if (decoder.graph.isMerged) notes.push('Prompts are not cached, because the graph has use_cache_branch.');
    if (!hasChatTemplate)
      notes.push('The model has no chat template, so it serves completions but not chat.');
    if (pieceTokens !== PIECE_TOKENS[0])
      notes.push(
        `Prompts are fed ${pieceTokens} tokens at a time, because this GPU computes longer pieces wrongly.`,
      );
    const { contextLimit = Infinity, kvCacheBytes = Infinity, kvCacheSlots = 1 } = parts;
    const tokenBytes = decoder.graph.cacheBytesPerToken * decoder.cacheCopies;
    const cacheTokens = Math.floor(kvCacheBytes / tokenBytes);
    if (cacheTokens < 2)
      throw new UnsupportedModel(
        `its KV cache needs ${tokenBytes} bytes for each token; raise compute.kvCache`,
      );
    this.#budget = new CacheBudget(cacheTokens);
    const contextTokens = Math.min(positions ?? ASSUMED_CONTEXT_TOKENS, contextLimit, cacheTokens);
    if (contextTokens === cacheTokens)
      notes.push(`compute.kvCache limits the context to ${cacheTokens} tokens.`);
    this.#slotTokens = Math.max(2, Math.floor(cacheTokens / kvCacheSlots));
    this.description = { task: 'generation', contextTokens, hasChatTemplate, pooling: null, notes };
  }

  async *run(job: ModelJob): AsyncGenerator<Progress, void> {
    const { task, maxTokens, budgetTokens = Infinity, cachePartition } = job;
    const { decoder, tokenizer, vocabulary, pieceTokens } = this.parts;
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
    // Reserving the whole context would make other jobs wait. After a long prompt, an answer still gets half a share.
    const defaultLimit = Math.max(this.#slotTokens - prompt.length, Math.floor(this.#slotTokens / 2));
    const limit = Math.min(maxTokens || defaultLimit, Math.min(contextTokens, budgetTokens) - prompt.length);

    const sampler = new Sampler(settings, prompt);
    const stream = new TextStream(vocabulary, sampling.stop ?? [], typeof input !== 'string');
    const reservation = { tokens: prompt.length + limit };
    let sequence: Sequence | undefined;
    try {
      yield* this.#budget.reserve(reservation);
      sequence = this.#startSequence(prompt, reservation.tokens, cachePartition);
      const cachedTokens = sequence.ids.length;
      if (cachedTokens > 0) yield { promptTokens: cachedTokens, generatedTokens: 0, cachedTokens };
      let logits: Float32Array = new Float32Array();
      for (const ids of decoder.graph.splitPrompt(prompt.subarray(cachedTokens), pieceTokens)) {
        logits = await this.#batcher.submit({ sequence, ids });
        yield { promptTokens: ids.length, generatedTokens: 0 };
      }
      // Probabilities are held back with their text, so that those of a stop sequence are dropped.
      const held: TokenLogprob[] = [];
      for (let count = 1; ; count++) {
        const id = sampler.next(sampling.logprobs === undefined ? logits : logits.slice());
        const isEnd = this.#endIds.has(id);
        if (!isEnd && sampling.logprobs !== undefined)
          held.push(describeChoice(logits, id, sampling.logprobs, vocabulary));
        let text = isEnd ? '' : stream.push(id);
        const finishReason = isEnd || stream.isStopped ? 'stop' : count >= limit ? 'length' : null;
        if (finishReason !== null) text += stream.end();
        const logprobs = text === '' ? [] : held.splice(0);
        if (count === 1 && typeof input !== 'string') text = findOpenReasoning(prompt, vocabulary) + text;
        yield {
          promptTokens: 0,
          generatedTokens: 1,
          text,
          ...(sampling.logprobs !== undefined && { logprobs }),
          ...(finishReason !== null && { finishReason }),
        };
        if (finishReason !== null) return;
        logits = await this.#batcher.submit({ sequence, ids: Int32Array.of(id) });
      }
    } finally {
      if (sequence !== undefined && cachePartition !== undefined)
        await this.#keep(sequence, prompt.length, cachePartition);
      sequence?.free();
      this.#budget.release(reservation);
    }
  }

  async release(): Promise<void> {
    this.#prompts.clear();
    this.parts.tokenizer.close();
    await this.parts.decoder.release();
  }

  #startSequence(prompt: Int32Array, maxTokens: number, partition: string | undefined): Sequence {
    const { decoder, padding, pieceTokens } = this.parts;
    // The last token always runs, because the cache has no logits.
    const prefix = partition === undefined ? null : this.#prompts.find(partition, prompt.subarray(0, -1));
    if (prefix === null) return decoder.start(maxTokens);
    // A graph that fails the batch trial may quantise each run as a whole. Its output stays the same only if the prompt
    // is split as it would be without the cache, so only whole pieces of the earlier prompt are reused.
    const pieces = Math.floor(Math.min(prefix.length, prefix.promptTokens) / pieceTokens);
    const length = padding === null ? pieces * pieceTokens : prefix.length;
    return decoder.start(maxTokens, [...prompt.subarray(0, length)], prefix.cache);
  }

  /** Also keeps a cancelled job's cache, so that its retry need not start again. */
  async #keep(sequence: Sequence, promptTokens: number, partition: string): Promise<void> {
    const { ids } = sequence;
    const { decoder, promptCacheBytes } = this.parts;
    const bytes = ids.length * decoder.graph.cacheBytesPerToken;
    if (bytes === 0 || bytes > promptCacheBytes || decoder.graph.isMerged) return;
    // The job has ended, so a failure to copy costs only a cache miss.
    const cache = await decoder.save(sequence).catch(() => null);
    if (cache === null) return;
    this.#prompts.add({ partition, ids, promptTokens: Math.min(promptTokens, ids.length), cache, bytes });
  }

  /** Returns a text to continue, or a conversation to answer. */
  #readInput(task: Task): string | readonly ChatMessage[] {
    if (task.kind === 'embed')
      throw new InvalidRequest('invalid_value', 'this model generates text; choose an embedding model');
    if (task.kind === 'text')
      return this.description.hasChatTemplate ? [{ role: 'user', content: task.text }] : task.text;
    // A reasoning effort is only a hint, which clients send to every model.
    const field = UPSTREAM_FIELDS.find(
      (name) => name !== 'reasoning_effort' && task.upstream[name] !== undefined,
    );
    if (field !== undefined)
      throw new InvalidRequest('unsupported_parameter', `${field} needs a model on an upstream server`);
    if (task.kind === 'complete') return task.prompt;
    if (task.messages.length === 0) throw new InvalidRequest('invalid_value', 'messages must not be empty');
    if (task.messages.some(({ role, toolCalls = [] }) => role === 'tool' || toolCalls.length > 0))
      throw new InvalidRequest('unsupported_parameter', 'tool calls need a model on an upstream server');
    if (task.messages.some(({ parts }) => parts !== undefined))
      throw new InvalidRequest('unsupported_parameter', 'images need a model on an upstream server');
    // Templates build control tokens from the role, so only the standard roles are allowed.
    if (task.messages.some(({ role }) => !['system', 'user', 'assistant'].includes(role)))
      throw new InvalidRequest('invalid_value', "a message's role must be system, user or assistant");
    return task.messages;
  }
}

/** Returns the `<think>` with which some chat templates end, or ''. Without it, clients take reasoning for the answer. */
function findOpenReasoning(prompt: Int32Array, vocabulary: Vocabulary): string {
  const stream = new TextStream(vocabulary, [], false);
  // A special token has no text, but separates a user's message from the answer.
  const end = Array.from(prompt.subarray(-REASONING_TAG_TOKENS), (id) => stream.push(id) || '\0');
  return /<think>\s*$/.exec(end.join(''))?.[0] ?? '';
}
