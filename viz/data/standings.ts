/** Derives the Models and Trust lists, and their events, from the standings in a live federation's frames. */
import type { FrameHeader, ModelRelease, Standings } from '../../sim/record/frame.ts';
import { trustEvent, type EventKind, type RunEvent } from './run-events.ts';
import { groupModels, viewStatus, type ModelRow, type StatusView } from './status-view.ts';
import { Histories } from './histories.ts';

interface Release extends Omit<ModelRelease, 'hasFailed'> {
  /** The labels of the clusters in which the version failed its canary trial. */
  readonly failedIn: readonly string[];
}

/** Returns the models that a node serves, with their versions. The header applies until the node has reported. */
export function modelsOfNode(
  { nodes }: FrameHeader,
  standings: Standings | null,
  node: number,
): readonly (readonly [model: string, version: number | null])[] {
  return standings?.nodes[node]?.models ?? nodes[node].models.map((model) => [model, null]);
}

export function viewStandings(header: FrameHeader, standings: Standings | null): StatusView {
  const running = header.nodes.flatMap(({ name: node }, i) =>
    modelsOfNode(header, standings, i).map(([model, version]) => ({
      model,
      node,
      version: version === null ? null : String(version),
    })),
  );
  const releases = listReleases(header, standings);
  const noteOf = (model: string, version: string | null): { note?: string } => {
    const release = releases.find((one) => one.model === model && String(one.version) === version);
    return release === undefined ? {} : { note: describeRelease(release) };
  };
  const unused = releases
    .map(({ model, version }): ModelRow => ({ model, cluster: '', version: String(version), nodes: [] }))
    .filter(({ model, version }) => !running.some((one) => one.model === model && one.version === version));
  // The sort is stable, so a model's unused versions follow those that run.
  const models = [...groupModels(running, header), ...unused]
    .sort((left, right) => left.model.localeCompare(right.model))
    .map((row) => ({ ...row, ...noteOf(row.model, row.version) }));
  const trust = viewStatus(new Histories(), header).trust.flatMap((row, i) => {
    if (header.nodes[i].isTrustUnknown === true) return [];
    const standing = standings?.nodes[i] ?? null;
    if (standing === null) return row;
    const { level, claimed, why } = standing;
    return { node: row.node, cluster: row.cluster, level, claimed, why };
  });
  return { pods: [], models, trust };
}

/** Merges the clusters' registries, which replicate each other except for the results of canary trials. */
function listReleases(header: FrameHeader, standings: Standings | null): Release[] {
  const merged = new Map<string, Release>();
  standings?.registries.forEach((registry, i) => {
    for (const { model, version, isStable, hasFailed, withdrawnWallMs } of registry ?? []) {
      const known = merged.get(`${version} ${model}`);
      merged.set(`${version} ${model}`, {
        model,
        version,
        isStable: isStable || known?.isStable === true,
        withdrawnWallMs: known?.withdrawnWallMs ?? withdrawnWallMs,
        failedIn: [...(known?.failedIn ?? []), ...(hasFailed ? [header.clusters[i].label] : [])],
      });
    }
  });
  return [...merged.values()].sort((left, right) => right.version - left.version);
}

function describeRelease({ isStable, failedIn, withdrawnWallMs }: Release): string {
  const problems = [
    ...(failedIn.length === 0 ? [] : [`failed its canary trial in ${failedIn.join(', ')}`]),
    ...(withdrawnWallMs === null ? [] : [describeWithdrawal(withdrawnWallMs)]),
  ];
  return problems.length > 0 ? problems.join('; ') : isStable ? 'stable version' : 'not the stable version';
}

function describeWithdrawal(wallMs: number): string {
  return `revoked from ${new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/** Returns the events between two standings. The first report of a node or registry is not an event. */
export function findChanges(
  header: FrameHeader,
  before: Standings,
  after: Standings,
  atUs: number,
): RunEvent[] {
  const events: RunEvent[] = [];
  const add = (kind: EventKind, model: string, text: string): void =>
    void events.push({ atUs, kind, text: `${model} ${text}`, subject: { kind: 'model', name: model } });
  const known = listReleases(header, before);
  const registries = after.registries.map((one, i) => (before.registries[i] === null ? null : one));
  for (const { model, version, failedIn, withdrawnWallMs } of listReleases(header, {
    ...after,
    registries,
  })) {
    const old = known.find((one) => one.model === model && one.version === version);
    if (old === undefined) add('release', model, `version ${version} was published`);
    for (const cluster of failedIn.filter((one) => old?.failedIn.includes(one) !== true))
      add('rollback', model, `version ${version} failed its canary trial in ${cluster}`);
    if (withdrawnWallMs !== null && (old?.withdrawnWallMs ?? null) === null)
      add('withdrawal', model, `version ${version} is ${describeWithdrawal(withdrawnWallMs)}`);
  }
  header.nodes.forEach(({ name }, i) => {
    const old = before.nodes[i];
    const now = after.nodes[i];
    if (old === null || now === null) return;
    if (old.level !== now.level) events.push(trustEvent(atUs, name, now.level, now.why));
    if (old.models === null || now.models === null) return;
    const versions = new Map(old.models);
    for (const [model, version] of now.models) {
      const earlier = versions.get(model);
      if (earlier !== version && (version ?? Infinity) < (earlier ?? 0))
        add('rollback', model, `was rolled back on ${name} from version ${earlier} to ${version}`);
      else if (earlier !== version)
        add('release', model, `${version === null ? '' : `version ${version} `}now runs on ${name}`);
      versions.delete(model);
    }
    for (const model of versions.keys()) add('withdrawal', model, `no longer runs on ${name}`);
  });
  return events;
}
