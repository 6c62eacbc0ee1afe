/** Combines a node's settings with its signed documents into the configuration that `LiveNode` runs. */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import type { Peer } from '../../core/kernel/peers.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import type { Manifest } from '../../core/schema/manifest.ts';
import { idOfConsole, openUser, type Identity, type LiveIds } from '../base/identity.ts';
import type { ModelFile } from '../devices/accelerator.ts';
import { MAX_VERSION_BYTES } from '../devices/contents.ts';
import { JOURNAL_LIMITS } from '../devices/journal-ring.ts';
import { writeNodeConfig, type Launch, type LiveConfig } from '../node/config.ts';
import type { Documents } from './documents.ts';
import { formatEndpoint, PUBLISHED, REMOTE, type Endpoint } from './settings-schema.ts';
import type { NodeSettings } from './settings.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';

const DEFAULT_SLOTS = 8;

export interface NodeParts {
  readonly folder: string;
  readonly identity: Identity;
  readonly settings: NodeSettings;
  /** Read with `ids`. */
  readonly documents: Documents;
  readonly ids: LiveIds;
  readonly models: readonly ModelFile[];
}

export function liveConfigOf(
  { folder, identity, settings, documents, ids, models }: NodeParts,
  launch?: Launch,
): LiveConfig {
  const { name, roles, compute, upstreams, users } = settings;
  const { cluster } = documents.genesis;
  const keys: [Identity, string][] = [[identity, name]];
  if (roles.includes('gateway')) keys.push([openUser(folder), `user of ${name}`]);
  const listed = Object.entries(settings.models);
  const known = new Map(documents.models.map((model) => [model.name, model.requiredMemoryBytes]));
  for (const { model } of upstreams) known.set(model, known.get(model) ?? 0);
  for (const [model, { source, memory }] of listed)
    if (source !== PUBLISHED) known.set(model, memory || (known.get(model) ?? 0));
  const slots = compute === undefined ? 1 : (compute.slots ?? DEFAULT_SLOTS);
  const node: NodeConfig = {
    ...documents,
    manifest: manifestOf(settings, cluster, ids.peerOf(identity.id)),
    address: addressOf(settings),
    orderedBy: [idOfConsole(identity.id), ...settings.admins].map((id) => ids.peerOf(id)),
    audits: [],
    auditors: [],
    detector: 'swim',
    indexNodes: [],
    models: [...known].map(([model, requiredMemoryBytes]) => ({ name: model, requiredMemoryBytes })),
    installedModels: [...models.map((model) => model.name), ...upstreams.map(({ model }) => model)].sort(),
    wantedModels: listed.filter(([, { source }]) => source === PUBLISHED).map(([model]) => model),
    modelDiskBytes: compute?.disk ?? 50e9,
    slots,
    queueLimit: compute === undefined ? 0 : (compute.queue ?? 16),
    isQueueElastic: compute?.queue === undefined,
    obeysOperators: launch !== undefined,
  };
  const config: LiveConfig = {
    name,
    ...(listenerOf(settings) ?? { host: '127.0.0.1', port: 0 }),
    ...(users !== undefined && { users }),
    ...(settings.uploadRate !== undefined && { uploadBytesPerSecond: settings.uploadRate }),
    provider: compute?.provider ?? 'cpu',
    cpuThreads: compute?.threads ?? 1,
    ...(compute?.promptCache !== undefined && { promptCacheBytes: compute.promptCache }),
    ...(compute?.device !== undefined && { device: compute.device }),
    ...(compute?.contextLimit !== undefined && { contextLimit: compute.contextLimit }),
    ...(compute?.kvCache !== undefined && { kvCacheBytes: compute.kvCache, kvCacheSlots: slots }),
    models,
    ...(upstreams.length > 0 && withUpstreamSlots(settings)),
    roster: keys.map(([{ id, publicKey }, label]) => ({ id, name: label, cluster, publicKey })),
    node: writeNodeConfig(node, ids),
    journals: { ...JOURNAL_LIMITS, bytes: settings.journals },
  };
  if (launch === undefined) return config;
  const port = Number(new URL(launch.userUrls[identity.id]!).port);
  const { allowedOrigins, defaultRegions, truncate, memberPage } = users ?? {};
  return {
    ...config,
    launch,
    name: launch.roster.find(({ id }) => id === identity.id)!.name,
    roster: launch.roster,
    // An anonymous port is on loopback, whatever node.yaml says.
    users: {
      host: '127.0.0.1',
      port,
      hostnames: [],
      plainHttp: true,
      allowedOrigins,
      defaultRegions,
      truncate,
      memberPage,
    },
    journals: { bytes: settings.journals, parts: launch.journalParts },
  };
}

/**
 * On a node without local models, `compute.slots` is the default for its upstreams' `slots`. The default value is no
 * statement about a server, even where node.yaml spells it out.
 */
function withUpstreamSlots({ compute, models, upstreams }: NodeSettings): Partial<LiveConfig> {
  const slots = compute?.slots;
  const hasLocalModel = Object.values(models).some(({ source }) => source !== REMOTE);
  if (slots === undefined || hasLocalModel) return { upstreams };
  if (slots === DEFAULT_SLOTS) return { upstreams, unusedSlots: slots };
  return { upstreams: upstreams.map((upstream) => ({ slots, ...upstream })) };
}

function manifestOf(settings: NodeSettings, cluster: string, id: Peer): Manifest {
  const { roles, region, podStorage, compute, models, upstreams } = settings;
  const supported = Object.keys(models).filter((name) => models[name]!.source !== REMOTE);
  return {
    id,
    types: roles,
    cluster,
    region,
    podStorage:
      podStorage === undefined
        ? null
        : {
            availableBytes: podStorage.size,
            maxPodBytes: podStorage.maxPod ?? Math.min(MAX_VERSION_BYTES, Math.floor(podStorage.size / 10)),
            encryption: podStorage.encryption,
          },
    compute:
      compute === undefined
        ? null
        : {
            gpuMemoryBytes: compute.memory,
            supportedModels: [
              ...new Set([...supported, ...compute.supports, ...upstreams.map(({ model }) => model)]),
            ].sort(),
          },
    claimedTrust: TRUST_LEVELS.indexOf(settings.maxTrust),
    unknown: [],
  };
}

/** Returns the address that the node announces: `https://HOST:PORT`, or NO_ADDRESS. */
export function addressOf({ address }: NodeSettings): string {
  return address === null ? NO_ADDRESS : `https://${formatEndpoint(address)}`;
}

/** Returns the peer port's endpoint, or null. The default is all interfaces, unless the node's address is loopback. */
export function listenerOf({ address, listen }: NodeSettings): Endpoint | null {
  if (listen !== undefined || address === null) return listen ?? null;
  if (isLoopback(address.host)) return address;
  return { host: wildcardFor(address.host), port: address.port };
}

/** Returns the ports on which a node listens, each with its key in node.yaml. */
export function portsOf(settings: NodeSettings): (Endpoint & { readonly key: string })[] {
  const { users, metrics, listen } = settings;
  const wanted = Object.entries({
    [listen === undefined ? 'address' : 'listen']: listenerOf(settings),
    users,
    metrics,
  });
  return wanted.flatMap(([key, at]) => (at ? [{ key, host: at.host, port: at.port }] : []));
}

/** Returns the address for listening on all interfaces. A name may have records of both families, and `::` accepts both. */
function wildcardFor(host: string): string {
  // `os.networkInterfaces` would need netlink sockets, which a hardened service may not open.
  const hasIpv6 = process.platform !== 'linux' || existsSync('/proc/self/net/if_inet6');
  return isIP(host) === 6 || (isIP(host) === 0 && hasIpv6) ? '::' : '0.0.0.0';
}

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'));
}
