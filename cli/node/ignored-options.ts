/** Compares the options of a repeated `node start` with node.yaml, which takes precedence over them. */
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { hasIdentity, readIdentity } from '../../live/base/identity.ts';
import { idOfKeyText } from '../../live/base/key-text.ts';
import {
  METRICS_PORT,
  parseEndpoint,
  PEER_PORT,
  settingsSchema,
  USERS_PORT,
  type Endpoint,
} from '../../live/folder/settings-schema.ts';
import { pathIn, type NodeSettings } from '../../live/folder/settings.ts';
import { modelOf, splitLists, type InitOptions } from './init.ts';

/** The setting in node.yaml that corresponds to an option, and a test of whether it has the option's value. */
type Comparisons = {
  readonly [Name in keyof InitOptions]-?: readonly [
    setting: string,
    isSame: (value: NonNullable<InitOptions[Name]>) => boolean,
  ];
};

/** Returns each given option whose value differs from the stored one, with the setting that overrides it. */
export function listIgnoredOptions(
  folder: string,
  settings: NodeSettings,
  options: Partial<InitOptions>,
): { readonly option: string; readonly setting: string }[] {
  return Object.entries(comparisonsOf(folder, settings)).flatMap(([option, [setting, isSame]]) => {
    const value = options[option as keyof InitOptions];
    return value === undefined || isSame(value as never) ? [] : [{ option, setting }];
  });
}

function comparisonsOf(folder: string, settings: NodeSettings): Comparisons {
  const { users, upstreams } = settings;
  const { compute, podStorage } = settingsSchema.shape;
  const isSameFile = (given: string, stored: string | undefined): boolean =>
    stored !== undefined && pathIn(resolve(), given) === pathIn(folder, stored);
  const hasModel = (pair: string): boolean => {
    const [name, source] = modelOf(pair, settings.roles);
    const upstream = upstreams.find(({ model }) => model === name);
    return source === (upstream?.url ?? settings.models[name]?.source);
  };
  const isAdmin = (word: string): boolean =>
    settings.admins.includes(hasIdentity(word) ? readIdentity(word).id : (idOfKeyText(word.trim()) ?? ''));
  return {
    name: ['`name`', (name) => name === settings.name],
    region: ['`region`', (region) => region === settings.region],
    roles: ['`roles`', (roles) => isSameList(roles, settings.roles)],
    address: ['`address`', (text) => isSameEndpoint(text, PEER_PORT, settings.address)],
    listen: ['`listen`', (text) => isSameEndpoint(text, PEER_PORT, settings.listen)],
    users: ['`users`', (text) => isSameEndpoint(text, USERS_PORT, users)],
    metrics: ['`metrics`', (text) => isSameEndpoint(text, METRICS_PORT, settings.metrics)],
    certificate: ['`users.certificateFile`', (file) => isSameFile(file, users?.certificateFile)],
    certificateKey: ['`users.keyFile`', (file) => isSameFile(file, users?.keyFile)],
    memberPage: ['`users.memberPage`', (isOn) => isOn === users?.memberPage],
    defaultRegions: [
      '`users.defaultRegions`',
      (regions) => isSameList(regions, users?.defaultRegions ?? [settings.region]),
    ],
    admin: ['`admins`', (words) => words.every(isAdmin)],
    podStorage: [
      '`podStorage.size`',
      (size) => (podStorage.safeParse({ size }).data?.size ?? NaN) === settings.podStorage?.size,
    ],
    memory: [
      '`compute.memory`',
      (memory) => (compute.safeParse({ memory }).data?.memory ?? NaN) === settings.compute?.memory,
    ],
    model: ['`models` or `upstreams`', (pairs) => pairs.every(hasModel)],
    upstreamModel: [
      '`upstreamModel`',
      (name) => upstreams.some(({ upstreamModel }) => upstreamModel === name),
    ],
  };
}

function isSameList(given: readonly string[], stored: readonly string[]): boolean {
  return isDeepStrictEqual(new Set(splitLists(given)), new Set(stored));
}

function isSameEndpoint(text: string, defaultPort: number, stored: Endpoint | null = null): boolean {
  if (stored === null) return text === 'none';
  const given = parseEndpoint(text, defaultPort);
  return given?.host === stored.host && given.port === stored.port;
}
