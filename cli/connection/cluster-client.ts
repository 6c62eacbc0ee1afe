/** Resolves the cluster, node and key that an operator command uses. */
import { join } from 'node:path';
import {
  hasIdentity,
  ephemeralIdentity,
  readIdentity,
  type Identity,
  type LiveIds,
} from '../../live/base/identity.ts';
import { CallFailed, readCard, readFrom, type NodeCard } from '../../live/client/caller.ts';
import { mayBeUnknownKey } from '../../live/client/kept/resubmitting.ts';
import { listMembers } from '../../live/client/members.ts';
import { asCouncilLog, DecisionLog } from '../../live/client/decision-log.ts';
import {
  findNewestSubfolder,
  findRunningFederation,
  readNodes,
  type ListedNode,
} from '../../live/pilot/federation-file.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { syncKeyFolder, syncPayments } from './key-folder.ts';
import { gatewaysIn, matchesNodeName } from './targets.ts';
import { UsageError } from '../terminal/usage.ts';
import { fieldsOf } from '../../live/base/json-shape.ts';

export interface ClusterOptions {
  readonly federation?: string;
  readonly node?: string;
  readonly key?: string;
  readonly scope?: 'cluster' | 'council';
}

interface ReadLog {
  readonly url: string;
  readonly log: DecisionLog;
  readonly json: Record<string, unknown>;
}

const RUNS = 'runs';
const AN_ADDRESS = /^(https?:\/\/|[\w.-]+:\d+$)/;

export class ClusterClient {
  /** The key that signs read requests, as the user port requires. It is null unless --key names a key folder. */
  readonly reader: Identity | null;
  /** The addresses of --gateway. `read` then fetches the list of nodes from them. */
  private readonly gateways: readonly string[] | null;
  private readonly node: string | undefined;
  private readonly isCouncil: boolean;
  private readonly where: ClusterOptions;
  private nodes: readonly ListedNode[];
  /** The nodes to try, in order, until one answers. */
  private asked: readonly ListedNode[];

  /** Throws UsageError if the node or the federation does not exist. */
  constructor(where: ClusterOptions) {
    const { federation, node, key = '1', scope } = where;
    this.isCouncil = scope === 'council';
    this.node = node;
    this.where = where;
    this.reader = !/^\d+$/.test(key) && hasIdentity(key) ? readIdentity(key) : null;
    this.gateways = node !== undefined && AN_ADDRESS.test(node) ? null : gatewaysIn(federation);
    const requireKey = (): void => {
      if (this.reader === null && !/^\d+$/.test(key))
        throw new UsageError(`--key ${key}: there is no key in this folder`);
    };
    if (this.gateways !== null) {
      this.nodes = this.asked = [];
      requireKey();
      return;
    }
    const folder = folderOf(federation);
    const nodes = folder === null ? null : readNodes(folder);
    if (node !== undefined && AN_ADDRESS.test(node)) {
      this.nodes = nodes ?? [];
      this.asked = [{ name: node, types: [], url: node }];
      return;
    }
    if (nodes === null) {
      // A missing key folder is the likelier cause, because it may hold a saved gateway.
      if (federation === undefined) requireKey();
      throw new UsageError(
        `no live federation runs in ${federation ?? `${RUNS}/`}; start one with watershed live <file>, or name a gateway with --gateway`,
      );
    }
    const cluster = node ?? clusterOf(nodes[0]!);
    this.nodes = nodes;
    this.asked = nodes.filter((one) => one.name === node || clusterOf(one) === cluster);
    if (this.asked.length === 0)
      throw new UsageError(
        `unknown node or cluster ${node}; the nodes are ${nodes.map(({ name }) => name).join(', ')}`,
      );
  }

  get knowsMembers(): boolean {
    return this.nodes.length > 0;
  }

  /** Names of the clusters in the federation on this machine; empty if none runs here. */
  get clusters(): string[] {
    return this.gateways === null ? [...new Set(this.nodes.map(clusterOf))] : [];
  }

  /** Reads the decision log from the first node that answers, once that node has what the key folder keeps. */
  async read(ids: LiveIds): Promise<ReadLog> {
    const read = await this.readLog(ids).catch(async (error: unknown) => {
      if (!(await this.introduceKey(error))) throw error;
      return this.readLog(ids);
    });
    const folder = findKeyFolder(this.where, read.log.genesis.cluster);
    const isOutdated = await syncKeyFolder(folder, read.url);
    await syncPayments(folder, genesisHash(ids, read.log.genesis), this.findNodes('bridge'));
    return isOutdated ? this.readLog(ids) : read;
  }

  /** A restored cluster may have lost the decision that admitted this operator. Returns true if it got any decision. */
  private async introduceKey(error: unknown): Promise<boolean> {
    if (!mayBeUnknownKey(error) || this.reader === null) return false;
    for (const url of this.gateways ?? this.asked.map((one) => one.url))
      if (await syncKeyFolder(this.where.key!, url)) return true;
    return false;
  }

  private async readLog(ids: LiveIds): Promise<ReadLog> {
    if (this.gateways !== null) await this.findMembers(this.gateways);
    let last: unknown;
    for (const { name, url } of this.asked) {
      try {
        const answer = await readFrom(url, '/v1/decisions', this.reader);
        const json = this.isCouncil ? selectCouncil(answer) : answer;
        return { url, json, log: new DecisionLog(json, ids, name) };
      } catch (error) {
        if (!(error instanceof CallFailed)) throw error;
        // An unreachable node must not hide the gateway's reason for having no council.
        if (!this.isCouncil || last === undefined) last = error;
      }
    }
    throw last;
  }

  /** Returns the first node that answers. */
  async first(): Promise<{ url: string; card: NodeCard }> {
    if (this.gateways !== null) await this.findMembers(this.gateways);
    let last: unknown;
    for (const { url } of this.asked) {
      try {
        return { url, card: await readCard(url, this.reader) };
      } catch (error) {
        if (!(error instanceof CallFailed)) throw error;
        last = error;
      }
    }
    throw last;
  }

  private async findMembers(gateways: readonly string[]): Promise<void> {
    const { node } = this;
    const members = await listMembers(gateways, this.reader);
    const isCluster = node === undefined || node === (await readCard(members[0]!.url)).cluster;
    this.nodes = members;
    this.asked = members.filter((one) => isCluster || matchesNodeName(one, node));
    if (this.asked.length === 0)
      throw new UsageError(
        `unknown node or cluster ${node}; the nodes are ${members.map(({ name }) => name).join(', ')}`,
      );
  }

  /** Returns the URLs of the cluster's nodes of a type, starting with --node. A node given by URL is assumed to have the type. */
  findNodes(type: 'gateway' | 'bridge'): readonly string[] {
    const others = this.nodes.filter(
      (one) => this.gateways !== null || clusterOf(one) === clusterOf(this.asked[0]!),
    );
    return [...new Set([...this.asked, ...others])]
      .filter(({ types, url, name }) => types.includes(type) || name === url)
      .map(({ url }) => url);
  }

  /** Returns the URL of a node of the federation on this machine. */
  localUrlOf(name: string): string | undefined {
    return this.nodes.find((one) => one.name === name)?.url;
  }

  /** Like `findNodes`, but throws UsageError if there is none. */
  nodesOf(type: 'gateway' | 'bridge'): readonly string[] {
    const found = this.findNodes(type);
    if (found.length === 0)
      throw new UsageError(`${clusterOf(this.asked[0]!)} has no ${type}, which this command needs`);
    return found;
  }

  /** Returns the self-descriptions of the cluster's reachable nodes, in listing order. */
  async cards(cluster: string): Promise<NodeCard[]> {
    const all = [...this.nodes, ...this.asked.filter((one) => !this.nodes.includes(one))];
    const answers = await Promise.allSettled(all.map(({ url }) => readCard(url, this.reader)));
    const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
    return found.filter((card) => card.cluster === cluster);
  }

  /** Reads a node's self-description, by name or URL. */
  async card(word: string): Promise<NodeCard> {
    const url = AN_ADDRESS.test(word)
      ? word
      : this.nodes.find((one) => (this.gateways === null ? one.name === word : matchesNodeName(one, word)))
          ?.url;
    if (url !== undefined) return readCard(url, this.reader);
    throw new UsageError(
      `unknown node ${word}; the nodes are ${this.nodes.map(({ name }) => name).join(', ')}`,
    );
  }
}

/** Replaces the cluster's log in a node's answer with its council's. */
export function selectCouncil({ council, ...answer }: Record<string, unknown>): Record<string, unknown> {
  if (council === null)
    throw new CallFailed(
      'the cluster belongs to no council; its operators join one with watershed propose --join',
    );
  const { documents } = fieldsOf(council, 'council');
  if (Array.isArray(documents) && documents.length === 0)
    throw new CallFailed(
      "the council's charter has not arrived; check its signatures with watershed cluster sign, and the peerings with watershed cluster peer",
    );
  return asCouncilLog(answer, council);
}

function folderOf(dir: string | undefined): string | null {
  return gatewaysIn(dir) === null ? (dir ?? findRunningFederation(RUNS)) : null;
}

/** Returns true if a local federation is running, or --node or --gateway was given. */
export function isReachable({ federation, node }: ClusterOptions): boolean {
  const folder = folderOf(federation);
  return (
    node !== undefined || gatewaysIn(federation) !== null || (folder !== null && readNodes(folder) !== null)
  );
}

/** Resolves --key to a folder. A number selects an operator's key in the local federation, which need not be running. */
export function keyFolder(where: ClusterOptions, cluster: string): string {
  const folder = findKeyFolder(where, cluster);
  if (folder !== null) return folder;
  throw new UsageError(
    `--key ${where.key ?? 1}: no such operator key for ${cluster} in ${RUNS}/; give the folder of your key`,
  );
}

function findKeyFolder({ federation, key = '1' }: ClusterOptions, cluster: string): string | null {
  if (!/^\d+$/.test(key)) return key;
  if (gatewaysIn(federation) !== null) return null;
  const own = join('operators', cluster, key);
  const folder = folderOf(federation) ?? findNewestSubfolder(RUNS, own);
  return folder === null ? null : join(folder, own);
}

/** Public data needs no key, so this falls back to a temporary identity if the operator's key is missing. */
export function readerIdentityOf(where: ClusterOptions, cluster: string): Identity {
  const folder = findKeyFolder(where, cluster);
  return folder !== null && hasIdentity(folder) ? readIdentity(folder) : ephemeralIdentity();
}

/** Node names have the form `cluster/node`. */
function clusterOf({ name }: ListedNode): string {
  return name.split('/')[0]!;
}
