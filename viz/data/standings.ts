/** Derives the Models and Trust lists, and their events, from the standings in a live federation's frames. */
import type { FrameHeader, ModelRelease, Standings } from '../../sim/record/frame.ts';
import { labelOfCluster } from '../words/sentences.ts';
import { trustEvent, type EventKind, type RunEvent } from './run-events.ts';
import { groupModels, viewStatus, type ModelRow, type StatusView } from './status-view.ts';
import { Histories } from './histories.ts';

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
      ...{ model, node },
      version: version === null ? null : String(version),
    })),
  );
  const published = header.clusters.flatMap(({ name: cluster }, i) =>
    (standings?.registries[i] ?? []).map((release): ModelRow => ({
      ...{ model: release.model, cluster, version: String(release.version), nodes: [] },
      note: describeRelease(release),
    })),
  );
  const trust = viewStatus(new Histories(), header).trust.flatMap((row, i) => {
    if (header.nodes[i].isTrustUnknown === true) return [];
    const { level, claimed, why } = standings?.nodes[i] ?? row;
    return { ...row, level, claimed, why };
  });
  return { pods: [], models: groupModels(running, header, published), trust };
}

function describeRelease({ isStable, hasFailed, withdrawnWallMs }: ModelRelease): string {
  const problems = [
    ...(hasFailed ? ['failed its canary trial'] : []),
    ...(withdrawnWallMs === null ? [] : [describeWithdrawal(withdrawnWallMs)]),
  ];
  return problems.length > 0 ? problems.join('; ') : isStable ? 'stable version' : 'published';
}

function describeWithdrawal(wallMs: number): string {
  return `withdrawn with effect from ${new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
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
  header.clusters.forEach(({ name }, i) => {
    const known = before.registries[i];
    if (known === null) return;
    const where = `in ${labelOfCluster(header, name)}`;
    for (const { model, version, hasFailed, withdrawnWallMs } of after.registries[i] ?? []) {
      const old = known.find((one) => one.model === model && one.version === version);
      if (old === undefined) add('release', model, `version ${version} was published ${where}`);
      if (hasFailed && old?.hasFailed !== true)
        add('rollback', model, `version ${version} failed its canary trial ${where}`);
      if (withdrawnWallMs !== null && (old?.withdrawnWallMs ?? null) === null)
        add('withdrawal', model, `version ${version} is ${describeWithdrawal(withdrawnWallMs)} ${where}`);
    }
  });
  header.nodes.forEach(({ name }, i) => {
    const [old, now] = [before.nodes[i], after.nodes[i]];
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
