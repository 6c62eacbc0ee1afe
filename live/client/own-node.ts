/** Gives orders to a node on this machine through its admin socket, which only the owner of its folder can open. */
import { KINDS } from '../../core/node/protocol.ts';
import {
  expectBody,
  type BodyFor,
  type Kind,
  type BodyOf,
  type Payload,
  payloadOf,
} from '../../core/kernel/payload.ts';
import { REFUSED } from '../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import {
  DiscoveryRefused,
  type Capability,
  type Cluster,
  type ClusterDiscovery,
} from '../node/cluster-discovery.ts';
import { NodeModels, type ModelSync, type ModelVersion } from '../node/model-sync.ts';
import { LiveIds } from '../base/identity.ts';
import { fromJson, toJson } from '../base/json-shape.ts';
import { callAdmin } from '../folder/admin-socket.ts';
import type { ListedModel } from '../http/models/listed-models.ts';
import { rejection } from './caller.ts';
import type { NodeManifest } from './node-manifest.ts';
import { reasonOfJson } from '../../core/wording/reason-shape.ts';

/** Downloads, trials and handovers are slow, and admission waits for operators. */
const ORDER_MS = 24 * 3_600_000;
/** How long a pull waits for gossip to tell the node about an unknown model. */
const NEWS_MS = 10_000;
const POLL_MS = 200;

/** Every method rejects with NodeNotRunning if no node runs in the folder. */
export class OwnNode implements ClusterDiscovery, ModelSync {
  readonly folder: string;
  private readonly ids = new LiveIds([]);

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Returns the node's name and its signed manifest. */
  describe(): Promise<{ name: string; manifest: NodeManifest }> {
    return callAdmin(this.folder, 'GET', '/manifest');
  }

  discoverClusters(): Promise<Cluster[]> {
    return this.discover('discoverClusters');
  }

  /** Joins, or rejoins, the cluster whose documents the node holds. `watershed node join` gives it those documents. */
  joinCluster(
    clusterId: string,
    manifest: Pick<NodeManifest, 'id' | 'type' | 'cluster' | 'region'>,
  ): Promise<void> {
    return this.discover('joinCluster', clusterId, manifest);
  }

  leaveCluster(clusterId: string): Promise<void> {
    return this.discover('leaveCluster', clusterId);
  }

  announceCapabilities(capabilities: readonly Capability[]): Promise<void> {
    return this.discover('announceCapabilities', capabilities);
  }

  async pullModel(modelId: string): Promise<void> {
    await this.awaitRelease(modelId);
    await this.sync((models) => models.pullModel(modelId));
  }

  removeModel(modelId: string): Promise<void> {
    return this.sync((models) => models.removeModel(modelId));
  }

  checkVersion(modelId: string): Promise<ModelVersion> {
    return this.sync((models) => models.checkVersion(modelId));
  }

  updateModel(modelId: string): Promise<void> {
    return this.sync((models) => models.updateModel(modelId));
  }

  async listModels(): Promise<readonly ListedModel[]> {
    return (await callAdmin<{ models: ListedModel[] }>(this.folder, 'GET', '/models')).models;
  }

  /** Waits a short time until the node knows a stable version of the model. Calls `onWait` once if it must wait. */
  async awaitRelease(name: string, onWait?: () => void): Promise<void> {
    for (let waitedMs = 0; waitedMs < NEWS_MS; waitedMs += POLL_MS) {
      if ((await this.listModels()).some((model) => model.name === name && model.stable !== null)) return;
      if (waitedMs === 0) onWait?.();
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  /** Sends a protocol message to the core, and resolves to the reply's body. Rejects with CallFailed on a refusal. */
  async ask<K extends Kind, Reply extends Kind>(
    kind: K,
    body: BodyFor<K>,
    wanted: Reply,
  ): Promise<BodyOf<Reply>> {
    const reply = await this.order(kind, body);
    if (reply.kind !== REFUSED) return expectBody(reply, wanted);
    const { code, detail } = reply.body;
    throw rejection(ERROR_CODES[code], detail, ERROR_CODES[code]);
  }

  private async order<K extends Kind>(kind: K, body: BodyFor<K>): Promise<Payload> {
    const json = { kind, body: toJson(KINDS[kind]!.body, body, (peer) => this.ids.idOf(peer)) };
    const reply = await callAdmin<typeof json>(this.folder, 'POST', '/orders', json, ORDER_MS);
    return payloadOf<Kind>(reply.kind, fromJson(KINDS[reply.kind]!.body, reply.body, this.ids, 'reply'));
  }

  private sync<T>(act: (models: ModelSync) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const models = new NodeModels({
        ask: (kind, body, hear) => void this.order(kind, body).then(hear, reject),
      });
      act(models).then(resolve, reject);
    });
  }

  private async discover<T>(method: keyof ClusterDiscovery, ...words: unknown[]): Promise<T> {
    type Reply = {
      result: T;
      refusal?: [code: string, detail: string, canBeTriedAgain: boolean];
      reason?: unknown;
    };
    const { result, refusal, reason } = await callAdmin<Reply>(
      this.folder,
      'POST',
      `/discovery/${method}`,
      words,
      ORDER_MS,
    );
    if (refusal === undefined) return result;
    const [code, detail, canBeTriedAgain] = refusal;
    throw new DiscoveryRefused(code, reasonOfJson(detail, reason), canBeTriedAgain);
  }
}
