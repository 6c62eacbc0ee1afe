import { CHANGES, type Change } from '../rules/changes.ts';
import { CLUSTER } from '../documents/documents.ts';
import type { Governance, Scopes } from '../state.ts';
import { isOfRegion, joinedBy, type Joined } from '../rules/scopes.ts';

/**
 * Which chains a node follows besides that of its cluster: the operators of the cluster have decided so, and nobody else can. Who follows a
 * council follows the regions that it names, and those that it has named: a node that comes late checks the council's seats by them.
 */
export function findFollowed({ scopes }: Scopes): Joined[] {
  const own = joinsOf(scopes.get(CLUSTER)?.inForce.settled ?? []);
  const joined = own.flatMap(({ charter }) => scopes.get(charter) ?? []);
  const named = joined.flatMap((state) => joinsOf([...state.inForce.settled, ...pastOf(state)]));
  const all = [...own, ...named.filter(isOfRegion)];
  return all.filter((one, place) => all.findIndex(({ charter }) => charter === one.charter) === place);
}

/** All that has come into force, the latest first. */
function pastOf({ archive, inForce }: Governance): Change[] {
  const past = archive.chain.effects.filter(({ fromWallUs }) => fromWallUs < inForce.untilWallUs);
  return past.map(({ change }) => change).reverse();
}

function joinsOf(changes: readonly Pick<Change, 'what' | 'name' | 'value'>[]): Joined[] {
  return changes.flatMap(({ what, name, value }) =>
    CHANGES[what] === 'join' && value === 1 ? (joinedBy(name) ?? []) : [],
  );
}

/** By the state, which is replaced whenever that may be different: nodes ask for it in each step. */
const followed = new WeakMap<Scopes, readonly Governance[]>();

/** What a node knows of the chains that it follows, its cluster's first. It forgets none that the cluster has left: that may join again. */
export function followedOf(state: Scopes): readonly Governance[] {
  let all = followed.get(state);
  if (all === undefined) {
    const keys = [CLUSTER, ...findFollowed(state).map(({ charter }) => charter)];
    all = keys.flatMap((key) => state.scopes.get(key) ?? []);
    followed.set(state, all);
  }
  return all;
}
