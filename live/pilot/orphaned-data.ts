/** Warns when an edited scenario would orphan data that an earlier run left in the federation's folder. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { foldersOf } from './layout.ts';
import { LiveIds } from '../base/identity.ts';
import { readStoredNode } from './stored-node.ts';

/** Returns one warning per line. Call it before `layOut` overwrites the configurations. */
export function findOrphanedData(scenario: ResolvedScenario, folder: string): string[] {
  return [...findRefounded(scenario, folder), ...findStrandedPods(scenario, folder)];
}

/** Finds clusters whose genesis record changed, which invalidates everything that their operators signed. */
function findRefounded(scenario: ResolvedScenario, folder: string): string[] {
  const before = foldersOf(scenario, folder).flatMap(
    (own) => readStoredNode(own, new LiveIds([])).documents?.genesis ?? [],
  );
  return scenario.clusters.flatMap(({ name, region, operators: { count = 1, threshold = 1 } = {} }) => {
    const was = before.find(({ cluster }) => cluster === name);
    if (
      was === undefined ||
      (was.operators.length === count && was.threshold === threshold && was.region === region)
    )
      return [];
    return `${name} was founded with operators: { count: ${was.operators.length}, threshold: ${was.threshold} } in ${was.region}. The edit makes it a new cluster without the old charter, decisions and tariffs: undo the edit, and change operators with watershed propose`;
  });
}

/** Finds pod hosts with data that were removed from the scenario or moved to another region. */
function findStrandedPods(scenario: ResolvedScenario, folder: string): string[] {
  const folders = foldersOf(scenario, folder);
  return listOf(join(folder, 'nodes')).flatMap((name) => {
    const own = join(folder, 'nodes', name);
    const { roles, region } = readStoredNode(own, new LiveIds([]));
    if (!roles.includes('pod-host') || listOf(join(own, 'contents')).length === 0) return [];
    const node = scenario.nodes[folders.indexOf(own)];
    if (node === undefined || !node.types.includes('pod-host'))
      return [
        `${own} holds pods, but is not a pod host in this scenario: deletions and policy changes will not reach them`,
      ];
    return node.region === region
      ? []
      : [
          `${node.name} holds pods, and moves from ${region} to ${node.region}: pods whose policy forbids that region will not be served, and may be erased`,
        ];
  });
}

function listOf(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder).sort() : [];
}
