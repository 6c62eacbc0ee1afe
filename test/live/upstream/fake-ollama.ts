/**
 * A model of Ollama from release 0.30 on, which runs llama.cpp's server inside. Real tests can only install an earlier one.
 *
 * - A request with another `num_ctx` or `shift` loads the model again, which empties the prompt cache.
 * - The cache keeps every prompt since the load, as llama.cpp's store of evicted prompts does.
 * - An unload takes effect after its response, and a request in between cancels it.
 * - A character counts as one token.
 */
import type { Json } from '../support/pilot.ts';
import { reply, ScriptedServer, type Script } from './scripted-server.ts';

export const WEIGHT_BYTES = 1e9;
/** As `INFO` implies. */
export const BYTES_PER_TOKEN = 1_024;
const INFO = {
  'general.architecture': 'llama',
  'llama.block_count': 2,
  'llama.attention.head_count': 4,
  'llama.attention.head_count_kv': 2,
  'llama.embedding_length': 256,
};
const DETAILS = { family: 'llama', parameter_size: '1B', quantization_level: 'Q8_0' };
const UNLOAD_MS = 30;

type Template = (system: string | undefined, turns: string[], tools: string) => string;
const block = (role: string, text = ''): string => (text === '' ? '' : `<${role}>${text}`);
/** The orders in which real templates write a conversation. */
export const TEMPLATES = {
  plain: (system, turns, tools) => block('system', system) + tools + turns.join(''),
  'default system prompt': (system = 'You are Otter.', turns, tools) =>
    block('system', system) + tools + turns.join(''),
  'tools first': (system, turns, tools) => tools + block('system', system) + turns.join(''),
  'system in the last turn': (system, turns, tools) =>
    turns.slice(0, -1).join('') + tools + (system ?? '') + turns.at(-1),
  'no system text': (_system, turns, tools) => turns.join('') + tools,
} satisfies Record<string, Template>;

export class FakeOllama {
  server!: ScriptedServer;
  serverContext = 4_096;
  /** Recent releases report a configured context. */
  statedContext: number | undefined;
  keepAliveMs = 300_000;
  modelContext = 131_072;
  /** 0 on a machine without a GPU. */
  gpuBytes = 0;
  /** A load that needs more fails. */
  memoryBytes = Infinity;
  info: object = INFO;
  capabilities = ['completion', 'tools'];
  template: Template = TEMPLATES.plain;
  /** The Modelfile's SYSTEM. */
  system: string | undefined;
  /** Replaces the normal answer. */
  answer: Script | undefined;
  /** The context of each load. */
  readonly loads: number[] = [];
  readonly prompts: { text: string; cached: string; body: Json }[] = [];
  private loaded: { context: number; shift: boolean } | undefined;
  private cache: string[] = [];
  private unloading: NodeJS.Timeout | undefined;

  static async start(): Promise<FakeOllama> {
    const ollama = new FakeOllama();
    ollama.server = await ScriptedServer.start((response, request) =>
      ollama.scriptFor(request.path, request.body)(response, request),
    );
    ollama.server.onProbe = (response, path) => response.end(ollama.pageAt(path));
    return ollama;
  }

  /** Unloads the model, as a restart does. */
  restart(): void {
    this.loaded = undefined;
  }

  private pageAt(path: string): string {
    if (path === '/') return 'Ollama is running';
    if (path === '/api/version') return '{"version":"0.40.0"}';
    if (path !== '/api/ps' || this.loaded === undefined) return '{}';
    const size = WEIGHT_BYTES + this.loaded.context * BYTES_PER_TOKEN;
    const model = {
      name: 'm:latest',
      details: DETAILS,
      size,
      size_vram: Math.min(size, this.gpuBytes),
      context_length: this.loaded.context,
      expires_at: new Date(Date.now() + this.keepAliveMs).toISOString(),
    };
    return JSON.stringify({ models: [model] });
  }

  private scriptFor(path: string, body: Json): Script {
    const { capabilities, system, modelContext } = this;
    if (path === '/api/show')
      return reply(200, {
        capabilities,
        details: DETAILS,
        system,
        serving_context_length: this.statedContext,
        modelfile: '# FROM m:latest\n\nFROM /models/blobs/sha256-0123\n',
        model_info: { ...this.info, 'llama.context_length': modelContext },
      });
    clearTimeout(this.unloading);
    if (body.keep_alive === 0) {
      this.unloading = setTimeout(() => this.restart(), UNLOAD_MS);
      return reply(200, { done: true, done_reason: 'unload' });
    }
    if (body.think && !capabilities.includes('thinking'))
      return reply(400, { error: '"m" does not support thinking' });
    if (![undefined, true, false, 'low', 'medium', 'high', 'max'].includes(body.think))
      return reply(400, { error: `invalid think value: "${body.think}"` });
    if (!this.load(body)) return reply(500, { error: 'model requires more system memory than is available' });
    const text = body.messages ? this.render(body) : body.prompt;
    if (text === undefined) return reply(200, { done: true, done_reason: 'load' });
    if (body._debug_render_only) return reply(200, { _debug_info: { rendered_template: text } });
    return this.generate(text, body);
  }

  private load({ shift = true, options }: Json): boolean {
    const context = Math.min(options?.num_ctx ?? this.serverContext, this.modelContext);
    if (this.loaded?.context === context && this.loaded.shift === shift) return true;
    this.loads.push(context);
    this.cache = [];
    const fits = WEIGHT_BYTES + context * BYTES_PER_TOKEN <= this.memoryBytes;
    this.loaded = fits ? { context, shift } : undefined;
    return fits;
  }

  private render({ messages, tools }: Json): string {
    const isSystem = ({ role }: Json): boolean => role === 'system';
    const system = isSystem(messages[0]) ? messages[0].content : this.system;
    const turns = messages
      .filter((one: Json) => !isSystem(one))
      .map((one: Json) => block(one.role, one.content));
    return this.template(system, turns, tools ? JSON.stringify(tools) : '');
  }

  private generate(text: string, body: Json): Script {
    const { context } = this.loaded!;
    if (text.length >= context) {
      const message = `request (${text.length} tokens) exceeds the available context size (${context} tokens)`;
      return reply(400, { error: JSON.stringify({ error: { code: 400, message } }) });
    }
    let length = 0;
    while (length < text.length && this.cache.some((one) => one.startsWith(text.slice(0, length + 1))))
      length++;
    this.prompts.push({ text, cached: text.slice(0, length), body });
    this.cache.push(text);
    const done = { done: true, done_reason: 'stop', prompt_eval_count: text.length, eval_count: 1 };
    return this.answer ?? lines({ message: { content: 'ok' } }, done);
  }
}

export function lines(...items: object[]): Script {
  return reply(200, items.map((item) => `${JSON.stringify(item)}\n`).join(''));
}
