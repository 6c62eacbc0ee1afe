/** The state that a node's entries have in common, because several of them may lead to one model. */
import { AGENT_CONTEXT_TOKENS } from './abilities.ts';
import { CacheSalts } from './cache-salts.ts';
import { isLoopback, type UpstreamConfig } from './config.ts';
import type { Connection } from './connection.ts';
import { ContextChoices } from './context-choices.ts';
import { OllamaModel } from './ollama-model.ts';
import { Turns } from './turns.ts';

/** The state that all entries of a node have in common. */
class SharedCaches {
  readonly salts = new CacheSalts();
  readonly choices: ContextChoices;
  private readonly turns = new Map<string, Turns>();

  /** The choices of context are stored in the folder. */
  constructor(folder?: string) {
    this.choices = new ContextChoices(folder);
  }

  /**
   * Returns the turns at one prompt cache. Ollama has one for each file of weights, whatever names the file has.
   * @param model identifies the model among those of the server
   */
  turnsAt({ url }: UpstreamConfig, model: string): Turns {
    const key = JSON.stringify([serverOf(url), model]);
    if (!this.turns.has(key)) this.turns.set(key, new Turns());
    return this.turns.get(key)!;
  }
}

/** The entries that name the same model on one server. Ollama would load it again if their contexts differed. */
export class SharedModel {
  readonly caches: SharedCaches;
  private readonly entries: readonly UpstreamConfig[];
  private ollamaModel: OllamaModel | undefined;

  constructor(entries: readonly UpstreamConfig[], caches = new SharedCaches()) {
    this.entries = entries;
    this.caches = caches;
  }

  /** The model is loaded for the entry that needs the largest context. It uses the first caller's connection. */
  onOllama(connection: Connection): OllamaModel {
    const { entries } = this;
    const { context: _own, ...entry } = entries.find(({ type }) => type === 'chat') ?? entries[0]!;
    const context = Math.max(...entries.map((one) => one.context ?? AGENT_CONTEXT_TOKENS));
    const isStated = entries.some((one) => one.context === context);
    const config = { ...entry, server: 'ollama' as const, ...(isStated && { context }) };
    return (this.ollamaModel ??= new OllamaModel(connection, config, this.caches.choices));
  }
}

/** Returns each entry's shared state. */
export function shareModels(entries: readonly UpstreamConfig[], folder?: string): SharedModel[] {
  const caches = new SharedCaches(folder);
  const keys = entries.map(keyOf);
  const groups = keys.map(
    (key) =>
      new SharedModel(
        entries.filter((_, i) => keys[i] === key),
        caches,
      ),
  );
  return keys.map((key) => groups[keys.indexOf(key)]!);
}

function keyOf({ url, upstreamModel }: UpstreamConfig): string {
  return `${serverOf(url)} ${upstreamModel.toLowerCase().replace(/:latest$/, '')}`;
}

function serverOf(url: string): string {
  const { hostname, port, pathname } = new URL(url);
  return `${isLoopback(hostname) ? 'localhost' : hostname}:${port}${pathname.replace(/\/(v1)?$/, '')}`;
}
