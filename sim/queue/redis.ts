import { isIP } from 'node:net';
import { QueueError, QueueUnreachable } from './errors.ts';
import { PREFIX } from './keys.ts';
import { loadPackages, type Redis } from './packages.ts';

export interface RedisAddress {
  /** Host and port, for messages. Never print `options`, which may contain a password. */
  readonly name: string;
  readonly options: {
    readonly host: string;
    readonly port: number;
    readonly db: number;
    readonly username?: string;
    readonly password?: string;
    readonly tls?: { readonly servername?: string };
  };
}

export interface RetryOptions {
  readonly maxRetriesPerRequest: number | null;
  readonly enableOfflineQueue?: boolean;
  readonly socketTimeout?: number;
}

/** The password variable of redis-cli. It keeps the password off the command line, where other users could read it. */
const PASSWORD = 'REDISCLI_AUTH';

const EXPECTED = 'expected redis://USER:PASSWORD@HOST:PORT, or rediss:// for TLS';

/** Throws a `QueueError` if the URL is invalid. The message omits the URL, which may contain a password. */
export function parseRedisUrl(text: string, environment = process.env): RedisAddress {
  let url: URL;
  let username: string;
  let typedPassword: string;
  try {
    url = new URL(text);
    // `URL` accepts a lone %, which cannot be decoded.
    [username, typedPassword] = [url.username, url.password].map(decodeURIComponent);
  } catch {
    throw new QueueError(
      `${EXPECTED}; in a password, %25 stands for %, %23 for #, %2F for /, %3F for ? and %40 for @`,
    );
  }
  const database = /^\/?(\d{0,4})$/.exec(url.pathname);
  if (!['redis:', 'rediss:'].includes(url.protocol) || url.hostname === '' || database === null)
    throw new QueueError(EXPECTED);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const port = Number(url.port || 6379);
  const password = typedPassword || environment[PASSWORD];
  return {
    name: `${url.hostname}:${port}`,
    options: {
      host,
      port,
      db: Number(database[1]),
      ...(username === '' ? {} : { username }),
      ...(password === undefined ? {} : { password }),
      ...(url.protocol === 'redis:' ? {} : { tls: isIP(host) === 0 ? { servername: host } : {} }),
    },
  };
}

const MAX_BACKOFF_MS = 5_000;
/** The time limit for the first connection and its probe. */
const FIRST_REPLY_MS = 20_000;

/** Replies that a server sends during a failover or a restart. Redis 6 prefixes them with other text if they come from a script. */
const FAILOVER_REPLY = /\b(READONLY|UNBLOCKED|MASTERDOWN|LOADING)\b/;

/** Returns true if a command failed because the server is unreachable or failing over, so that a retry can succeed. */
export function isOutage({ name, message }: Error): boolean {
  if (name === 'ReplyError') return FAILOVER_REPLY.test(message);
  return ['Error', 'AbortError', 'MaxRetriesPerRequestError'].includes(name);
}

/** Return values of ioredis's `reconnectOnError`. */
const RECONNECT = 1;
const RECONNECT_AND_RESEND = 2;

/**
 * Connects to a writable standalone server, or throws a QueueError. After that the client reconnects indefinitely, and reports the start
 * and the end of each outage through `tell`.
 */
export async function connect(
  place: RedisAddress,
  patience: RetryOptions,
  tell: (news: string) => void,
): Promise<Redis> {
  const { ioredis } = await loadPackages();
  let wasReady = false;
  let isGone = false;
  let cause = null as Error | null;
  const reportOutage = (what: string): void => {
    if (!isGone) tell(`Redis at ${place.name} ${what}; retrying`);
    isGone = true;
  };
  const redis = new ioredis.Redis({
    ...place.options,
    connectTimeout: 5_000,
    ...patience,
    lazyConnect: true,
    // The ready check sends INFO, which restricted users may not run. `probe` replaces it.
    enableReadyCheck: false,
    retryStrategy: (times: number) => (wasReady ? Math.min(times * 250, MAX_BACKOFF_MS) : null),
    // A demoted server keeps its connections open. Only a new connection reaches the new primary.
    reconnectOnError: ({ message }: Error) => {
      if (!wasReady || !FAILOVER_REPLY.test(message)) return false;
      reportOutage('is not accepting writes, as in a failover');
      // BullMQ's copies of this connection share this handler. If only a copy failed, this connection will not emit
      // `ready`.
      setTimeout(() => redis.status === 'ready' && void confirmRecovery(), RECHECK_MS).unref();
      return patience.maxRetriesPerRequest === null ? RECONNECT_AND_RESEND : RECONNECT;
    },
  });
  redis.on('error', (error: Error) => {
    cause = error;
  });
  const timer = setTimeout(
    () => redis.stream.destroy(new Error(`no answer within ${FIRST_REPLY_MS / 1_000} s`)),
    FIRST_REPLY_MS,
  );
  try {
    await redis.connect();
    // If SELECT fails, ioredis only emits the error and continues in database 0.
    if (cause?.name === 'ReplyError') throw cause;
    await probe(redis);
  } catch (error) {
    redis.disconnect();
    const reason = cause ?? (error as Error);
    const isTlsError = /CERT|SSL|SIGNATURE/.test(String((reason as NodeJS.ErrnoException).code));
    const isDown = reason.name !== 'ReplyError' && !isTlsError;
    throw new (isDown ? QueueUnreachable : QueueError)(`Redis at ${place.name}: ${explain(reason)}`);
  } finally {
    clearTimeout(timer);
  }
  wasReady = true;
  redis.on('reconnecting', () => reportOutage('is unreachable'));
  let isProbing = false;
  const confirmRecovery = async (): Promise<void> => {
    if (!isGone || isProbing) return;
    isProbing = true;
    isGone = await probe(redis).then(() => false, isOutage);
    isProbing = false;
    if (!isGone) tell(`Redis at ${place.name} is available again`);
  };
  redis.on('ready', () => void confirmRecovery());
  return redis;
}

const RECHECK_MS = 1_000;

/** Deletes two keys that never exist. A replica refuses the write, and a cluster refuses keys from different hash slots. */
async function probe(redis: Redis): Promise<void> {
  await redis.del(`${PREFIX}:probe:a`, `${PREFIX}:probe:b`);
}

/** Returns the error's message, with the remedy if it is known. */
export function explain(error: Error): string {
  const { message } = error;
  if (/^(CROSSSLOT|MOVED|CLUSTERDOWN) |in cluster mode/.test(message))
    return 'cluster mode is not supported; use a standalone server';
  if (message.startsWith('READONLY')) return "this server is a read-only replica; use the primary's URL";
  if (isDenied(error)) return `${message}; give the user the permissions ~${PREFIX}:* +@all -@dangerous`;
  return describe(error);
}

/** Returns true if the user's ACL forbids a command, whether it was sent directly or by a script. */
export function isDenied({ name, message }: Error): boolean {
  return name === 'ReplyError' && /\bNOPERM\b|ACL failure|user executing the script/.test(message);
}

/** The error has no message if every address of a host name failed. */
function describe(error: Error): string {
  return error.message || (error as NodeJS.ErrnoException).code || error.name;
}
