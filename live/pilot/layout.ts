/** Prepares the folders, keys, documents and configurations of a scenario's nodes. */
import { join } from 'node:path';
import type { NodeConfig } from '../../core/schema/config.ts';
import { configureNodes, operatorNames } from '../../sim/base/configure.ts';
import { plainConfig } from '../../core/schema/config.ts';
import type { ResolvedNode, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { ModelFile, Provider } from '../devices/accelerator.ts';
import { CONFIG_FILE, writeNodeConfig, type LiveConfig } from '../node/config.ts';
import { MAX_POD_BYTES } from '../devices/contents.ts';
import { writeDurably } from '../base/durable-file.ts';
import {
  hasIdentity,
  idOfConsole,
  LiveIds,
  openIdentity,
  openUser,
  type Identity,
  type RosterEntry,
} from '../base/identity.ts';
import { JOURNAL_LIMITS, type JournalLimits } from '../devices/journal-ring.ts';
import type { ModelLocation } from '../models/archive.ts';
import type { UpstreamEntry } from '../upstream/config.ts';
import { attestorFolder, keepDocuments, readFounders } from './kept-documents.ts';
import { localModelsOf, upstreamsOf } from './model-locations.ts';
import { HOST } from './ports.ts';
import { withReserve } from '../devices/reserve.ts';

export interface LayoutOptions {
  /** The folder for the nodes' keys, state, journals and logs. It is created if needed. */
  readonly folder: string;
  /** The first node's port, with the others following. By default each node reuses its last port, or takes a free one. */
  readonly basePort?: number;
  /** Default `cpu`. */
  readonly provider?: Provider;
  /** Journal size limit per node. Default 64 MB. */
  readonly journals?: JournalLimits;
  /** Threads that each compute node gives to a model on the CPU. Default 1. */
  readonly cpuThreads?: number;
  /**
   * Maps each model name to an ONNX file, a folder in the hub's layout, or the result of `fetchHubModel`. A model with
   * a `source` needs an entry here or an upstream. Any other model defaults to the built-in n-gram embedding.
   */
  readonly modelFiles?: Readonly<Record<string, string | ModelLocation>>;
  /** OpenAI-compatible servers that compute some models, as `readUpstreamsFile` returns them. */
  readonly upstreams?: readonly UpstreamEntry[];
  /** Changes a node's configuration before it is written. The TLS benchmark uses it to switch TLS on. */
  readonly adjust?: (config: LiveConfig, spec: ResolvedNode) => LiveConfig;
  /** Called with each problem that does not prevent the start. */
  readonly onWarning?: (problem: string) => void;
}

export interface PreparedNode {
  readonly spec: ResolvedNode;
  readonly folder: string;
  readonly config: LiveConfig;
  readonly id: string;
}

/** The model publisher's key folder, relative to the federation's folder. */
export const PUBLISHER_FOLDER = join('publishers', '1');

export function foldersOf({ nodes }: ResolvedScenario, folder: string): string[] {
  return nodes.map(({ name }) => join(folder, 'nodes', name.replaceAll('/', '.')));
}

export function layOut(
  scenario: ResolvedScenario,
  folder: string,
  options: LayoutOptions,
  models: ReadonlyMap<string, ModelLocation>,
  ports: readonly number[] = scenario.nodes.map(() => 0),
): PreparedNode[] {
  const folders = foldersOf(scenario, folder);
  const keys = folders.map(openIdentity);
  const attestors = new Map(
    scenario.clusters.map(({ name }) => [name, openIdentity(attestorFolder(folder, name))]),
  );
  const founders = readFounders(folders);
  const operators = scenario.clusters.flatMap((cluster) =>
    operatorNames(cluster).map((name, i): RosterEntry => {
      const own = join(folder, 'operators', cluster.name, `${i + 1}`);
      // A founder's key may have been moved elsewhere. A new key in its place would found a different cluster.
      const absent = hasIdentity(own) ? undefined : founders.find((one) => one.name === name);
      return absent ?? entryOf(openIdentity(own), name, cluster.name);
    }),
  );
  const publisher = openIdentity(join(folder, PUBLISHER_FOLDER));
  const roster = [
    ...scenario.nodes.map(({ name, cluster }, i) => entryOf(keys[i]!, name, cluster)),
    ...scenario.nodes.flatMap(({ name, cluster, types }, i) =>
      types.includes('gateway') ? [entryOf(openUser(folders[i]!), `user of ${name}`, cluster)] : [],
    ),
    entryOf(publisher, 'publisher of models', ''),
    ...[...attestors].map(([cluster, key]) => entryOf(key, `attestor of ${cluster}`, cluster)),
    ...operators,
  ];
  const ids = new LiveIds(roster);
  if ((scenario.audits ?? []).length > 0)
    options.onWarning?.("the scenario's audits are ignored; they apply only in simulations");
  const configs = keepDocuments(
    scenario,
    configureLive(scenario, ids, keys, attestors, operators, publisher, options.basePort),
    { federation: folder, nodes: folders },
    ids,
    (problem) => options.onWarning?.(problem),
  );
  const assigned = upstreamsOf(scenario, options.upstreams);
  return scenario.nodes.map((spec, i): PreparedNode => {
    const upstreams = assigned.get(spec.name) ?? [];
    const routed = upstreams.map(({ model, region, mayReceivePods }) => ({ model, region, mayReceivePods }));
    const config: LiveConfig = {
      format: 1,
      name: spec.name,
      host: HOST,
      port: ports[i]!,
      provider: options.provider ?? 'cpu',
      ...(options.cpuThreads !== undefined && { cpuThreads: options.cpuThreads }),
      models: localModelsOf(spec, upstreams).map((name): ModelFile => ({ name, ...models.get(name)! })),
      ...(upstreams.length > 0 && { upstreams }),
      roster,
      node: writeNodeConfig({ ...configs[i]!, ...(routed.length > 0 && { upstreams: routed }) }, ids),
      journals: options.journals ?? JOURNAL_LIMITS,
    };
    const adjusted = options.adjust?.(config, spec) ?? config;
    writeConfig(folders[i]!, adjusted);
    return { spec, folder: folders[i]!, config: adjusted, id: keys[i]!.id };
  });
}

/** Builds the configurations, with unsigned drafts of the documents that `keepDocuments` replaces. */
function configureLive(
  scenario: ResolvedScenario,
  ids: LiveIds,
  keys: readonly Identity[],
  attestors: ReadonlyMap<string, Identity>,
  operators: readonly RosterEntry[],
  publisher: Identity,
  basePort?: number,
): NodeConfig[] {
  const cast = {
    nodes: keys.map(({ id }) => ids.peerOf(id)),
    attestors: new Map([...attestors].map(([cluster, { id }]) => [cluster, ids.peerOf(id)])),
    operators: new Map(
      scenario.clusters.map(({ name }) => [
        name,
        operators.filter(({ cluster }) => cluster === name).map(({ id }) => ids.peerOf(id)),
      ]),
    ),
    publishers: [ids.peerOf(publisher.id)],
  };
  // Unknown ports cannot be signed. The transport receives those addresses once all nodes listen.
  const addressOf = (node: ResolvedNode): string =>
    basePort === undefined ? '' : `http://${HOST}:${basePort + scenario.nodes.indexOf(node)}`;
  // `keepDocuments` makes the vouches itself, and a live federation has no auditors.
  const drafted = { ...scenario, vouches: [], audits: [] };
  const configs = configureNodes(drafted, cast, ids, () => '', Date.now() * 1_000, addressOf);
  return configs.map((config) => ({
    ...plainConfig(config),
    manifest: liveManifest(config.manifest),
    // The node fills in its address once it has a port.
    address: '',
    // The launcher supplies the seeds' addresses.
    seeds: config.seeds.map(({ peer }) => ({ peer, address: '' })),
    orderedBy: [ids.peerOf(idOfConsole(ids.idOf(config.manifest.id)))],
    obeysOperators: true,
  }));
}

/** Caps the declared pod size limit, because a pod must fit in one frame. */
function liveManifest(manifest: NodeConfig['manifest']): NodeConfig['manifest'] {
  const { podStorage } = manifest;
  if (podStorage === null) return manifest;
  return {
    ...manifest,
    podStorage: { ...podStorage, maxPodBytes: Math.min(podStorage.maxPodBytes, MAX_POD_BYTES) },
  };
}

function entryOf({ id, publicKey }: Identity, name: string, cluster: string): RosterEntry {
  return { id, name, cluster, publicKey };
}

export function writeConfig(folder: string, config: LiveConfig): void {
  const text = `${JSON.stringify(config, null, 1)}\n`;
  withReserve(folder, () => writeDurably(join(folder, CONFIG_FILE), text));
}
