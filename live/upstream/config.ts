/**
 * Configuration of upstreams: OpenAI-compatible servers that a node's operator runs.
 *
 * A node's configuration is copied into its journal, so it names the place of an API key and never holds the key. Error messages
 * quote no URL and no key setting, in case the operator has put a secret there.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { isIPv4 } from 'node:net';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type * as Yaml from 'yaml';
import { MAX_MODELS, MAX_NAME_BYTES } from '../../core/schema/manifest.ts';
import { createDecoder } from '../../formats/text-encoding.ts';

const MODEL_TYPES = ['chat', 'completion', 'embedding'] as const;
const SERVERS = ['generic', 'llama.cpp', 'vllm', 'ollama'] as const;
export const CAPABILITIES = ['tools', 'reasoning', 'images'] as const;
export type Capability = (typeof CAPABILITIES)[number];

/** An item of `upstreams` in a node's node.yaml. */
export interface UpstreamConfig {
  /** The model's name in the federation. */
  readonly model: string;
  /** The base URL of the API, e.g. `http://127.0.0.1:8080/v1`. */
  readonly url: string;
  /** The model's name at the server. */
  readonly upstreamModel: string;
  /** `completion` is a language model without a chat template. */
  readonly type: (typeof MODEL_TYPES)[number];
  /** Selects the request options that only this server understands. The node also recognises these servers itself. */
  readonly server: (typeof SERVERS)[number];
  /** The region in which the server processes requests. On loopback, it defaults to the node's region. */
  readonly region?: string;
  readonly mayReceivePods: boolean;
  /** The most tokens in a prompt and its answer. Ollama loads the model with it. */
  readonly context?: number;
  /** The number of requests that the server runs at once. */
  readonly slots?: number;
  /** Replaces the capabilities that the server reports. */
  readonly capabilities?: readonly Capability[];
  /** Lets requests use the server's prompt cache (R6.1-7). */
  readonly reusePrefix?: boolean;
  /** Timeout since the last byte from the server. */
  readonly silenceSeconds?: number;
  /** The name of the environment variable that holds the API key. */
  readonly apiKeyEnv?: string;
  /** The path of the file that holds the API key. */
  readonly apiKeyFile?: string;
}

/** An item of an operator's upstreams file. */
export interface UpstreamEntry extends UpstreamConfig {
  /** Defaults to every node that has the model installed. */
  readonly nodes?: readonly string[];
}

export interface UpstreamHost {
  readonly name: string;
  /** The names of the node's installed models. */
  readonly models: readonly string[];
}

export class UpstreamConfigError extends Error {
  override readonly name = 'UpstreamConfigError';
}

const STORED_KEYS = [
  'model',
  'url',
  'upstreamModel',
  'type',
  'server',
  'region',
  'mayReceivePods',
  'context',
  'slots',
  'capabilities',
  'reusePrefix',
  'silenceSeconds',
  'apiKeyEnv',
  'apiKeyFile',
];
const MAX_FILE_BYTES = 1 << 20;

/** Validates `upstreams` of a node's node.yaml and applies the defaults. Throws UpstreamConfigError. */
export function readUpstreams(json: unknown): UpstreamConfig[] {
  if (json === undefined) return [];
  if (!Array.isArray(json) || json.length > MAX_MODELS)
    throw new UpstreamConfigError(`upstreams: expected a list of at most ${MAX_MODELS} entries`);
  const configs = json.map((item, i) => readEntry(item, `upstreams[${i}]`, STORED_KEYS));
  configs.forEach(({ model }, i) => {
    if (configs.findIndex((other) => other.model === model) < i)
      throw new UpstreamConfigError(`upstreams[${i}]: ${model} already has an upstream; remove one of them`);
  });
  return configs;
}

/** Reads a YAML or JSON upstreams file. `apiKeyFile` is relative to its folder. Throws UpstreamConfigError. */
export function readUpstreamsFile(path: string): UpstreamEntry[] {
  const document = parseFile(path);
  const isWrapped = isObject(document) && Object.keys(document).join() === 'upstreams';
  const items = isWrapped ? document['upstreams'] : document;
  if (!Array.isArray(items) || items.length === 0)
    throw new UpstreamConfigError(
      `${path}: expected only the key "upstreams", with a list of entries that each have a model and a url`,
    );
  return items.map((item, i) => {
    const entry = readEntry(item, `${path}: upstreams[${i}]`, [...STORED_KEYS, 'nodes']);
    const file = entry.apiKeyFile;
    if (file === undefined) return entry;
    const apiKeyFile = file.startsWith('~/') ? join(homedir(), file.slice(2)) : resolve(dirname(path), file);
    return { ...entry, apiKeyFile };
  });
}

/**
 * Returns the upstreams of each node, by node name. An entry that names a node takes precedence over an entry without `nodes`.
 * Throws UpstreamConfigError if an entry applies to no node, or if two entries apply equally to one node.
 */
export function assignUpstreams(
  entries: readonly UpstreamEntry[],
  hosts: readonly UpstreamHost[],
): Map<string, UpstreamConfig[]> {
  const assigned = new Map<string, UpstreamConfig[]>(hosts.map(({ name }) => [name, []]));
  entries.forEach(({ nodes, ...config }, i) => {
    const { model } = config;
    const fail: (problem: string) => never = (problem) => {
      throw new UpstreamConfigError(`upstreams[${i}]: ${problem}`);
    };
    const able = hosts.filter(({ models }) => models.includes(model));
    if (able.length === 0)
      fail(
        `no node has ${model} installed; installed models: ${listed(hosts.flatMap(({ models }) => models))}`,
      );
    for (const name of nodes ?? []) {
      if (able.some((host) => host.name === name)) continue;
      const problem = assigned.has(name) ? `${name} does not have the model` : `there is no node ${name}`;
      fail(`${problem}; nodes with ${model}: ${listed(able.map((host) => host.name))}`);
    }
    const named = nodes ?? entries.flatMap((other) => (other.model === model ? (other.nodes ?? []) : []));
    const chosen = able.filter(({ name }) => named.includes(name) === (nodes !== undefined));
    if (chosen.length === 0) fail(`other entries name every node that has ${model}; remove this entry`);
    for (const { name } of chosen) {
      const configs = assigned.get(name)!;
      if (configs.some((other) => other.model === model))
        fail(`${name} already has an upstream for ${model}; give the entries different "nodes"`);
      configs.push(config);
    }
  });
  return assigned;
}

/** Returns the upstream's API key, or undefined if it has none. Throws UpstreamConfigError. */
export function readApiKey({ model, apiKeyEnv, apiKeyFile }: UpstreamEntry): string | undefined {
  const fail: (problem: string) => never = (problem) => {
    throw new UpstreamConfigError(`upstream of ${model}: ${problem}`);
  };
  let key: string;
  if (apiKeyEnv !== undefined) {
    key =
      process.env[apiKeyEnv] ??
      fail(`the environment variable ${apiKeyEnv} is not set; set it to the API key`);
  } else if (apiKeyFile !== undefined) {
    try {
      key = decode(readFileSync(apiKeyFile));
    } catch (error) {
      fail(`cannot read apiKeyFile (${codeOf(error)}); set it to the path of a file that holds the API key`);
    }
  } else return undefined;
  if (!/^[\x21-\x7e]{1,8192}$/.test(key.trim()))
    fail(`${apiKeyEnv ?? 'apiKeyFile'} must hold only the API key, in ASCII and without spaces`);
  return key.trim();
}

function readEntry(json: unknown, place: string, keys: readonly string[]): UpstreamEntry {
  if (!isObject(json)) throw new UpstreamConfigError(`${place}: expected an entry with a model and a url`);
  const fail: (key: string, problem: string) => never = (key, problem) => {
    throw new UpstreamConfigError(`${place}.${key}: ${problem}`);
  };
  for (const key of Object.keys(json)) {
    if (/^(api[-_]?key|key|token)$/i.test(key))
      fail(key, 'the API key must not be written here; use apiKeyEnv or apiKeyFile');
    if (!keys.includes(key)) fail(key.slice(0, 20), `unknown key; the keys are ${keys.join(', ')}`);
  }
  const text = (key: string, pattern: RegExp, expected: string, maxBytes = 4_096): string => {
    const value = json[key];
    if (typeof value !== 'string' || !pattern.test(value)) fail(key, `expected ${expected}`);
    return Buffer.byteLength(value) <= maxBytes ? value : fail(key, `is longer than ${maxBytes} bytes`);
  };
  const choice = <T extends string>(key: string, choices: readonly T[]): T =>
    choices.find((one) => one === (json[key] ?? choices[0])) ??
    fail(key, `expected one of ${choices.join(', ')}`);
  const has = (key: string): boolean => json[key] !== undefined;
  const count = (key: string, least: number, most: number): number => {
    const value = json[key] as number;
    const isValid = Number.isInteger(value) && value >= least && value <= most;
    return isValid ? value : fail(key, `expected a whole number from ${least} to ${most}`);
  };

  const model = text('model', /^\S+$/, "the model's name in the federation", MAX_NAME_BYTES);
  const url = URL.parse(text('url', /^https?:\/\//i, 'a base URL, e.g. http://127.0.0.1:8080/v1'));
  if (url === null) fail('url', 'is not a valid URL');
  if (url.username !== '' || url.password !== '' || url.search !== '' || url.hash !== '')
    fail('url', 'must not contain credentials, a query or a fragment; use apiKeyEnv or apiKeyFile for a key');
  const path = url.pathname.replace(/\/+$/, '');
  if (/\/(completions|embeddings)$/.test(path))
    fail('url', 'names an endpoint; give the base URL, which usually ends in /v1');
  if (!isLoopback(url.hostname)) {
    if (url.protocol !== 'https:')
      fail('url', 'a server that is not on loopback (127.0.0.1, [::1] or localhost) needs https');
    if (!has('region'))
      fail('region', 'a server that is not on loopback must declare its region, e.g. eu/fr');
  }
  const { mayReceivePods = false, reusePrefix = false, silenceSeconds, nodes, capabilities } = json;
  if (capabilities !== undefined && !isCapabilityList(capabilities))
    fail('capabilities', `expected a list of any of ${CAPABILITIES.join(', ')}, e.g. [tools]`);
  if (typeof mayReceivePods !== 'boolean') fail('mayReceivePods', 'expected true or false');
  if (typeof reusePrefix !== 'boolean') fail('reusePrefix', 'expected true or false');
  if (reusePrefix && mayReceivePods && json['server'] !== 'vllm')
    fail(
      'reusePrefix',
      'only server: vllm keeps pod data apart in its cache; remove this key or mayReceivePods',
    );
  if (
    has('silenceSeconds') &&
    !(typeof silenceSeconds === 'number' && silenceSeconds >= 1 && silenceSeconds <= 86_400)
  )
    fail('silenceSeconds', 'expected a number from 1 to 86400');
  if (nodes !== undefined && !isNameList(nodes)) fail('nodes', 'expected a list of node names');
  if (has('apiKeyEnv') && has('apiKeyFile'))
    fail('apiKeyFile', 'give either apiKeyEnv or apiKeyFile, not both');

  return {
    model,
    url: url.origin + path,
    upstreamModel: has('upstreamModel')
      ? text('upstreamModel', /\S/, "the model's name at the server")
      : model,
    type: choice('type', MODEL_TYPES),
    server: choice('server', SERVERS),
    mayReceivePods,
    ...(has('context') && { context: count('context', 2, 100_000_000) }),
    ...(has('slots') && { slots: count('slots', 1, 4_096) }),
    ...(capabilities !== undefined && { capabilities }),
    ...(reusePrefix && { reusePrefix }),
    ...(typeof silenceSeconds === 'number' && { silenceSeconds }),
    ...(has('region') && {
      region: text('region', /^[a-z0-9-]+(\/[a-z0-9-]+)*$/, 'a region, e.g. eu/fr', MAX_NAME_BYTES),
    }),
    ...(has('apiKeyEnv') && {
      apiKeyEnv: text(
        'apiKeyEnv',
        /^[A-Z_][A-Z0-9_]*$/,
        'the name of an environment variable in capitals, e.g. VLLM_API_KEY, not the key itself',
      ),
    }),
    ...(has('apiKeyFile') && { apiKeyFile: text('apiKeyFile', /\S/, 'the path of a file') }),
    ...(nodes !== undefined && { nodes }),
  };
}

function parseFile(path: string): unknown {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new UpstreamConfigError(`${path}: cannot read the upstreams file (${codeOf(error)})`);
  }
  if (bytes.length > MAX_FILE_BYTES) throw new UpstreamConfigError(`${path}: the file is larger than 1 MiB`);
  let source: string;
  try {
    source = decode(bytes);
  } catch {
    throw new UpstreamConfigError(`${path}: the file is not UTF-8 text; save it as UTF-8`);
  }
  // Nodes import this module but read no YAML, so the parser is loaded on demand.
  const { parseDocument } = createRequire(import.meta.url)('yaml') as typeof Yaml;
  const document = parseDocument(source, { merge: true });
  const [error] = document.errors;
  // The parser's own message quotes the line, which may hold a key.
  if (error !== undefined) {
    const problem = error.code.toLowerCase().replaceAll('_', ' ');
    throw new UpstreamConfigError(
      `${path}:${error.linePos?.[0].line ?? 1}: invalid YAML or JSON (${problem})`,
    );
  }
  try {
    return document.toJS();
  } catch {
    throw new UpstreamConfigError(`${path}: a YAML alias is undefined or is used too often`);
  }
}

/** Decodes UTF-8, or UTF-16 with a byte-order mark as Windows PowerShell writes it. */
function decode(bytes: Buffer): string {
  return createDecoder(bytes).decode(bytes);
}

export function isLoopback(hostname: string): boolean {
  return (
    hostname === 'localhost' || hostname === '[::1]' || (isIPv4(hostname) && hostname.startsWith('127.'))
  );
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function objectsIn(list: unknown): Record<string, unknown>[] {
  return Array.isArray(list) ? list.filter(isObject) : [];
}

function isNameList(value: unknown): value is string[] {
  return Array.isArray(value) && value.length > 0 && value.every((name) => typeof name === 'string');
}

function isCapabilityList(value: unknown): value is Capability[] {
  return Array.isArray(value) && value.every((name: Capability) => CAPABILITIES.includes(name));
}

function codeOf(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' ? 'no such file' : (code ?? 'unknown error');
}

function listed(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  return distinct.slice(0, 8).join(', ') + (distinct.length > 8 ? ', ...' : '') || 'none';
}
