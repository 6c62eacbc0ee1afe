import type { Fact } from '../../sim/record/frame.ts';

/** A pod's history, reconstructed from the recorded facts. */
export interface PodHistory {
  readonly name: string;
  /** Replicas by host, with when each was stored and which node sent it. `by` is null if the owner wrote to that host. */
  readonly copies: Map<string, { readonly sinceUs: number; readonly by: string | null }>;
  /** Removed replicas, in time order. */
  readonly gone: { readonly node: string; readonly atUs: number; readonly why: string }[];
  /** The most recent placement computed by any host. */
  placed: Fact | null;
  /** Reads by users other than the owner. */
  readonly given: Fact[];
  /** Each host's most recent refusal to store a replica. */
  readonly declined: Map<string, Fact>;
  /** The latest report of the hosts that have not confirmed the deletion. */
  pending: Fact | null;
  deletionSinceUs: number | null;
  deletedUs: number | null;
}

export interface ModelHistory {
  /** The running version, or null if there is none. */
  version: string | null;
  readonly facts: Fact[];
}

/** A node's history, including what other members reported about it. */
export interface NodeHistory {
  /** The latest trust level computed by an index node, or null if there is none. */
  level: Fact | null;
  readonly facts: Fact[];
  /** Each index node's latest report of adding this node to its directory or removing it. */
  readonly listings: Map<string, Fact>;
}

/** Replays recorded facts, in time order, into histories of pods, models, nodes and agents. */
export class Histories {
  readonly pods = new Map<string, PodHistory>();
  /** Keyed by model, then by node. */
  readonly models = new Map<string, Map<string, ModelHistory>>();
  readonly nodes = new Map<string, NodeHistory>();
  readonly agents = new Map<string, Fact[]>();
  /** Each node's setting changes, in time order. */
  readonly settings = new Map<string, Fact[]>();

  take(fact: Fact): void {
    if (fact.sort === 'pod') this.takePod(fact);
    else if (fact.sort === 'model') this.takeModel(fact);
    else if (fact.sort === 'agent') add(this.agents, fact.subject, fact);
    else if (fact.sort === 'setting') add(this.settings, fact.node, fact);
    else if (fact.sort === 'node') this.takeNode(fact);
  }

  private takePod(fact: Fact): void {
    const pod = this.podOf(fact.subject);
    const { node, timeUs, why } = fact;
    switch (fact.what) {
      case 'pod-placed':
        pod.placed = fact;
        return;
      case 'pod-kept':
        pod.copies.set(node, { sinceUs: timeUs, by: fact.about });
        pod.declined.delete(node);
        return;
      case 'pod-gone':
        this.lose(pod, node, timeUs, why);
        return;
      case 'pod-given':
        pod.given.push(fact);
        return;
      case 'pod-declined':
        pod.declined.set(node, fact);
        return;
      case 'pod-pending':
        pod.pending = fact;
        pod.deletionSinceUs ??= timeUs;
        return;
      case 'pod-deleted':
        pod.pending = null;
        pod.deletionSinceUs ??= timeUs;
        pod.deletedUs ??= timeUs;
    }
  }

  private lose(pod: PodHistory, node: string, atUs: number, why: string): void {
    if (pod.copies.delete(node)) pod.gone.push({ node, atUs, why });
  }

  private podOf(name: string): PodHistory {
    let pod = this.pods.get(name);
    if (pod === undefined) {
      pod = {
        name,
        copies: new Map(),
        gone: [],
        given: [],
        placed: null,
        declined: new Map(),
        pending: null,
        deletionSinceUs: null,
        deletedUs: null,
      };
      this.pods.set(name, pod);
    }
    return pod;
  }

  private takeModel(fact: Fact): void {
    let byNode = this.models.get(fact.subject);
    if (byNode === undefined) this.models.set(fact.subject, (byNode = new Map()));
    let model = byNode.get(fact.node);
    if (model === undefined) byNode.set(fact.node, (model = { version: null, facts: [] }));
    const isUnfit = fact.reason?.code === 'version-exceeds-memory';
    const isOver = (isUnfit || fact.what === 'model-gone') && versionIn(fact, 0) === model.version;
    // A starting node reports a stored model as running before it checks that the model fits. If it does not, drop the
    // report.
    if (isOver && isUnfit && model.facts.at(-1)?.what === 'model-runs') model.facts.pop();
    model.facts.push(fact);
    if (fact.what === 'model-runs') model.version = versionIn(fact, 0);
    if (fact.what === 'model-back') model.version = versionIn(fact, 1);
    if (isOver) model.version = null;
  }

  private takeNode(fact: Fact): void {
    let node = this.nodes.get(fact.subject);
    if (node === undefined)
      this.nodes.set(fact.subject, (node = { level: null, facts: [], listings: new Map() }));
    if (fact.what === 'joined' || fact.what === 'removed') {
      node.listings.set(fact.node, fact);
      return;
    }
    node.facts.push(fact);
    if (fact.what === 'level') node.level = fact;
    // An index node loses its directory when it stops.
    if (fact.what === 'down') for (const { listings } of this.nodes.values()) listings.delete(fact.node);
    if (fact.isWiped !== true) return;
    for (const pod of this.pods.values()) this.lose(pod, fact.node, fact.timeUs, 'its disk was wiped');
  }
}

function add(facts: Map<string, Fact[]>, key: string, fact: Fact): void {
  const known = facts.get(key);
  if (known === undefined) facts.set(key, [fact]);
  else known.push(fact);
}

/** Returns the model version that an argument of the fact's reason names, or null. */
function versionIn({ reason }: Fact, position: number): string | null {
  const named = reason?.args[position];
  return typeof named === 'object' && named.code === 'version' ? `${named.args[0] as number | string}` : null;
}

/** Returns a pod's assigned hosts, those still lacking a replica, and whether the pod is under-replicated. */
export function replicationOf(
  pod: PodHistory,
  most: number,
): { readonly wanted: readonly string[]; readonly lacking: readonly string[]; readonly isShort: boolean } {
  const wanted = holdersIn(pod.placed);
  const lacking = wanted.filter((node) => !pod.copies.has(node));
  const isThere = pod.copies.size > 0 && pod.deletionSinceUs === null;
  return { wanted, lacking, isShort: isThere && (lacking.length > 0 || wanted.length < most) };
}

function holdersIn(placed: Fact | null): string[] {
  return (placed?.others ?? []).filter((other) => other.code === 'holder').map(({ node }) => node);
}
