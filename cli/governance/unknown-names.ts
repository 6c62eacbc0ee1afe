/** Warns about possible typos in a proposal's model, cluster and council names. Unknown names are legal: they may come later. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { keyOf } from '../../core/governance/rules/rules.ts';
import { parseJoinTarget } from '../../core/governance/rules/scopes.ts';
import type { Chain } from '../../core/governance/log/chain.ts';
import { spellingHint } from '../../live/client/change-text.ts';
import type { ClusterClient } from '../connection/cluster-client.ts';

/** A single node does not know all the names. Models need the list of members, and clusters a local federation. */
export async function findUnknownNames(
  changes: readonly Change[],
  at: ClusterClient,
  cluster: string,
): Promise<string[]> {
  if (!at.knowsMembers) return [];
  const namesOf = (sort: string): string[] =>
    changes.filter(({ what }) => CHANGES[what] === sort).map(({ name }) => name);
  const exported = namesOf('export');
  const cards = exported.length === 0 ? [] : await at.cards(cluster);
  const models = [...new Set(cards.flatMap((card) => card.models))];
  const others = at.clusters.filter((one) => one !== cluster);
  return [
    ...warningsFor(exported, models, `no reachable node of ${cluster} has the model`),
    ...warningsFor(
      at.clusters.length === 0 ? [] : namesOf('peering'),
      others,
      'no other cluster on this machine is named',
    ),
  ];
}

/** Warns about each region or council that the cluster does not follow. A node learns of such a log only after the vote. */
export function findUnknownLogs(changes: readonly Change[], { rules }: Chain): string[] {
  return changes.flatMap((change) => {
    const joined = CHANGES[change.what] === 'join' ? parseJoinTarget(change.name) : null;
    const last = rules.effects.get(keyOf(change))?.change;
    const followed = last?.value === 1 ? last.name : null;
    if (joined === null || followed === change.name) return [];
    const advice = /^[0-9a-f]{64}$/.test(joined.charter)
      ? 'confirm its name and charter hash with its members before you vote'
      : 'a charter hash has 64 hexadecimal digits, so it cannot exist';
    return [
      change.value === 1
        ? `warning: ${joined.scope} is unknown to this cluster's decision log; ${advice}`
        : `warning: the cluster does not follow ${change.name}`,
      ...(followed === null ? [] : [`warning: the cluster would stop following ${followed}`]),
    ];
  });
}

function warningsFor(names: readonly string[], known: readonly string[], lack: string): string[] {
  return names
    .filter((name) => !known.includes(name))
    .map((name) => `warning: ${lack} ${name}${known.length > 0 ? spellingHint(name, known) : ''}`);
}
