/**
 * A proposal to export a model no more, or to suspend a peering, passes with a mistyped name as well, and stops nothing.
 * It is not refused: what it names may be yet to come, or lie on another machine.
 */
import { CHANGES, type Change } from '../../core/governance/rules/changes.ts';
import { hintOf } from '../../live/client/change-text.ts';
import type { ClusterAt } from './cluster-client.ts';

/** A warning for each unknown name. None without a federation on this machine: a single node knows too little. */
export async function findUnknownNames(
  changes: readonly Change[],
  at: ClusterAt,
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
    ...warningsFor(exported, models, `no node of ${cluster} that answers has a model`),
    ...warningsFor(namesOf('peering'), others, 'no other cluster on this machine is called'),
  ];
}

function warningsFor(names: readonly string[], known: readonly string[], lack: string): string[] {
  return names
    .filter((name) => !known.includes(name))
    .map((name) => `Before anybody votes: ${lack} ${name}${known.length > 0 ? hintOf(name, known) : ''}`);
}
