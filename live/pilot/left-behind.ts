/** What an edit of the scenario does to pods that lie in the folder of a federation from an earlier start. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { CONFIG_FILE } from '../node/config.ts';
import { foldersOf } from './layout.ts';

/** A line for each pod host with contents that is no longer started, or that is moved. To be asked before the nodes are laid out anew. */
export function findLeftBehind(scenario: ResolvedScenario, folder: string): string[] {
  const folders = foldersOf(scenario, folder);
  return listOf(join(folder, 'nodes')).flatMap((name) => {
    const own = join(folder, 'nodes', name);
    const region = regionOfHost(own);
    if (region === null || listOf(join(own, 'contents')).length === 0) return [];
    const node = scenario.nodes[folders.indexOf(own)];
    if (node === undefined || !node.types.includes('pod-host'))
      return [
        `${own} holds pods, and is of no pod host of this scenario: no deletion or policy reaches them`,
      ];
    return node.region === region
      ? []
      : [
          `${node.name} holds pods, and moves from ${region} to ${node.region}: what may not lie there is given to nobody, and may be erased`,
        ];
  });
}

function listOf(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder).sort() : [];
}

/** By the configuration with which it ran last; null: it was no pod host, or nothing can be read of that. */
function regionOfHost(folder: string): string | null {
  try {
    const { types, region } = JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')).node.manifest;
    return types.includes('pod-host') ? region : null;
  } catch {
    return null;
  }
}
