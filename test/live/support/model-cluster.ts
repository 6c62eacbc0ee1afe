import { statSync, writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { join } from 'node:path';
import { expect } from 'chai';
import { READY } from '../../../core/node/node-state.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { Caller } from '../../../live/client/caller.ts';
import { FEATURE_COUNT, INPUT_NAME } from '../../../live/devices/embedding-model.ts';
import { packModel } from '../../../live/models/model-files.ts';
import { layOut, PUBLISHER_FOLDER, type PreparedNode } from '../../../live/pilot/layout.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import type { LiveNode } from '../../../live/node/live-node.ts';
import { modelSyncOf } from '../../../live/pilot/model-sync.ts';
import { encodeModel, type GraphNode } from '../../../live/models/onnx-writer.ts';
import { Publisher, type Description, type Release } from '../../../live/client/publisher.ts';
import type { NodeModels } from '../../../live/node/model-sync.ts';
import type { ResolvedNode } from '../../../sim/scenario/resolved.ts';
import type { TestEnvelope } from '../../support/test-envelope.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from './pilot.ts';
import type { NodeHost } from '../../../live/host/node-host.ts';
import { startInProcess } from './local-nodes.ts';

export const MODEL = 'lifeos/sense-maker-v1';
/** Just large enough to be stored as a file and fetched separately, so that small models have many chunks. */
export const CHUNK_BYTES = 1_114_112;

/** Short periods for downloads and trials, to keep the tests fast. */
const QUICK: Partial<Parameters> = {
  modelRoundUs: 300_000,
  pullWaitUs: 200_000,
  pullWaitMostUs: 1_000_000,
  chunkUs: 5_000_000,
  trialUs: 4_000_000,
  keepCopyUs: 4_000_000,
  // These models answer in under a millisecond, so on a busy machine one stall would make a good version look slow.
  trialSlowPpm: 100_000_000,
};

/**
 * Writes a model of at least `leastBytes` with the signature that accelerators expect. It is a stack of
 * layers with pseudo-random weights.
 */
export function writeModel(path: string, leastBytes: number, seed = 1): void {
  const weights = FEATURE_COUNT * FEATURE_COUNT;
  const layers = Math.ceil(leastBytes / (4 * weights));
  let word = seed;
  const draw = (): number => {
    word = (Math.imul(word, 1_664_525) + 1_013_904_223) >>> 0;
    return (word / 2 ** 32 - 0.5) / 8;
  };
  const initializers = Array.from({ length: layers }, (_, i) => ({
    name: `weights-${i}`,
    shape: [FEATURE_COUNT, FEATURE_COUNT],
    data: Float32Array.from({ length: weights }, draw),
  }));
  const nodes: GraphNode[] = initializers.flatMap(({ name }, i) => [
    {
      name: `mix-${i}`,
      operator: 'MatMul',
      inputs: [i === 0 ? INPUT_NAME : `h-${i}`, name],
      outputs: [`m-${i}`],
    },
    {
      name: `squash-${i}`,
      operator: 'Tanh',
      inputs: [`m-${i}`],
      outputs: [i === layers - 1 ? 'output' : `h-${i + 1}`],
    },
  ]);
  writeGraph(path, initializers, nodes);
}

/** Writes a model that loads and passes the check with an empty text, but returns NaN for any other text. */
export function writeWrongModel(path: string): void {
  writeGraph(
    path,
    [],
    [
      { name: 'negate', operator: 'Neg', inputs: [INPUT_NAME], outputs: ['negated'] },
      { name: 'root', operator: 'Sqrt', inputs: ['negated'], outputs: ['output'] },
    ],
  );
}

function writeGraph(
  path: string,
  initializers: { name: string; shape: number[]; data: Float32Array }[],
  nodes: GraphNode[],
): void {
  const shape = ['batch', FEATURE_COUNT];
  const graph = {
    name: 'test',
    description: '',
    inputs: [{ name: INPUT_NAME, shape }],
    outputs: [{ name: 'output', shape }],
    initializers,
    nodes,
  };
  writeFileSync(path, encodeModel(graph));
}

/** Returns the publisher's description of a test version. */
export function versionDescription(version: number, changes: Partial<Description> = {}): Description {
  return {
    name: MODEL,
    version,
    licence: 'Apache-2.0',
    purpose: 'SenseMaking stage execution',
    approvals: [],
    requiredMemoryBytes: 1e9,
    regions: ['eu'],
    keptIn: [],
    chunkBytes: CHUNK_BYTES,
    ...changes,
  };
}

export interface ModelClusterNode {
  readonly name: string;
  readonly host: NodeHost;
  readonly live: LiveNode;
  readonly models: NodeModels;
  readonly url: string;
}

/** A federation of live nodes in this process, with a model publisher. */
export class ModelCluster {
  readonly folder: string;
  readonly nodes: readonly ModelClusterNode[];
  /** Errors that the nodes reported. */
  readonly failed: readonly Error[];
  /** Names of the peers that a node caught sending corrupt content. */
  readonly lies: string[];
  /** Nodes that are prepared but not started, so that the test can run them itself. */
  readonly apart: readonly PreparedNode[];

  /** Starts the nodes. `wrap` can intercept a node's HTTP handler to make it misbehave. */
  static async open(
    specs: ResolvedNode[],
    peerings: [string, string][] = [],
    wrap: (name: string, listener: RequestListener) => RequestListener = (_name, listener) => listener,
    apart: readonly string[] = [],
  ): Promise<ModelCluster> {
    const folder = makeFolder();
    const pilot = pilotOf(specs, peerings);
    const scenario = { ...pilot, parameters: { ...pilot.parameters, ...QUICK } };
    const members = await layOut(scenario, { folder });
    const failed: Error[] = [];
    const lies: string[] = [];
    const nodes: ModelClusterNode[] = [];
    const isApart = ({ spec }: PreparedNode): boolean => apart.includes(spec.name);
    for (const member of members.filter((one) => !isApart(one))) {
      const { name } = member.spec;
      const host = await startInProcess(member, failed, {
        onNoted: (envelope: TestEnvelope) => {
          const adversary = nodes.find((one) => one.name === name)?.live.adversaryIn(envelope);
          if (adversary) lies.push(adversary);
        },
      });
      const { live, console } = host.runtime!;
      live.handler = wrap(name, live.handler);
      nodes.push({ name, host, live, models: modelSyncOf(console), url: member.url });
    }
    // Wait for full membership, because nodes send no requests to unknown peers.
    const clusterOf = ({ live }: ModelClusterNode): string => live.driver.node.config.manifest.cluster;
    const isReady = (one: ModelClusterNode): boolean => {
      const { phase, membership } = one.live.driver.node;
      const clusterNodes = nodes.filter((other) => clusterOf(other) === clusterOf(one));
      return phase === READY && membership!.table.liveCount === clusterNodes.length;
    };
    expect(await until(() => nodes.every(isReady), 20_000)).to.equal(true);
    return new ModelCluster(folder, nodes, failed, lies, members.filter(isApart));
  }

  private constructor(
    folder: string,
    nodes: ModelClusterNode[],
    failed: Error[],
    lies: string[],
    apart: readonly PreparedNode[],
  ) {
    this.apart = apart;
    this.folder = folder;
    this.nodes = nodes;
    this.failed = failed;
    this.lies = lies;
  }

  node(name: string): ModelClusterNode {
    return this.nodes.find((node) => node.name.endsWith(`/${name}`))!;
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Uploads a version to a node, and marks it as stable if `isPointed` is true. */
  async publish(
    to: string,
    path: string,
    described: Description,
    before: { sequence: number; id: string } | null,
    isPointed = true,
  ): Promise<Release> {
    const caller = await Caller.open(this.node(to).url, openIdentity(this.path(PUBLISHER_FOLDER)));
    try {
      const publisher = new Publisher(caller);
      // The file is not checked, so that tests can publish one that nodes must refuse.
      const files = [{ name: 'model.onnx', size: statSync(path).size, content: path }];
      const release = await publisher.release(packModel({ graph: 'model.onnx', files }), described);
      await publisher.bring(release);
      if (isPointed) publisher.point(described.name, release.id, before);
      // These messages have no reply, so wait for their effect before closing the connection.
      await publisher.listed(release.entry.name, release.id, isPointed);
      return release;
    } finally {
      caller.close();
    }
  }

  /** Returns the version that a node runs, or 0 if it runs none. */
  async versionAt(name: string): Promise<number> {
    return (await this.node(name).models.checkVersion(MODEL)).installedVersion;
  }

  /** Returns true if the node has stored all chunks of its current version. */
  isWhole(name: string): boolean {
    const { models } = this.node(name).live.driver.node;
    return models?.held.get(models.currents.get(MODEL)?.id ?? '')?.isWhole === true;
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map(({ host }) => host.stop()));
    removeFolder(this.folder);
    expect(this.failed).to.deep.equal([]);
  }
}

export function modelClusterNode(name: string, region = 'eu/fr'): ResolvedNode {
  return { ...pilotNode(name, region, ['compute']), compute: { gpuMemoryBytes: 24e9, supportedModels: [] } };
}
