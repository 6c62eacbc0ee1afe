/** Requests that identify and check a server. None of them contains a prompt or generates a token. */
import { positive, type Reported } from './abilities.ts';
import { CAPABILITIES, isLoopback, isObject, objectsIn, type UpstreamConfig } from './config.ts';
import type { Connection } from './connection.ts';
import { hiddenOllama, MissingModel, parseObject, UpstreamError } from './errors.ts';

type Server = UpstreamConfig['server'];

/** Before this version, Ollama ignores `truncate`, `shift` or `logprobs`. */
const MIN_OLLAMA = '0.12.11';
const CLOUD_NAME = /:([^:/]*-|\s*)cloud\s*$/i;

interface Identification {
  /** Undefined unless the server is of a known kind. */
  readonly server: Server | undefined;
  /** The names that the server lists, if `upstreamModel` is not among them and only a request can show whether it works. */
  readonly otherNames?: readonly string[];
  readonly reported?: Reported | undefined;
}

/** Identifies the server by its list of models. Rejects with UpstreamError if it is down or refuses the API key. */
export async function identify(
  connection: Connection,
  { server, upstreamModel }: UpstreamConfig,
  signal?: AbortSignal,
): Promise<Identification> {
  if (server === 'ollama') return { server };
  const { basePath, rootPath } = connection;
  // Other servers imitate /api/version, but not this page. Behind a proxy, it may fail although the API works.
  const hasOllamaPage = async (): Promise<boolean> =>
    (await connection.read(`${rootPath}/`, undefined, signal).catch(ignoreErrorStatus)) ===
    'Ollama is running';
  let listing: string;
  try {
    listing = await connection.read(`${basePath}/models`, undefined, signal).catch(ignoreMissingRoute);
  } catch (error) {
    ignoreLastingError(error as UpstreamError);
    if (await hasOllamaPage()) return { server: 'ollama' };
    throw error;
  }
  const models = objectsIn(parseObject(listing)?.['data']);
  const own = models.find(({ id }) => id === upstreamModel || id === `${upstreamModel}:latest`);
  const owner = (own ?? models[0])?.['owned_by'];
  // Ollama gives a model's namespace as its owner, and the default namespace is `library`.
  const [, namespace = 'library'] = /([^/]+)\/[^/]+:latest$/.exec(String(own?.['id'])) ?? [];
  if (own?.['owned_by'] === namespace) return { server: 'ollama' };
  const otherNames = own ? [] : models.map(({ id }) => id).filter((id) => typeof id === 'string');
  if (owner === 'llamacpp') {
    const reported = await inspectLlama(connection, upstreamModel, own ?? models[0]!, signal);
    // A server that describes the model has it, under whatever name.
    return { server: 'llama.cpp', otherNames: reported ? [] : otherNames, reported };
  }
  const contextTokens = positive(own?.['max_model_len'] ?? own?.['context_length']);
  const reported = contextTokens === undefined ? undefined : { contextTokens };
  if (owner === 'vllm') {
    if (own === undefined) throw new MissingModel();
    return { server: 'vllm', reported };
  }
  return (await hasOllamaPage()) ? { server: 'ollama' } : { server: undefined, otherNames, reported };
}

/** Reads llama.cpp's properties. Unlike its list of models, they need the API key. */
async function inspectLlama(
  connection: Connection,
  upstreamModel: string,
  { meta }: Record<string, unknown>,
  signal?: AbortSignal,
): Promise<Reported | undefined> {
  const read = async (query: string): Promise<Record<string, unknown> | undefined> =>
    parseObject(
      await connection
        .read(`${connection.rootPath}/props${query}`, undefined, signal)
        .catch(ignoreMissingRoute),
    );
  let props = await read('');
  // A router knows a model's properties only while it is loaded, and loading it for a probe would evict another.
  if (props?.['role'] === 'router')
    props = await read(`?model=${encodeURIComponent(upstreamModel)}&autoload=false`).catch(() => undefined);
  const { default_generation_settings: settings, chat_template_caps: caps, modalities } = props ?? {};
  const contextTokens = positive(isObject(settings) && settings['n_ctx']);
  if (props === undefined || contextTokens === undefined) return undefined;
  const has = {
    tools: isObject(caps) && (caps['supports_tools'] === true || caps['supports_tool_calls'] === true),
    reasoning: /think|reasoning/i.test(String(props['chat_template'])),
    images: isObject(modalities) && modalities['vision'] === true,
  };
  const trainedTokens = positive(isObject(meta) && meta['n_ctx_train']) ?? Infinity;
  return {
    contextTokens,
    contextLimit: contextTokens >= trainedTokens ? 'model' : 'server',
    slots: positive(props['total_slots']),
    weights: typeof props['model_path'] === 'string' ? props['model_path'] : undefined,
    capabilities: isObject(caps) ? CAPABILITIES.filter((capability) => has[capability]) : undefined,
  };
}

export function ignoreErrorStatus(error: UpstreamError): void {
  if (error.status === undefined) throw error;
}

/** Rethrows connection errors, overload and a proxy's gateway errors, which say nothing about the kind of server. */
export function ignoreLastingError(error: UpstreamError): void {
  if (error.status === undefined || [429, 502, 503, 504].includes(error.status)) throw error;
}

/** A working server may lack a route, or a proxy may block it. */
function ignoreMissingRoute(error: UpstreamError): string {
  const { status = 500 } = error;
  if (status === 401 || status === 429 || (status >= 500 && status !== 501)) throw error;
  return '';
}

/** Returns the model's description. Rejects with UpstreamError if Ollama could drop text or break a residency rule. */
export async function inspectOllama(
  connection: Connection,
  config: UpstreamConfig,
  signal?: AbortSignal,
): Promise<Record<string, unknown>> {
  const api = `${connection.rootPath}/api`;
  const { version } =
    parseObject(await connection.read(`${api}/version`, undefined, signal).catch(ignoreMissingRoute)) ?? {};
  if (typeof version !== 'string') throw hiddenOllama();
  // A build from source reports 0.0.0.
  if (version !== '0.0.0' && version.localeCompare(MIN_OLLAMA, 'en', { numeric: true }) < 0)
    throw new UpstreamError(
      `this Ollama release may silently drop text; upgrade it to ${MIN_OLLAMA} or later`,
    );
  const shown = parseObject(
    await connection
      .read(`${api}/show`, { model: config.upstreamModel }, signal)
      .catch((error: UpstreamError) => {
        throw error.status === 404 ? new MissingModel() : error;
      }),
  );
  if (shown === undefined) throw hiddenOllama();
  if (shown['remote_host']) checkCloudRegion(config);
  return shown;
}

/** Rejects a cloud model by its name, which also works if a local proxy hides Ollama. */
export function checkCloudName(config: UpstreamConfig): void {
  const mayBeOllama = config.server === 'ollama' || config.region === undefined;
  if (mayBeOllama && CLOUD_NAME.test(config.upstreamModel)) checkCloudRegion(config);
}

function checkCloudRegion({ url, region }: UpstreamConfig): void {
  const cause = 'Ollama forwards this model to a cloud service';
  // For a server on another machine, `region` already describes that machine.
  if (!isLoopback(new URL(url).hostname))
    throw new UpstreamError(`${cause} in an undeclared region; set url and region to those of the service`);
  if (region === undefined)
    throw new UpstreamError(`${cause}; set the upstream's region to that of the service`);
}
