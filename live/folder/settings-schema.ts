/** The keys of node.yaml. settings.ts checks the rules that span several keys. */
import { isIP } from 'node:net';
import { z } from 'zod';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import {
  bandwidthField,
  choiceField,
  countField,
  durationField,
  flagField,
  listField,
  mapField,
  MODEL,
  sizeField,
  textField,
  patternField,
  regionPath,
} from '../../formats/fields.ts';
import { idOfKeyText } from '../base/key-text.ts';
import { MAX_POD_BYTES } from '../devices/contents.ts';
import { usersSchema } from '../node/users-config.ts';

export const PEER_PORT = 7400;
export const USERS_PORT = 7443;
export const METRICS_PORT = 7490;
export const MIN_POD_STORAGE = 1_000;

/** The sources of a model other than a path or `hf:`. */
export const BUILT_IN = 'built-in';
export const PUBLISHED = 'published';
export const REMOTE = 'remote';

/** The core accepts orders from 16 keys, one of which is the admin socket's. */
const MAX_ADMINS = 15;
/** In bytes per second. It keeps 15 simultaneous transfers above their minimum rate. */
const MIN_UPLOAD_RATE = 62_500;
const NODE_NAME = /^[a-z0-9][a-z0-9._-]{0,62}$/;
const WILDCARDS = ['0.0.0.0', '::'];

export interface Endpoint {
  /** An IPv6 address has no brackets here. */
  readonly host: string;
  readonly port: number;
}

/** Parses `HOST`, `HOST:PORT`, `[IPv6]:PORT` or an https URL without a path. Returns null for anything else. */
export function parseEndpoint(text: string, defaultPort: number): Endpoint | null {
  if (isIP(text) === 6) return { host: text, port: defaultPort };
  const [, name, bracketed, digits] =
    /^(?:https:\/\/)?(?:([\w.-]{1,200})|\[([\da-f:.]+)\])(?::(\d{1,5}))?\/?$/i.exec(text) ?? [];
  const host = (name ?? bracketed)?.toLowerCase();
  const port = digits === undefined ? defaultPort : Number(digits);
  if (host === undefined || port < 1 || port > 65_535) return null;
  // A URL parser would read `7400` or `10.0.1` as an IPv4 address that the author did not mean.
  const isNumeric = bracketed !== undefined || /(^|\.)\d+\.?$/.test(host);
  return isNumeric && isIP(host) === 0 ? null : { host, port };
}

export function formatEndpoint({ host, port }: Endpoint): string {
  return `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
}

function parsedField<T>(expected: string, parse: (text: string) => T | undefined) {
  return z.string({ error: expected }).transform((text, context): T => {
    const value = parse(text);
    if (value !== undefined) return value;
    context.issues.push({ code: 'custom', input: text, message: expected });
    return z.NEVER;
  });
}

const address = parsedField(
  'the HOST:PORT at which other nodes reach this one, e.g. a.example.org:7400, or none',
  (text) => {
    if (text.toLowerCase() === 'none') return null;
    const endpoint = parseEndpoint(text, PEER_PORT);
    return endpoint === null || WILDCARDS.includes(endpoint.host) ? undefined : endpoint;
  },
);

const admin = parsedField(
  'the whole line that `watershed cluster key FOLDER` prints',
  (text) => idOfKeyText(text) ?? undefined,
);

const model = z.preprocess(
  (value) => (typeof value === 'string' ? { source: value } : value),
  mapField('a model', {
    source: textField('its files', `a path, hf:OWNER/NAME, ${BUILT_IN}, ${PUBLISHED} or ${REMOTE}`).min(1),
    file: textField('the graph to use, if the source has several').optional(),
    memory: sizeField('the memory that it takes').default(0),
  }),
);

export const settingsSchema = mapField('a node', {
  name: patternField('its name', NODE_NAME, 'a name of at most 63 lower-case letters, digits and hyphens'),
  roles: listField('its roles', choiceField('a role', NODE_TYPES), 1, 'a list such as [gateway, index]'),
  region: regionPath('where the machine is'),
  maxTrust: choiceField('the highest trust level that it accepts', [
    'experimental',
    'peer',
    'community',
    'verified',
  ]).default('verified'),
  /** Null for a node that only makes outbound connections. */
  address,
  listen: parsedField(
    'HOST:PORT, e.g. 0.0.0.0:7400',
    (text) => parseEndpoint(text, PEER_PORT) ?? undefined,
  ).optional(),
  podStorage: mapField('space for pods', {
    size: sizeField('the total', MIN_POD_STORAGE, undefined, 'at least 1kB'),
    maxPod: sizeField(
      'the largest pod',
      1,
      MAX_POD_BYTES,
      `at most ${MAX_POD_BYTES / 2 ** 30}GiB`,
    ).optional(),
    encryption: flagField('whether the host stores data keys').default(true),
  }).optional(),
  compute: mapField('the accelerator', {
    memory: sizeField('memory for models', 1, undefined, 'more than 0B'),
    provider: choiceField('the device', ['cpu', 'webgpu', 'cuda']).default('cpu'),
    device: countField('the index of the CUDA device', 0, 1_023).optional(),
    threads: countField('CPU threads per model', 1, 1_024).default(1),
    slots: countField('concurrent jobs', 1, 4_096).optional(),
    queue: countField('waiting jobs', 0, 100_000).optional(),
    contextLimit: countField('tokens in a prompt and its answer', 2, 100_000_000).optional(),
    kvCache: sizeField(
      "memory for the KV caches of each language model's running jobs",
      1,
      undefined,
      'more than 0B',
    ).optional(),
    promptCache: sizeField("main memory for each language model's prompt cache").optional(),
    disk: sizeField('space for published models').default(50e9),
    supports: listField(
      'further models that it could run',
      patternField('a model', MODEL, 'a model name in lower case, e.g. acme/chat-v1'),
      0,
      'a list of model names',
    ).default([]),
  }).optional(),
  models: z
    .record(z.string().regex(MODEL).max(128), model, {
      error: ({ code }) =>
        code === 'invalid_key'
          ? 'a model name in lower case, e.g. acme/chat-v1'
          : 'lines of the form NAME: SOURCE, without a leading "- "',
    })
    .default({}),
  upstreams: z.unknown().optional(),
  users: usersSchema.optional(),
  /** The ids of the keys that may manage the node from other machines. */
  admins: listField('the keys that may manage it', admin, 0, 'a list of public keys')
    .max(MAX_ADMINS, { error: `at most ${MAX_ADMINS} keys` })
    .default([]),
  metrics: mapField('the listener for metrics and health checks', {
    host: textField('its interface', 'an address such as 127.0.0.1').default('127.0.0.1'),
    port: countField('its port', 0, 65_535).default(METRICS_PORT),
  }).optional(),
  uploadRate: bandwidthField(
    'the upload limit for bulk data',
    MIN_UPLOAD_RATE,
    undefined,
    'at least 500kbit/s',
  ).optional(),
  journals: sizeField('disk space for journals').default(64e6),
  drainTimeout: durationField('the wait for open requests', 0, 3_600e6, 'at most 1h').default(600e6),
  logLevel: choiceField('the least severe level that is logged', ['info', 'warn', 'error']).default('info'),
});
