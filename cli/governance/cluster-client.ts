/** Which cluster an operator speaks with, through which of its nodes, and with which key. */
import { join } from 'node:path';
import {
  hasIdentity,
  passingIdentity,
  readIdentity,
  type Identity,
  type LiveIds,
} from '../../live/base/identity.ts';
import { CallFailed, readCard, readFrom, type NodeCard } from '../../live/client/caller.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import {
  findLast,
  findRunningFederation,
  readNodes,
  type ListedNode,
} from '../../live/pilot/federation-file.ts';
import { Misused } from '../terminal/usage.ts';

export interface ClusterWhere {
  readonly dir?: string;
  readonly node?: string;
  readonly key?: string;
}

const RUNS = 'runs';
const AN_ADDRESS = /^(https?:\/\/|[\w.-]+:\d+$)/;

export class ClusterAt {
  private readonly nodes: readonly ListedNode[];
  /** Those that are asked, in this order, until one answers. */
  private readonly asked: readonly ListedNode[];

  /** Throws Misused if there is no such node, or no federation. */
  constructor({ dir, node }: ClusterWhere) {
    const folder = folderOf(dir);
    const nodes = folder === null ? null : readNodes(folder);
    if (node !== undefined && AN_ADDRESS.test(node)) {
      this.nodes = nodes ?? [];
      this.asked = [{ name: node, types: [], url: node }];
      return;
    }
    if (nodes === null)
      throw new Misused(
        `no live federation runs in ${dir ?? `${RUNS}/`}; watershed live <file> starts one, or name a node by its URL with --node`,
      );
    const cluster = node ?? clusterOf(nodes[0]!);
    this.nodes = nodes;
    this.asked = nodes.filter((one) => one.name === node || clusterOf(one) === cluster);
    if (this.asked.length === 0)
      throw new Misused(
        `no node or cluster is called ${node}; there are ${nodes.map(({ name }) => name).join(', ')}`,
      );
  }

  /** Names of the clusters in the federation on this machine; empty if none runs here. */
  get clusters(): string[] {
    return [...new Set(this.nodes.map(clusterOf))];
  }

  /** What the first node says that answers, and where that is. */
  async read(ids: LiveIds): Promise<{ url: string; log: DecisionLog; told: Record<string, unknown> }> {
    let last: unknown;
    for (const { name, url } of this.asked) {
      try {
        const told = await readFrom(url, '/v1/decisions');
        return { url, told, log: new DecisionLog(told, ids, name) };
      } catch (error) {
        if (!(error instanceof CallFailed)) throw error;
        last = error;
      }
    }
    throw last;
  }

  /** Where nodes of a type listen in the cluster, the named one first; whoever is named by its URL is taken for one. */
  findNodes(type: 'gateway' | 'bridge'): readonly string[] {
    const others = this.nodes.filter((one) => clusterOf(one) === clusterOf(this.asked[0]!));
    return [...new Set([...this.asked, ...others])]
      .filter(({ types, url, name }) => types.includes(type) || name === url)
      .map(({ url }) => url);
  }

  /** The same; throws Misused if there is none. */
  nodesOf(type: 'gateway' | 'bridge'): readonly string[] {
    const found = this.findNodes(type);
    if (found.length === 0)
      throw new Misused(`${clusterOf(this.asked[0]!)} has no ${type}, which would know`);
    return found;
  }

  /** Nodes of a cluster that answer, as they describe themselves, in the order in which they are listed. */
  async cards(cluster: string): Promise<NodeCard[]> {
    const all = [...this.nodes, ...this.asked.filter((one) => !this.nodes.includes(one))];
    const answers = await Promise.allSettled(all.map(({ url }) => readCard(url)));
    const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
    return found.filter((card) => card.cluster === cluster);
  }

  /** A node by its name or URL. */
  async card(word: string): Promise<NodeCard> {
    const url = AN_ADDRESS.test(word) ? word : this.nodes.find(({ name }) => name === word)?.url;
    if (url !== undefined) return readCard(url);
    throw new Misused(
      `no node is called ${word}; there are ${this.nodes.map(({ name }) => name).join(', ')}`,
    );
  }
}

function folderOf(dir: string | undefined): string | null {
  return dir ?? findRunningFederation(RUNS);
}

/** Whether there is a federation to speak with, or a node is named. */
export function isReachable({ dir, node }: ClusterWhere): boolean {
  const folder = folderOf(dir);
  return node !== undefined || (folder !== null && readNodes(folder) !== null);
}

/** The folder of a key: as named; or, by its number, of an operator of a federation whose keys lie on this machine, though it may be stopped. */
export function keyFolder(where: ClusterWhere, cluster: string): string {
  const folder = findKeyFolder(where, cluster);
  if (folder !== null) return folder;
  throw new Misused(
    `--key ${where.key ?? 1}: no operator of ${cluster} has this key in ${RUNS}/; name the folder of yours`,
  );
}

function findKeyFolder({ dir, key = '1' }: ClusterWhere, cluster: string): string | null {
  if (!/^\d+$/.test(key)) return key;
  const own = join('operators', cluster, key);
  const folder = folderOf(dir) ?? findLast(RUNS, own);
  return folder === null ? null : join(folder, own);
}

/** Whoever reads what anybody may read needs no key; one that is there says who asks all the same. */
export function readerOf(where: ClusterWhere, cluster: string): Identity {
  const folder = findKeyFolder(where, cluster);
  return folder !== null && hasIdentity(folder) ? readIdentity(folder) : passingIdentity();
}

/** Nodes are called by their cluster, and by a name within it. */
function clusterOf({ name }: ListedNode): string {
  return name.split('/')[0]!;
}
