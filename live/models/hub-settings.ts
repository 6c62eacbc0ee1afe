/** The user's settings for the Hugging Face hub: `hf:` sources, and the environment variables of the `huggingface_hub` library. */
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Proxies } from '../base/http-client.ts';
import { findPathError, ModelError } from './file-names.ts';

export interface HubSource {
  /** OWNER/NAME. */
  readonly repository: string;
  /** A branch, a tag or a commit. */
  readonly revision: string;
}

export interface HubSettings {
  /** Without a trailing slash. */
  readonly endpoint: string;
  readonly token: string | undefined;
  readonly cache: string;
  readonly isOffline: boolean;
  /** A request fails after this long without data. */
  readonly timeoutMs: number;
  /** The delay before the first retry. */
  readonly retryMs: number;
  readonly proxies: Proxies;
}

const DEFAULT_ENDPOINT = 'https://huggingface.co';
const DEFAULT_TIMEOUT_SECONDS = 20;
const MAX_TIMEOUT_SECONDS = 3_600;

export function isHubSource(text: string): boolean {
  return text.startsWith('hf:');
}

/** The cache joins owner and name with `--`, so the hub allows neither `--` nor `..` in them. */
export function isRepositoryId(text: string): boolean {
  return /^\w[\w.-]{0,95}\/\w[\w.-]{0,95}$/.test(text) && !/--|\.\./.test(text);
}

/** Parses `hf:OWNER/NAME[@REVISION]`. Throws a ModelError. */
export function parseHubSource(text: string): HubSource {
  const [, repository = '', revision = 'main'] = /^hf:(?:\/\/)?([^@]*?)\/?(?:@(.*))?$/.exec(text) ?? [];
  if (!isRepositoryId(repository) || findPathError(revision) !== null)
    throw new ModelError(`${text}: expected hf:OWNER/NAME[@REVISION], e.g. hf:Xenova/all-MiniLM-L6-v2`);
  return { repository, revision };
}

/** Throws a ModelError, which never quotes the token. */
export function readHubSettings(environment: NodeJS.ProcessEnv = process.env): HubSettings {
  const read = (name: string): string | undefined => environment[name]?.trim() || undefined;
  const readPath = (name: string): string | undefined => read(name)?.replace(/^~(?=$|[/\\])/, homedir());
  const home =
    readPath('HF_HOME') ?? join(readPath('XDG_CACHE_HOME') ?? join(homedir(), '.cache'), 'huggingface');
  const url = URL.parse(read('HF_ENDPOINT') ?? DEFAULT_ENDPOINT);
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password + url.search !== '')
    throw new ModelError(
      `HF_ENDPOINT must be a URL without credentials or a query, e.g. ${DEFAULT_ENDPOINT}`,
    );
  const tokenFile = readPath('HF_TOKEN_PATH') ?? join(home, 'token');
  const givenToken = read('HF_TOKEN') ?? read('HUGGING_FACE_HUB_TOKEN');
  const token = givenToken ?? readTokenFile(tokenFile);
  if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
    throw new ModelError(
      `${givenToken === undefined ? tokenFile : 'HF_TOKEN'} must hold only the access token, without spaces`,
    );
  const seconds = Number(read('HF_HUB_DOWNLOAD_TIMEOUT'));
  const readEitherCase = (name: string): string | undefined => read(name.toLowerCase()) ?? read(name);
  const readProxy = (name: string): string => {
    const proxy = readEitherCase(name) ?? readEitherCase('ALL_PROXY') ?? '';
    return proxy === '' || proxy.includes('://') ? proxy : `http://${proxy}`;
  };
  return {
    endpoint: url.origin + url.pathname.replace(/\/+$/, ''),
    token,
    cache: resolve(readPath('HF_HUB_CACHE') ?? readPath('HUGGINGFACE_HUB_CACHE') ?? join(home, 'hub')),
    isOffline: /^(1|on|yes|true)$/i.test(read('HF_HUB_OFFLINE') ?? ''),
    timeoutMs: 1_000 * (seconds > 0 ? Math.min(seconds, MAX_TIMEOUT_SECONDS) : DEFAULT_TIMEOUT_SECONDS),
    retryMs: 1_000,
    proxies: {
      httpProxy: readProxy('HTTP_PROXY'),
      httpsProxy: readProxy('HTTPS_PROXY'),
      noProxy: readEitherCase('NO_PROXY') ?? '',
    },
  };
}

function readTokenFile(path: string): string | undefined {
  try {
    const bytes = readFileSync(path);
    // Windows PowerShell writes UTF-16. `trim` removes a byte-order mark too.
    return bytes.toString(bytes[0] === 0xff ? 'utf16le' : 'utf8').trim() || undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new ModelError(`cannot read the token file ${path}; check its permissions, or set HF_TOKEN`);
  }
}
