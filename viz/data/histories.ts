import type { Fact } from '../../sim/record/frame.ts';

/** A pod as facts tell of it, up to some moment. */
export interface PodHistory {
  readonly name: string;
  /** Who has a copy on disk: since when, and who brought it; null: its owner wrote there. */
  readonly copies: Map<string, { readonly sinceUs: number; readonly by: string | null }>;
  /** Copies that have gone, in order. */
  readonly gone: { readonly node: string; readonly atUs: number; readonly why: string }[];
  /** Where it is to be, as the one says that spoke last. */
  placed: Fact | null;
  /** Each time that somebody else than its owner was given it. */
  readonly given: Fact[];
  /** The last time that a host did not take a copy, by host. */
  readonly declined: Map<string, Fact>;
  /** What the deletion waits for, as was said last; and when that was first asked for. */
  pending: Fact | null;
  deletionSinceUs: number | null;
  deletedUs: number | null;
}

/** A model on one node. */
export interface ModelHistory {
  /** The version that runs there, by what was said last: null where nothing was. */
  version: string | null;
  readonly facts: Fact[];
}

/** What members hold of a node, and what befell it. */
export interface NodeHistory {
  /** The level that an index node worked out last, and why; null: none did. */
  level: Fact | null;
  readonly facts: Fact[];
  /** By index node: the last that it has said of whether it lists the node. */
  readonly listings: Map<string, Fact>;
}

/** What facts come to, up to some moment: facts are taken in their order. */
export class Histories {
  readonly pods = new Map<string, PodHistory>();
  /** By model, by node. */
  readonly models = new Map<string, Map<string, ModelHistory>>();
  readonly nodes = new Map<string, NodeHistory>();
  readonly agents = new Map<string, Fact[]>();
  /** By node: each time that it went by another value than before, in order. */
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
        ...{ name, copies: new Map(), gone: [], given: [], placed: null, declined: new Map() },
        ...{ pending: null, deletionSinceUs: null, deletedUs: null },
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
    const isUnfit = fact.what === 'model-refused' && /^version \w+ does not fit /.test(fact.why);
    const isOver = (isUnfit || fact.what === 'model-gone') && versionIn(fact.why) === model.version;
    // A node that starts takes up what is on its disk before it looks whether that fits.
    if (isOver && isUnfit && model.facts.at(-1)?.what === 'model-runs') model.facts.pop();
    model.facts.push(fact);
    if (fact.what === 'model-runs') model.version = versionIn(fact.why);
    if (fact.what === 'model-back') model.version = versionIn(fact.why.replace(/^from .* to /, ''));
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
    // An index node that stops forgets whom it has listed.
    if (fact.what === 'down') for (const { listings } of this.nodes.values()) listings.delete(fact.node);
    if (fact.what !== 'down' || !/\bwipe /.test(fact.why)) return;
    for (const pod of this.pods.values()) this.lose(pod, fact.node, fact.timeUs, 'its disk was wiped');
  }
}

function add(facts: Map<string, Fact[]>, key: string, fact: Fact): void {
  const known = facts.get(key);
  if (known === undefined) facts.set(key, [fact]);
  else known.push(fact);
}

/** `version 3` at the beginning of a reason. */
function versionIn(text: string): string | null {
  return /^version (\w+)/.exec(text)?.[1] ?? null;
}

/** How many copies a pod is to have at the moment, of those that it would have at best; and whether it has them. */
export function standingOf(
  pod: PodHistory,
  most: number,
): { readonly wanted: readonly string[]; readonly lacking: readonly string[]; readonly isShort: boolean } {
  const wanted = holdersIn(pod.placed);
  const lacking = wanted.filter((node) => !pod.copies.has(node));
  const isThere = pod.copies.size > 0 && pod.deletionSinceUs === null;
  return { wanted, lacking, isShort: isThere && (lacking.length > 0 || wanted.length < most) };
}

function holdersIn(placed: Fact | null): string[] {
  return (placed?.others ?? []).filter((other) => placementOf(other) === 'holder').map(({ node }) => node);
}

/** Earlier runs have recorded the sentence alone. */
const EARLIER_CODES: Readonly<Record<string, string>> = {
  'is to have a copy': 'holder',
  'its region is not allowed': 'region',
};

/** How a pod host stands to a pod: a code of `pod-placed`. */
export function placementOf({ code, reason }: Fact['others'][number]): string | undefined {
  return code ?? EARLIER_CODES[reason];
}
