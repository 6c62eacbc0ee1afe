/** Creates a node's folder, with its key and a commented node.yaml. */
import { chmodSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { makeFolderDurably, writeOnceDurably } from '../base/durable-file.ts';
import { openIdentity, type Identity } from '../base/identity.ts';
import { formatEndpoint, type Endpoint } from '../folder/settings-schema.ts';
import { parseSettings, SETTINGS_FILE, SettingsError } from '../folder/settings.ts';
import type { UpstreamConfig } from '../upstream/config.ts';

export interface InitChoices {
  readonly name: string;
  readonly roles: readonly string[];
  readonly region: string;
  readonly address: Endpoint | null;
  readonly listen: Endpoint | null;
  readonly users: Endpoint | null;
  /** The user port's PEM files, or null for a self-signed certificate. */
  readonly certificate: { readonly file: string; readonly keyFile: string } | null;
  readonly memberPage: boolean;
  readonly defaultRegions: readonly string[] | null;
  readonly metrics: Endpoint | null;
  /** Public keys, as `formatKey` writes them. */
  readonly admins: readonly string[];
  /** Sizes with their units. They apply only to a node with the matching role. */
  readonly podStorage: string;
  readonly memory: string;
  /** Sources by model name. */
  readonly models: Readonly<Record<string, string>>;
  readonly upstreams: readonly Pick<UpstreamConfig, 'model' | 'url' | 'upstreamModel'>[];
}

/** Throws SettingsError, and writes nothing, if a choice is invalid or the folder is in use. */
export function initNode(folder: string, choices: InitChoices): Identity {
  const path = join(folder, SETTINGS_FILE);
  const taken = new SettingsError(`${path} already exists; edit it, or choose another folder`);
  if (existsSync(path)) throw taken;
  // A mounted volume may hold lost+found, and a key is left if an earlier attempt was interrupted.
  const others = existsSync(folder) ? readdirSync(folder) : [];
  if (others.some((name) => !/^(\..*|lost\+found|key\.pem)$/.test(name)))
    throw new SettingsError(`${folder} is not empty; a node needs a folder of its own`);
  const text = settingsText(choices);
  parseSettings(text, folder);
  makeFolderDurably(folder);
  chmodSync(folder, 0o700);
  const identity = openIdentity(folder);
  if (!writeOnceDurably(path, text)) throw taken;
  return identity;
}

function settingsText(choices: InitChoices): string {
  const { name, roles, region, address, listen, users, metrics, admins, podStorage, memory } = choices;
  const { certificate, upstreams } = choices;
  const regions = `defaultRegions: [${(choices.defaultRegions ?? ['eu']).map(yaml).join(', ')}]`;
  const models = Object.entries(choices.models).map(
    ([model, source]) => `  ${yaml(model)}: ${yaml(source)}\n`,
  );
  return `# The settings of one Watershed node. Paths are relative to this folder.
# Restart the node after a change. \`watershed node status\` checks this file.

name: ${yaml(name)}

# Any of gateway, index, bridge, compute and pod-host.
roles: [${roles.map(yaml).join(', ')}]

# Where this machine is. Requests and pods that are limited to a region rely
# on it. It must lie inside the cluster's region.
region: ${yaml(region)}

# Where other nodes reach this one, over mutual TLS. A compute node behind NAT
# can use "none", and then makes outbound connections only.
address: ${address === null ? 'none' : yaml(formatEndpoint(address))}
# The local interface and port, if they differ from the address.
${section(listen !== null, `listen: ${yaml(formatEndpoint(listen ?? { host: '0.0.0.0', port: 7400 }))}`)}

# Space for personal data (role pod-host).
${section(
  roles.includes('pod-host'),
  `podStorage:
  size: ${yaml(podStorage)}`,
)}

# The device that runs models (role compute).
${section(
  roles.includes('compute'),
  `compute:
  memory: ${yaml(memory)}
  provider: cpu # or webgpu or cuda
  threads: 1 # CPU threads per model
  # slots: 8 # concurrent requests for local models, which run in batches
  # queue: 16 # a fixed limit on waiting requests; by default, 20s of work
  # contextLimit: 8192 # tokens per request; by default, the model's limit
  # kvCache: 4GB # memory for each language model's running requests
  promptCache: 1GB # main memory per language model
  disk: 50GB # space for published models`,
)}

# Models by name. A gateway accepts requests for the models that are listed
# here or published in the cluster.
models:
${models.join('')}  # acme/chat-v1: /srv/models/chat # a folder or an .onnx file
  # acme/chat-v2: hf:OWNER/NAME # downloaded once; see node update-model
  # acme/chat-v3: published # follows the cluster's stable version
  # acme/chat-v4: remote # other nodes run it
  # acme/embed-v1: built-in # a small embedding model for tests

# OpenAI-compatible servers that compute models for this node (role compute).
${upstreams.length > 0 ? `upstreams:${upstreams.map(upstreamText).join('')}` : UPSTREAMS_EXAMPLE}

# The HTTPS port for users and operators. Without certificate files, the node
# makes a self-signed certificate, users-cert.pem. SIGHUP reloads the files.
${section(
  users !== null,
  `users:
  host: ${yaml(users?.host ?? '0.0.0.0')}
  port: ${users?.port ?? 7443}
  hostnames: [${address === null ? '' : JSON.stringify(address.host)}] # the names that clients use
  ${section(choices.defaultRegions !== null, regions)} # for requests and new API keys that name no regions
  ${section(choices.memberPage, 'memberPage: true')} # on a gateway, serve a web page for members at /member/
  # allowedOrigins: [https://chat.example.org] # web pages that may call /openai
  # truncate: [acme/embed-v1] # embedding models whose long inputs are cut
  ${section(certificate !== null, `certificateFile: ${yaml(certificate?.file ?? 'fullchain.pem')}`)}
  ${section(certificate !== null, `keyFile: ${yaml(certificate?.keyFile ?? 'privkey.pem')}`)}
  # proxy: [127.0.0.1] # instead, a reverse proxy that terminates TLS`,
)}

# The keys that may manage this node through a gateway, e.g. with
# \`model pull\` or \`pod release\`. \`watershed cluster key\` prints a key.
${admins.length > 0 ? ['admins:', ...admins.map(yaml)].join('\n  - ') : '# admins: []'}

# The port for /metrics, /healthz and /readyz. It has no authentication.
${section(
  metrics !== null,
  `metrics:
  host: ${yaml(metrics?.host ?? '127.0.0.1')}
  port: ${metrics?.port ?? 7490}`,
)}

# uploadRate: 4Mbit/s # limit for files and models; the default is no limit
# journals: 64MB # disk space for replayable journals; 0B disables them
# drainTimeout: 10min # how long open requests may take after SIGTERM
# logLevel: info # or warn or error
`;
}

const UPSTREAMS_EXAMPLE = `# upstreams:
#   - model: acme/chat-v5
#     url: http://127.0.0.1:8080/v1
#     apiKeyFile: upstream.key`;

function upstreamText({ model, url, upstreamModel }: InitChoices['upstreams'][number]): string {
  return `
  - model: ${yaml(model)}
    url: ${yaml(url)}
    upstreamModel: ${yaml(upstreamModel)}
    # apiKeyFile: upstream.key
    # slots: 4 # requests that the server runs at once; by default, asked or assumed
    # context: 32768 # tokens per request; by default, asked or chosen`;
}

/** Comments out a section that the node does not use, so that it still serves as an example. */
function section(isUsed: boolean, text: string): string {
  return isUsed ? text : text.replace(/^/gm, '# ');
}

/** Formats a string as a YAML scalar on one line. */
function yaml(text: string): string {
  const plain = stringify(text, { lineWidth: 0 }).trimEnd();
  return /[\n,[\]{}]/.test(plain) ? JSON.stringify(text) : plain;
}
