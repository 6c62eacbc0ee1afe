/** Finds the nodes and the key that a `model` subcommand uses: in a local federation, behind a gateway, or in a node's folder. */
import { join } from 'node:path';
import { readIdentity, type Identity } from '../../../live/base/identity.ts';
import { Caller, readCard } from '../../../live/client/caller.ts';
import { listMembers } from '../../../live/client/members.ts';
import { OwnNode } from '../../../live/client/own-node.ts';
import { listModelsAt, listModelsWithRoutes } from '../../../live/client/publisher.ts';
import { callAdmin } from '../../../live/folder/admin-socket.ts';
import type { ListedModel, ModelListing } from '../../../live/http/models/listed-models.ts';
import { findRunningFederation, readNodes, type ListedNode } from '../../../live/pilot/federation-file.ts';
import { PUBLISHER_FOLDER } from '../../../live/pilot/layout.ts';
import { UsageError } from '../../terminal/usage.ts';
import { gatewaysIn, matchesNodeName, isNodeFolder } from '../../connection/targets.ts';

export interface ModelTarget {
  readonly federation?: string;
  readonly node?: string;
  readonly key?: string;
  readonly json?: boolean;
  readonly yes?: boolean;
}

export interface ModelNode extends ListedNode {
  /** Present if the node is reached through its admin socket. */
  readonly own?: OwnNode;
}

interface NodeListing extends ModelListing {
  readonly node: ModelNode;
}

const RUNS = 'runs';
/** Node types that hold a model registry. */
const REGISTRY_TYPES: readonly string[] = ['compute', 'bridge', 'gateway'];

export class ModelNodes {
  readonly all: readonly ModelNode[];
  /** The key that signs read requests, if the user gave one. */
  readonly reader: Identity | null;
  private readonly where: ModelTarget;
  private readonly folder: string | null;

  static async find(where: ModelTarget): Promise<ModelNodes> {
    const { federation, node, key } = where;
    const gateways = gatewaysIn(federation);
    const reader = key === undefined ? null : readIdentity(key);
    if (node !== undefined && isNodeFolder(node)) {
      const own = new OwnNode(node);
      const { name, manifest } = await own.describe();
      const members = gateways === null || reader === null ? [] : await listMembers(gateways, reader);
      const others = members.filter(({ id }) => id !== manifest.id);
      return new ModelNodes(where, null, reader, [{ name, types: manifest.type, url: node, own }, ...others]);
    }
    const folder = gateways === null ? (federation ?? findRunningFederation(RUNS)) : null;
    if (node?.includes('://') === true)
      return new ModelNodes(where, folder, reader, [{ name: node, types: ['compute'], url: node }]);
    if (gateways !== null) {
      const members = await listMembers(gateways, reader);
      const inOrder = members.toSorted((left, right) => Number(right.isAlive) - Number(left.isAlive));
      return new ModelNodes(where, null, reader, inOrder);
    }
    const nodes = folder === null ? null : readNodes(folder);
    if (nodes !== null) return new ModelNodes(where, folder, reader, nodes);
    throw new UsageError(
      `no live federation runs in ${federation ?? `${RUNS}/`}; start one with watershed live <file>, or name a gateway with --gateway`,
    );
  }

  private constructor(
    where: ModelTarget,
    folder: string | null,
    reader: Identity | null,
    all: readonly ModelNode[],
  ) {
    this.where = where;
    this.folder = folder;
    this.reader = reader;
    this.all = all;
  }

  /** Returns the node given by --node, or else the first compute node. */
  target(): ModelNode {
    const { node } = this.where;
    const found =
      node === undefined
        ? this.all.find(({ types }) => types.includes('compute'))
        : this.all.find(
            (one) =>
              one.url === node || (this.folder === null ? matchesNodeName(one, node) : one.name === node),
          );
    if (found !== undefined) return found;
    const names = this.all.map(({ name }) => name).join(', ');
    throw new UsageError(
      node === undefined
        ? 'the federation has no compute node'
        : `unknown node ${node}; the nodes are ${names}`,
    );
  }

  modelsAt({ url, own }: ModelNode = this.target()): Promise<readonly ListedModel[]> {
    return own?.listModels() ?? listModelsAt(url, this.reader);
  }

  /** Returns each node's model list, and the names of nodes that did not answer. Rejects if no node answers. */
  async listAll({ withRoutes = false } = {}): Promise<[NodeListing[], string[]]> {
    const keepers = this.all.filter(({ types }) => types.some((type) => REGISTRY_TYPES.includes(type)));
    const read = async (node: ModelNode): Promise<ModelListing> => {
      // A node that is asked alone reports the routes of its cluster's gateways.
      const hasRoutes = withRoutes && (node.types.includes('gateway') || keepers.length === 1);
      if (!hasRoutes) return { models: await this.modelsAt(node) };
      return node.own === undefined
        ? listModelsWithRoutes(node.url, this.reader)
        : callAdmin(node.own.folder, 'GET', '/models?routes=true');
    };
    const answers = await Promise.allSettled(keepers.map(read));
    const lists: NodeListing[] = [];
    const silent: string[] = [];
    for (const [i, answer] of answers.entries())
      if (answer.status === 'fulfilled') lists.push({ node: keepers[i]!, ...answer.value });
      else if (lists.length === 0 && i === answers.length - 1) throw answer.reason;
      else silent.push(keepers[i]!.name);
    return [lists, silent];
  }

  /** Connects to the target for the duration of `act`. */
  async withCaller(as: 'publisher' | 'operator', act: (caller: Caller) => Promise<void>): Promise<void> {
    const caller = await Caller.open(this.target().url, await this.keyOf(as));
    try {
      await act(caller);
    } finally {
      caller.close();
    }
  }

  /** Lets `act` send orders to the target node, as its owner, as one of its admins or, in a local federation, as an operator. */
  async withOrders(
    act: (order: Caller['order'], name: string, region: string) => Promise<void>,
  ): Promise<void> {
    const { own, name } = this.target();
    if (own !== undefined) return act(own.ask.bind(own), name, (await own.describe()).manifest.region);
    return this.withCaller('operator', (caller) =>
      act(caller.order.bind(caller), caller.card.name, caller.card.region),
    );
  }

  async keyOf(as: 'publisher' | 'operator'): Promise<Identity> {
    const { own, url } = this.target();
    if (own !== undefined)
      throw new UsageError(
        'publishers reach a node through a gateway; use --gateway, and a name with --node',
      );
    if (this.reader !== null) return this.reader;
    if (this.folder === null)
      throw new UsageError('--key is required with a URL: name the folder of the signing key');
    if (as === 'publisher') return readIdentity(join(this.folder, PUBLISHER_FOLDER));
    return readIdentity(join(this.folder, 'operators', (await readCard(url)).cluster, '1'));
  }

  /** Returns the regions of the nodes that answer. Returns null unless the whole federation is known. */
  async regions(): Promise<string[] | null> {
    if (this.folder === null) return null;
    const cards = await Promise.allSettled(this.all.map(({ url }) => readCard(url)));
    return cards.flatMap((card) => (card.status === 'fulfilled' ? [card.value.region] : []));
  }
}
