/** Requests that identify and check a server. None of them contains a prompt or generates a token. */
import { isLoopback, objectsIn, type UpstreamConfig } from './config.ts';
import type { Connection } from './connection.ts';
import { hiddenOllama, parseObject, UpstreamError } from './errors.ts';

type Server = UpstreamConfig['server'];

/** Earlier releases ignore `truncate`, `shift` or `logprobs`. */
const MIN_OLLAMA = '0.12.11';
const CLOUD_NAME = /:([^:/]*-|\s*)cloud\s*$/i;

/** Returns the kind of server. Rejects with UpstreamError if it is down or refuses the API key. */
export async function identify(
  connection: Connection,
  { server, upstreamModel }: UpstreamConfig,
  signal?: AbortSignal,
): Promise<Server> {
  if (server === 'ollama') return server;
  const { basePath, rootPath } = connection;
  const listing = await connection.read(`${basePath}/models`, undefined, signal).catch(ignoreMissingRoute);
  const models = objectsIn(parseObject(listing)?.['data']);
  const own = models.find(({ id }) => id === upstreamModel || id === `${upstreamModel}:latest`);
  if (own?.['owned_by'] === 'library') return 'ollama';
  const owner = (own ?? models[0])?.['owned_by'];
  if (owner === 'llamacpp') {
    // llama.cpp lists its models without checking the API key.
    await connection.read(`${rootPath}/props`, undefined, signal).catch(ignoreMissingRoute);
    return 'llama.cpp';
  }
  if (owner === 'vllm') {
    if (own === undefined)
      throw new UpstreamError('the upstream server does not list the model; correct upstreamModel', 404);
    return 'vllm';
  }
  // Other servers imitate /api/version, so only this page identifies Ollama.
  const page = await connection.read(`${rootPath}/`, undefined, signal).catch((error: UpstreamError) => {
    if (error.status === undefined) throw error;
  });
  return page === 'Ollama is running' ? 'ollama' : server;
}

/** A working server may lack a route, or a proxy may block it. */
function ignoreMissingRoute(error: UpstreamError): string {
  const { status = 500 } = error;
  if (status === 401 || (status >= 500 && status !== 501)) throw error;
  return '';
}

/** Returns the model's capabilities. Rejects with UpstreamError if Ollama could drop text or break a residency rule. */
export async function inspectOllama(
  connection: Connection,
  config: UpstreamConfig,
  signal?: AbortSignal,
): Promise<readonly unknown[]> {
  const api = `${connection.rootPath}/api`;
  if (CLOUD_NAME.test(config.upstreamModel)) checkCloudRegion(config);
  const { version } =
    parseObject(await connection.read(`${api}/version`, undefined, signal).catch(ignoreMissingRoute)) ?? {};
  if (typeof version !== 'string') throw hiddenOllama();
  // A build from source reports 0.0.0.
  if (version !== '0.0.0' && version.localeCompare(MIN_OLLAMA, 'en', { numeric: true }) < 0)
    throw new UpstreamError(
      `this Ollama release may silently drop text; upgrade it to ${MIN_OLLAMA} or later`,
    );
  const shown = parseObject(await connection.read(`${api}/show`, { model: config.upstreamModel }, signal));
  if (shown === undefined) throw hiddenOllama();
  if (shown['remote_host']) checkCloudRegion(config);
  return Array.isArray(shown['capabilities']) ? shown['capabilities'] : [];
}

function checkCloudRegion({ url, region }: UpstreamConfig): void {
  const cause = 'Ollama forwards this model to a cloud service';
  // For a server on another machine, `region` already describes that machine.
  if (!isLoopback(new URL(url).hostname))
    throw new UpstreamError(`${cause} in an undeclared region; set url and region to those of the service`);
  if (region === undefined)
    throw new UpstreamError(`${cause}; set the upstream's region to that of the service`);
}
