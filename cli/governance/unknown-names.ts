/** Warns about possible typos in a proposal's model and cluster names. Unknown names are legal: they may come later. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { spellingHint } from '../../live/client/change-text.ts';
import type { ClusterClient } from '../connection/cluster-client.ts';

/** Returns no warnings without a local federation, because a single node does not know all the names. */
export async function findUnknownNames(
  changes: readonly Change[],
  at: ClusterClient,
  cluster: string,
): Promise<string[]> {
  if (at.clusters.length === 0) return [];
  const namesOf = (sort: string): string[] =>
    changes.filter(({ what }) => CHANGES[what] === sort).map(({ name }) => name);
  const exported = namesOf('export');
  const cards = exported.length === 0 ? [] : await at.cards(cluster);
  const models = [...new Set(cards.flatMap((card) => card.models))];
  const others = at.clusters.filter((one) => one !== cluster);
  return [
    ...warningsFor(exported, models, `no reachable node of ${cluster} has the model`),
    ...warningsFor(namesOf('peering'), others, 'no other cluster on this machine is named'),
  ];
}

function warningsFor(names: readonly string[], known: readonly string[], lack: string): string[] {
  return names
    .filter((name) => !known.includes(name))
    .map((name) => `warning: ${lack} ${name}${known.length > 0 ? spellingHint(name, known) : ''}`);
}
