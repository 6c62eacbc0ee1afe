import type { FrameHeader } from '../../sim/record/frame.ts';
import { replicationOf, type Histories, type PodHistory } from './histories.ts';

/** The status of pods, models and trust at one time, for the dashboard and run summaries. */
export interface StatusView {
  readonly pods: readonly PodRow[];
  readonly models: readonly ModelRow[];
  readonly trust: readonly TrustRow[];
}

/** `kept` means fully replicated, and `short` means under-replicated. */
export type PodState = 'unwritten' | 'kept' | 'short' | 'lost' | 'deleting' | 'deleted';

export interface PodRow {
  readonly name: string;
  readonly state: PodState;
  /** The hosts considered in the latest placement, plus any others that hold a replica. */
  readonly hosts: readonly {
    readonly node: string;
    readonly region: string;
    readonly has: boolean;
    readonly isWanted: boolean;
    readonly isAllowed: boolean;
  }[];
  /** The number of replicas on assigned hosts, and the target number. */
  readonly copies: readonly [there: number, wanted: number];
  /** Hosts that have not confirmed a pending deletion. */
  readonly missing: readonly string[];
  readonly rule: string;
}

export interface ModelRow {
  readonly model: string;
  /** Empty for a published version that no node of a live federation runs. */
  readonly cluster: string;
  /** Null for a preinstalled, unversioned model. */
  readonly version: string | null;
  readonly nodes: readonly string[];
  /** The version's state in the registry, e.g. `stable version`. Live mode only. */
  readonly note?: string;
}

interface RunningModel extends Pick<ModelRow, 'model' | 'version'> {
  readonly node: string;
}

export interface TrustRow {
  readonly node: string;
  readonly cluster: string;
  /** The effective trust level (1 to 4). `why` explains any difference from the claimed level. */
  readonly level: number;
  readonly claimed: number;
  readonly why: string;
  /** True if `why` only says that the node claims more than is attested. */
  readonly isUnearned?: boolean;
}

export function viewStatus(histories: Histories, header: FrameHeader): StatusView {
  return {
    pods: (header.pods ?? []).map(({ name }) => podRow(name, histories.pods.get(name), header)),
    models: modelRows(histories, header),
    trust: trustRows(histories, header),
  };
}

function podRow(name: string, pod: PodHistory | undefined, { copiesOfPods = 3, nodes }: FrameHeader): PodRow {
  if (pod === undefined)
    return { name, state: 'unwritten', hosts: [], copies: [0, copiesOfPods], missing: [], rule: '' };
  const { wanted, lacking, isShort } = replicationOf(pod, copiesOfPods);
  const placed = (pod.placed?.others ?? []).map((other) => ({
    node: other.node,
    region: other.region,
    has: pod.copies.has(other.node),
    // A pod that is being deleted has no assigned hosts.
    isWanted: pod.deletionSinceUs === null && wanted.includes(other.node),
    isAllowed: other.code !== 'region',
  }));
  // Hosts that have a replica but are missing from the latest placement.
  const others = [...pod.copies.keys()].filter((node) => !placed.some((host) => host.node === node));
  const regionOf = (node: string): string => nodes.find((one) => one.name === node)?.region ?? '';
  const strays = others.map((node) => ({
    node,
    region: regionOf(node),
    has: true,
    isWanted: false,
    isAllowed: true,
  }));
  return {
    name,
    state: stateOf(pod, isShort),
    hosts: pod.deletedUs === null ? [...placed, ...strays] : [],
    copies: [wanted.length - lacking.length, Math.max(copiesOfPods, wanted.length)],
    missing: (pod.pending?.others ?? []).map(({ node }) => node),
    rule: pod.placed?.why ?? '',
  };
}

function stateOf({ deletedUs, deletionSinceUs, copies, gone }: PodHistory, isShort: boolean): PodState {
  if (deletedUs !== null) return 'deleted';
  if (deletionSinceUs !== null) return 'deleting';
  if (copies.size === 0) return gone.length === 0 ? 'unwritten' : 'lost';
  return isShort ? 'short' : 'kept';
}

function modelRows({ models: moving }: Histories, header: FrameHeader): ModelRow[] {
  const running: RunningModel[] = [];
  for (const [model, byNode] of moving)
    for (const [node, { version }] of byNode) if (version !== null) running.push({ model, node, version });
  for (const { name: node, models } of header.nodes)
    for (const model of models)
      if (moving.get(model)?.has(node) !== true) running.push({ model, node, version: null });
  return groupModels(running, header);
}

/** Groups nodes by model, cluster and version. */
export function groupModels(running: readonly RunningModel[], { clusters, nodes }: FrameHeader): ModelRow[] {
  const rows = new Map<string, ModelRow & { nodes: string[] }>();
  for (const { model, node, version } of running) {
    const cluster = nodes.find(({ name }) => name === node)?.cluster ?? '';
    const key = `${model}\n${cluster}\n${version ?? ''}`;
    const row = rows.get(key);
    if (row === undefined) rows.set(key, { model, cluster, version, nodes: [node] });
    else row.nodes.push(node);
  }
  const place = ({ cluster }: ModelRow): number => clusters.findIndex(({ name }) => name === cluster);
  return [...rows.values()].sort(
    (left, right) =>
      compare(left.model, right.model) ||
      place(left) - place(right) ||
      (left.version ?? '').localeCompare(right.version ?? '', 'en', { numeric: true }),
  );
}

function compare(left: string, right: string): number {
  return left === right ? 0 : left < right ? -1 : 1;
}

function trustRows(histories: Histories, { nodes }: FrameHeader): TrustRow[] {
  return nodes.map(({ name, cluster, trust, claimedTrust = trust, attestedTrust = trust }) => {
    const earned = histories.nodes.get(name)?.level ?? null;
    const isPretended = claimedTrust > attestedTrust;
    return {
      node: name,
      cluster,
      level: earned?.level ?? trust,
      claimed: claimedTrust,
      why: earned?.why ?? (isPretended ? 'claims more than is attested' : ''),
      ...(earned === null && isPretended && { isUnearned: true }),
    };
  });
}
