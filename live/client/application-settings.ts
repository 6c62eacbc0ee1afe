/**
 * Ready settings for the applications in docs/guides/applications.md. The commands and the member page show the same text.
 * It refers to the API key by a variable, so it holds no secret and can be shown again.
 */
import { formatNumber } from '../../formats/quantity-text.ts';
import { quoteForShell } from '../../formats/shell.ts';
import { mayDo, type KeyAccess, type OfferedModel } from './key-access.ts';

export const KEY_VARIABLE = 'WATERSHED_API_KEY';

interface Settings {
  /** The file that `text` belongs in, or null if it is shell commands. */
  readonly file: string | null;
  readonly text: string;
}

interface Unavailable {
  /** Why none of the key's models suits the application. */
  readonly unavailable: string;
}

export type Application = { readonly name: string } & (Settings | Unavailable);

interface CodingAgent {
  /** The agent's instructions and tools in an empty folder, counted with SmolLM2's tokenizer. */
  readonly firstRequestTokens: number;
  /** Leaves room for a few files and answers after the first request. */
  readonly minContextTokens: number;
  /** `models` are the suitable ones, with the best first. */
  readonly configure: (url: string, models: readonly OfferedModel[]) => Settings;
}

const CODEX: CodingAgent = { firstRequestTokens: 9_200, minContextTokens: 16_384, configure: configureCodex };
const OPENCODE: CodingAgent = {
  firstRequestTokens: 7_400,
  minContextTokens: 16_384,
  configure: configureOpencode,
};
const CLAUDE_CODE: CodingAgent = {
  firstRequestTokens: 12_600,
  minContextTokens: 32_768,
  configure: configureClaudeCode,
};

const MAX_OUTPUT_TOKENS = 16_384;
/** Stands for the API key among the values of variables. */
const KEY = Symbol('API key');

export function listApplications(access: KeyAccess): Application[] {
  const { url } = access;
  return [
    { name: 'OpenAI libraries', ...exportAll({ OPENAI_BASE_URL: openAiUrl(url), OPENAI_API_KEY: KEY }) },
    { name: 'Anthropic libraries', ...exportAll(anthropicVariables(url)) },
    { name: 'Codex', ...configureAgent(CODEX, access) },
    { name: 'opencode', ...configureAgent(OPENCODE, access) },
    { name: 'Claude Code', ...configureAgent(CLAUDE_CODE, access) },
    { name: 'Open WebUI', ...configureOpenWebUi(access) },
  ];
}

/** Returns the shell commands that make all of the applications trust the certificates in a file. */
export function trustCommands(file: string): string {
  return exportAll({ NODE_EXTRA_CA_CERTS: file, SSL_CERT_FILE: file }).text;
}

export function describeModel({ name, contextTokens, capabilities }: OfferedModel): string {
  const context =
    contextTokens === null ? 'unknown context' : `context of ${formatNumber(contextTokens)} tokens`;
  return `${name}: ${[context, ...(capabilities ?? [])].join(', ')}`;
}

export function openAiUrl(url: string): string {
  return `${url}/openai/v1`;
}

function configureAgent(agent: CodingAgent, { url, models }: KeyAccess): Settings | Unavailable {
  const { firstRequestTokens, minContextTokens } = agent;
  const withTools = models.filter((model) => mayDo(model, 'tools')).sort(compareForAgents);
  const suitable = withTools.filter(({ contextTokens }) => (contextTokens ?? Infinity) >= minContextTokens);
  if (suitable.length > 0) return agent.configure(url, suitable);
  const [best] = withTools;
  if (best === undefined) return { unavailable: 'It needs a model with tools, and this key has none.' };
  const needed = `a context of ${formatNumber(minContextTokens)} tokens`;
  const first = `its first request takes about ${formatNumber(firstRequestTokens)}`;
  const found = `${best.name} has ${formatNumber(best.contextTokens!)}`;
  return { unavailable: `It needs ${needed}, because ${first}, but ${found}.` };
}

/** Prefers a model that is known to have tools, and then the larger context. */
function compareForAgents(left: OfferedModel, right: OfferedModel): number {
  return (
    Number(left.capabilities === null) - Number(right.capabilities === null) ||
    (right.contextTokens ?? 0) - (left.contextTokens ?? 0)
  );
}

function configureCodex(url: string, models: readonly OfferedModel[]): Settings {
  const { name, contextTokens } = models[0]!;
  const lines = [
    `model = ${quote(name)}`,
    'model_provider = "watershed"',
    ...(contextTokens === null ? [] : [`model_context_window = ${contextTokens}`]),
    '[model_providers.watershed]',
    'name = "Watershed"',
    `base_url = ${quote(openAiUrl(url))}`,
    `env_key = "${KEY_VARIABLE}"`,
  ];
  return { file: '~/.codex/config.toml', text: lines.join('\n') };
}

/**
 * Automatic compaction is off, because opencode repeats it without limit if the compacted conversation is still too
 * long, and every round is billed. No stated context rules that out: a project's instructions and MCP tools can have any
 * length, and the model's context can shrink.
 */
function configureOpencode(url: string, models: readonly OfferedModel[]): Settings {
  const entries = models.map(({ name, contextTokens }) => {
    if (contextTokens === null) return `${quote(name)}: {}`;
    const limit = `{ "context": ${contextTokens}, "output": ${limitOutput(contextTokens / 4)} }`;
    return `${quote(name)}: { "limit": ${limit} }`;
  });
  const text = `{
  "model": ${quote(`watershed/${models[0]!.name}`)},
  "compaction": { "auto": false },
  "provider": { "watershed": {
    "npm": "@ai-sdk/openai-compatible",
    "options": {
      "baseURL": ${quote(openAiUrl(url))},
      "apiKey": "{env:${KEY_VARIABLE}}"
    },
    "models": {
      ${entries.join(',\n      ')}
    }
  } }
}`;
  return { file: '~/.config/opencode/opencode.json', text };
}

function configureClaudeCode(url: string, models: readonly OfferedModel[]): Settings {
  const { name, contextTokens } = models[0]!;
  return exportAll({
    ...anthropicVariables(url),
    ANTHROPIC_MODEL: name,
    // Background requests and subagents would otherwise name Anthropic's models.
    ANTHROPIC_DEFAULT_HAIKU_MODEL: name,
    ANTHROPIC_DEFAULT_SONNET_MODEL: name,
    ANTHROPIC_DEFAULT_OPUS_MODEL: name,
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    ...(contextTokens !== null && {
      CLAUDE_CODE_MAX_CONTEXT_TOKENS: String(contextTokens),
      // It compacts when this limit and 13,000 more tokens no longer fit. With a quarter of 32,768, that is at once.
      CLAUDE_CODE_MAX_OUTPUT_TOKENS: String(limitOutput(contextTokens / 8)),
    }),
  });
}

function configureOpenWebUi({ url, models }: KeyAccess): Settings | Unavailable {
  if (!models.some((model) => mayDo(model, 'chat')))
    return { unavailable: 'It needs a chat model, and this key has none.' };
  const embedder = models.find(({ capabilities }) => capabilities?.includes('embeddings'));
  return exportAll({
    OPENAI_API_BASE_URL: openAiUrl(url),
    OPENAI_API_KEY: KEY,
    ...(embedder !== undefined && {
      RAG_OPENAI_API_BASE_URL: openAiUrl(url),
      RAG_OPENAI_API_KEY: KEY,
      RAG_EMBEDDING_ENGINE: 'openai',
      RAG_EMBEDDING_MODEL: embedder.name,
      // With one request for each passage, a long document would exceed the key's rate limit.
      RAG_EMBEDDING_BATCH_SIZE: '100',
    }),
  });
}

type Variables = Readonly<Record<string, string | typeof KEY>>;

function anthropicVariables(url: string): Variables {
  return { ANTHROPIC_BASE_URL: `${url}/anthropic`, ANTHROPIC_AUTH_TOKEN: KEY };
}

function limitOutput(tokens: number): number {
  return Math.min(MAX_OUTPUT_TOKENS, Math.floor(tokens));
}

function exportAll(variables: Variables): Settings {
  const lines = Object.entries(variables).map(
    ([name, value]) => `export ${name}=${value === KEY ? `"$${KEY_VARIABLE}"` : quoteForShell(value)}`,
  );
  return { file: null, text: lines.join('\n') };
}

/** Returns a string of JSON and TOML. Braces are escaped, because opencode would replace `{file:PATH}` with that file. */
function quote(text: string): string {
  return JSON.stringify(text).replaceAll('{', '\\u007b');
}
