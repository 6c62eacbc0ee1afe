import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import { hasIdentity, readIdentity } from '../../live/base/identity.ts';
import { formatKey } from '../../live/base/key-text.ts';
import { readCertificate } from '../../live/http/access/user-certificate.ts';
import { initNode, type InitChoices } from '../../live/host/init.ts';
import { isLoopback } from '../../live/folder/node-config.ts';
import {
  BUILT_IN,
  METRICS_PORT,
  parseEndpoint,
  PEER_PORT,
  PUBLISHED,
  REMOTE,
  USERS_PORT,
  type Endpoint,
} from '../../live/folder/settings-schema.ts';
import { pathIn, SETTINGS_FILE, SettingsError } from '../../live/folder/settings.ts';
import { UsageError } from '../terminal/usage.ts';

export interface InitOptions {
  readonly region: string;
  readonly address: string;
  readonly name?: string;
  readonly roles?: readonly string[];
  readonly listen?: string;
  readonly users?: string;
  readonly certificate?: string;
  readonly certificateKey?: string;
  readonly memberPage?: boolean;
  readonly defaultRegions?: readonly string[];
  readonly metrics?: string;
  readonly admin?: readonly string[];
  readonly podStorage?: string;
  readonly memory?: string;
  readonly model?: readonly string[];
  readonly upstreamModel?: string;
}

const SERVER_URL = /^https?:\/\//i;

/** `watershed node init`. Returns the exit code. */
export function init(folder: string, options: InitOptions): number {
  const { id, name, roles } = createNode(folder, options);
  console.log(`Created the node ${name} (${roles.join(', ')}).`);
  console.log(`  Settings  ${join(folder, SETTINGS_FILE)}`);
  console.log(`  Id        ${id}`);
  console.log('\nStart it, then found a cluster or join one:');
  console.log(`  watershed node start ${folder}`);
  console.log('  watershed cluster found --help');
  console.log(`  watershed node join ${folder} INVITATION`);
  return 0;
}

/** Creates a node's folder. Throws, and writes nothing, if an option is invalid. */
export function createNode(folder: string, options: InitOptions): InitChoices & { readonly id: string } {
  try {
    const choices = choicesOf(options);
    return { ...choices, id: initNode(folder, choices).id };
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    // The file was not written, so its line numbers and excerpts would not help.
    const lines = error.message.split('\n').filter((line) => !/^\s*(\d+ )?\| |^$/.test(line));
    throw new SettingsError(lines.map((line) => line.replace(/^.*node\.yaml:\d+:\d+: /, '')).join('\n'));
  }
}

function choicesOf(options: InitOptions): InitChoices {
  const address = endpointOf('--address', options.address, PEER_PORT);
  const roles = splitLists(options.roles) ?? (address === null ? ['compute'] : NODE_TYPES);
  for (const [flag, value, role] of [
    ['--pod-storage', options.podStorage, 'pod-host'],
    ['--memory', options.memory, 'compute'],
    ['--member-page', options.memberPage, 'gateway'],
    ['--default-regions', options.defaultRegions, 'gateway'],
  ] as const) {
    if (value === undefined) continue;
    if (!roles.includes(role))
      throw new UsageError(`${flag} has no effect on this node; add ${role} to --roles`);
    if (role === 'gateway' && options.users === 'none')
      throw new UsageError(`${flag} has no effect with --users none`);
  }
  // Several nodes of a trial can share one machine if each has its own loopback address.
  const local = address !== null && isLoopback(address.host) ? address.host : null;
  const users = roles.includes('gateway')
    ? (local ?? (address?.host.includes(':') ? '::' : '0.0.0.0'))
    : 'none';
  const userPort = endpointOf('--users', options.users ?? users, USERS_PORT);
  const models = (options.model ?? []).map((pair) => modelOf(pair, roles));
  return {
    name: options.name ?? (hostname().toLowerCase().split('.')[0] || 'node'),
    roles,
    region: options.region,
    address,
    listen: endpointOf('--listen', options.listen ?? 'none', PEER_PORT),
    users: userPort,
    certificate: certificateOf(options, userPort),
    memberPage: options.memberPage === true,
    defaultRegions: splitLists(options.defaultRegions) ?? null,
    metrics: endpointOf('--metrics', options.metrics ?? local ?? '127.0.0.1', METRICS_PORT),
    admins: (options.admin ?? []).map((word) =>
      hasIdentity(word) ? formatKey(readIdentity(word).publicKey) : word.trim(),
    ),
    podStorage: options.podStorage ?? '10GB',
    memory: options.memory ?? '4GB',
    models: Object.fromEntries(models.filter(([, source]) => !SERVER_URL.test(source))),
    upstreams: upstreamsOf(models, options.upstreamModel),
  };
}

/** The files stay where they are, so that the node finds their renewals. */
function certificateOf(
  { certificate, certificateKey }: InitOptions,
  userPort: Endpoint | null,
): InitChoices['certificate'] {
  if (certificate === undefined && certificateKey === undefined) return null;
  if (certificate === undefined || certificateKey === undefined)
    throw new UsageError('give both --certificate and --certificate-key');
  if (userPort === null)
    throw new UsageError(
      '--certificate has no effect without a user port; add gateway to --roles, or give --users',
    );
  const file = pathIn(resolve(), certificate);
  const keyFile = pathIn(resolve(), certificateKey);
  try {
    readCertificate(file, keyFile, ['--certificate', '--certificate-key']);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  return { file, keyFile };
}

function upstreamsOf(
  models: readonly [name: string, source: string][],
  upstreamModel: string | undefined,
): InitChoices['upstreams'] {
  const served = models.filter(([, source]) => SERVER_URL.test(source));
  if (upstreamModel !== undefined && served.length !== 1)
    throw new UsageError(
      '--upstream-model needs exactly one --model NAME=URL; list further servers in node.yaml',
    );
  return served.map(([model, url]) => ({ model, url, upstreamModel: upstreamModel ?? model }));
}

export function splitLists(lists: readonly string[] | undefined): string[] | undefined {
  return lists?.flatMap((list) => list.split(/[\s,]+/)).filter((word) => word !== '');
}

function endpointOf(flag: string, text: string, defaultPort: number): Endpoint | null {
  if (text === 'none') return null;
  const endpoint = parseEndpoint(text, defaultPort);
  if (endpoint !== null) return endpoint;
  throw new UsageError(`${flag} ${text}: expected HOST or HOST:PORT, e.g. 192.0.2.7:${defaultPort}, or none`);
}

/** A path on the command line is relative to the current folder, so it is stored as an absolute path. */
export function modelOf(pair: string, roles: readonly string[]): [name: string, source: string] {
  const [name = '', source = roles.includes('compute') ? PUBLISHED : REMOTE] = pair.split(/=(.+)/s);
  const isPath =
    ![BUILT_IN, PUBLISHED, REMOTE].includes(source) && !source.startsWith('hf:') && !SERVER_URL.test(source);
  return [name, isPath ? pathIn(resolve(), source) : source];
}
