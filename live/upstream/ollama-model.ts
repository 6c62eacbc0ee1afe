/**
 * One model on an Ollama server: what it can do, and how it is loaded.
 *
 * Ollama loads a model again whenever a request's load options differ from those in use, so every request takes them from
 * `loadOptions`. It stops loading when its client leaves, so no job's deadline applies to the loads here.
 */
import { freemem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChatMessage } from '../inference/task.ts';
import { AGENT_CONTEXT_TOKENS, positive, type Reported } from './abilities.ts';
import { CAPABILITIES, isLoopback, isObject, objectsIn, type UpstreamConfig } from './config.ts';
import { DEFAULT_LIMITS, type Connection } from './connection.ts';
import type { ContextChoices } from './context-choices.ts';
import { parseObject, UpstreamBusy, type UpstreamError } from './errors.ts';
import { estimateBytesPerToken, raiseContext, readArchitecture, type Loaded } from './ollama-context.ts';
import { readLayout, UNKNOWN_LAYOUT, type TemplateLayout } from './ollama-markers.ts';
import { ignoreErrorStatus, inspectOllama } from './probes.ts';

export interface LoadOptions {
  readonly model: string;
  /** Otherwise, Ollama discards the start of the prompt when the answer fills the context. */
  readonly shift: false;
  readonly options: { readonly num_ctx: number | undefined };
}

interface Listed extends Loaded {
  /** False if it only resembles the model. Ollama lists models that share their weights under the first one's name. */
  readonly isNamed: boolean;
}

const OLLAMA_NAMES = { tools: 'tools', reasoning: 'thinking', images: 'vision' } as const;
/** The share of the free main memory that a larger context may take. */
const MEMORY_SHARE = 0.5;
const UNLOAD_POLL_MS = 20;
const MAX_UNLOAD_MS = 10_000;
/** Allows for the server's clock. */
const EXPIRY_MARGIN_MS = 30_000;

export class OllamaModel {
  layout: TemplateLayout = UNKNOWN_LAYOUT;
  /** Jobs wait until the load options have been chosen. */
  isChosen = false;
  private readonly connection: Connection;
  private readonly config: UpstreamConfig;
  private readonly choices: ContextChoices;
  private shown: Record<string, unknown> = {};
  /** The context that requests ask for. Undefined leaves it to the server. */
  private askedTokens: number | undefined;
  private loadedTokens: number | undefined;
  private expiresMs = 0;
  private loading: Promise<void> | undefined;
  /** Counts the times that `loading` was set. */
  private loads = 0;
  /** True if the model was not loaded when the node started, so that it has no prompts from before. */
  private startedEmpty: boolean | undefined;

  constructor(connection: Connection, config: UpstreamConfig, choices: ContextChoices) {
    this.connection = connection;
    this.config = config;
    this.choices = choices;
  }

  get loadOptions(): LoadOptions {
    return { model: this.config.upstreamModel, shift: false, options: { num_ctx: this.askedTokens } };
  }

  /** Identifies the file of the model's weights, which copies of the model share. */
  get weights(): string | undefined {
    return /^FROM (.+)/m.exec(String(this.shown['modelfile']))?.[1];
  }

  get reported(): Reported {
    const { mostTokens, config } = this;
    const { capabilities: names } = this.shown;
    const capabilities = Array.isArray(names)
      ? CAPABILITIES.filter((capability) => names.includes(OLLAMA_NAMES[capability]))
      : undefined;
    const tokens = this.isCloud ? mostTokens : this.loadedTokens;
    if (tokens === undefined) return { capabilities };
    if (mostTokens !== undefined && tokens >= mostTokens)
      return { capabilities, contextTokens: mostTokens, contextLimit: 'model' };
    const isLimited = tokens < AGENT_CONTEXT_TOKENS && config.type !== 'embedding' ? 'memory' : 'server';
    return { capabilities, contextTokens: tokens, contextLimit: config.context ? 'settings' : isLimited };
  }

  /** Reads the model's description and state. Rejects with UpstreamError if no prompt may be sent. */
  async inspect(signal?: AbortSignal): Promise<void> {
    const before = this.revision;
    this.shown = await inspectOllama(this.connection, this.config, signal);
    if (this.loading !== undefined) return;
    const wasLoaded = Date.now() < this.expiresMs - EXPIRY_MARGIN_MS;
    const { loads } = this;
    const loaded = await this.listLoaded(signal);
    if (this.loads !== loads) return;
    // A server that has restarted may have a larger context of its own now, which must not be lowered.
    if ((wasLoaded && loaded.length === 0) || before !== this.revision) this.isChosen = false;
    const own = this.findIn(loaded);
    if (this.isChosen && this.askedTokens === undefined && own?.isNamed)
      this.loadedTokens = own.contextTokens;
  }

  /** Loads the model, and chooses its context if that has not been done. */
  warm(): Promise<void> {
    return (
      this.loading ?? this.startLoading(() => (this.isChosen ? this.load(this.askedTokens) : this.choose()))
    );
  }

  /**
   * Empties the prompt cache by loading the model again. No other request reaches its store of evicted prompts.
   * @param isFirst true if the node has sent no unmarked prompt yet
   */
  async clearCache(isFirst: boolean): Promise<void> {
    if ((isFirst && this.startedEmpty === true) || this.isCloud) return;
    while (this.loading !== undefined) await this.loading;
    await this.startLoading(async () => {
      await this.unload();
      await this.load(this.askedTokens);
    });
  }

  /** Meanwhile, `inspect` does not take the model's absence for a restart of the server. */
  private startLoading(work: () => Promise<unknown>): Promise<void> {
    this.loads++;
    this.loading = work()
      .then(() => undefined)
      .finally(() => (this.loading = undefined));
    return this.loading;
  }

  private async unload(): Promise<void> {
    await this.post('generate', { model: this.config.upstreamModel, keep_alive: 0 });
    // Ollama answers before it has unloaded the model, and a request in between would keep it loaded.
    const untilMs = performance.now() + MAX_UNLOAD_MS;
    let own = await this.find();
    while (own !== undefined && performance.now() < untilMs) {
      await sleep(UNLOAD_POLL_MS);
      own = await this.find();
    }
    if (own?.isNamed)
      throw new UpstreamBusy(
        'another program is using the model, so its cache cannot be emptied; retry later',
      );
  }

  /** Changes with the model's files and, in recent releases, with the context that the server is configured for. */
  private get revision(): string {
    return [this.shown['modified_at'], this.shown['serving_context_length']].join();
  }

  private get isCloud(): boolean {
    return Boolean(this.shown['remote_host']);
  }

  private get info(): Record<string, unknown> {
    return isObject(this.shown['model_info']) ? this.shown['model_info'] : {};
  }

  /** The context with which the model was trained. */
  private get mostTokens(): number | undefined {
    return readArchitecture(this.info, 'context_length');
  }

  private async choose(): Promise<void> {
    if (!this.isCloud) {
      const { context, type } = this.config;
      const before = await this.find();
      this.startedEmpty ??= before === undefined;
      if (context !== undefined || type === 'embedding') await this.load(context);
      else await this.chooseContext(before);
      if (type === 'chat') this.layout = await this.readLayout();
    }
    this.isChosen = true;
  }

  private async chooseContext(before: Loaded | undefined): Promise<void> {
    const { model, url, upstreamModel, slots = 1 } = this.config;
    const source = JSON.stringify([url, upstreamModel, this.revision, slots]);
    const chosen = await this.choices.get(model, source);
    // Only the node has restarted, and the model is still loaded as it chose.
    if (chosen !== undefined && chosen === before?.contextTokens) return void (await this.load(chosen));
    const base = await this.load(undefined);
    const mostTokens = chosen ?? Math.min(AGENT_CONTEXT_TOKENS, this.mostTokens ?? 0);
    if (base === undefined || base.contextTokens >= mostTokens) return;
    // The free memory of another machine is unknown.
    const freeBytes = isLoopback(new URL(url).hostname) ? freemem() : 0;
    const tokens = await raiseContext({
      base,
      mostTokens,
      bytesPerToken: estimateBytesPerToken(this.info) * slots,
      // Members' settings state the chosen context, so it shrinks only if it no longer fits at all.
      spareBytes: freeBytes * (chosen === undefined ? MEMORY_SHARE : 1),
      load: (asked) => this.load(asked).catch((error: UpstreamError) => void ignoreErrorStatus(error)),
    });
    const asked = tokens > base.contextTokens ? tokens : undefined;
    if (asked !== this.askedTokens) await this.load(asked);
    await this.choices.set(model, source, tokens);
  }

  /** A request without input loads the model. */
  private async load(tokens: number | undefined): Promise<Loaded | undefined> {
    this.askedTokens = tokens;
    await this.post(this.config.type === 'embedding' ? 'embed' : 'generate', this.loadOptions);
    const loaded = await this.find();
    this.loadedTokens = tokens ?? loaded?.contextTokens;
    return loaded;
  }

  private readLayout(): Promise<TemplateLayout> {
    const { system, messages: examples } = this.shown;
    const render = async (messages: readonly ChatMessage[]): Promise<string> => {
      const { options, ...fields } = this.loadOptions;
      const request = { ...fields, options: { ...options, num_predict: 1 }, messages, stream: false };
      const text = await this.post('chat', { ...request, _debug_render_only: true }).catch(ignoreErrorStatus);
      const debug = parseObject(text ?? '')?.['_debug_info'];
      return isObject(debug) ? String(debug['rendered_template']) : '';
    };
    // A system message of the request would follow a Modelfile's example messages, which its own precedes.
    return readLayout(typeof system === 'string' && objectsIn(examples).length === 0 ? system : '', render);
  }

  private post(route: string, json: object): Promise<string> {
    const { connection } = this;
    return connection.read(`${connection.rootPath}/api/${route}`, json, undefined, DEFAULT_LIMITS.idleMs);
  }

  private async find(): Promise<Listed | undefined> {
    return this.findIn(await this.listLoaded());
  }

  private async listLoaded(signal?: AbortSignal): Promise<Record<string, unknown>[]> {
    const { connection } = this;
    const listing = await connection
      .read(`${connection.rootPath}/api/ps`, undefined, signal)
      .catch(ignoreErrorStatus);
    return objectsIn(parseObject(listing ?? '')?.['models']);
  }

  /** Also notes when Ollama will unload the model. */
  private findIn(loaded: readonly Record<string, unknown>[]): Listed | undefined {
    const name = this.config.upstreamModel.toLowerCase();
    const named = loaded.find((one) => [name, `${name}:latest`].includes(String(one['name']).toLowerCase()));
    const kind = kindOf(this.shown);
    const own = named ?? loaded.find((one) => kind !== undefined && kindOf(one) === kind);
    this.expiresMs = Date.parse(String(own?.['expires_at'])) || 0;
    const contextTokens = positive(own?.['context_length']);
    if (own === undefined || contextTokens === undefined) return undefined;
    const bytes = positive(own['size']) ?? 0;
    return { contextTokens, bytes, gpuBytes: positive(own['size_vram']) ?? 0, isNamed: own === named };
  }
}

function kindOf({ details }: Record<string, unknown>): string | undefined {
  if (!isObject(details)) return undefined;
  return JSON.stringify([details['family'], details['parameter_size'], details['quantization_level']]);
}
