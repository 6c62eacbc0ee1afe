import { CHANGES, type Change } from '../documents/changes.ts';
import { CLUSTER } from '../documents/documents.ts';
import type { Governance, Scopes } from '../state.ts';
import {
  isOfRegion,
  parseJoinTarget,
  type JoinTarget,
  isOfAppointedCouncil,
  isOfCouncil,
} from '../rules/scopes.ts';

/**
 * Returns the other decision logs that the cluster's operators have chosen to follow. Following a council includes its
 * current and former regions, whose logs a new node needs to verify the council's seats.
 *
 * A cluster that has left an appointed council still replicates its log, without applying it. The other seats may need
 * its validator and bridges to record the departure, and it cannot tell when all of them have done so.
 */
export function findFollowedLogs({ scopes }: Scopes): JoinTarget[] {
  const own = joinsOf(scopes.get(CLUSTER)?.inForce.settled ?? []);
  const joined = own.flatMap(({ charter }) => scopes.get(charter) ?? []);
  const named = joined.flatMap((state) => joinsOf([...state.inForce.settled, ...pastOf(state)]));
  const past = scopes.has(CLUSTER) ? joinsOf(pastOf(scopes.get(CLUSTER)!)) : [];
  const all = [...own, ...named.filter(isOfRegion), ...past.filter(isOfAppointedCouncil)];
  return all.filter((one, place) => all.findIndex(({ charter }) => charter === one.charter) === place);
}

/** Returns the council whose decisions apply in the cluster. */
export function findJoinedCouncil({ scopes }: Scopes): JoinTarget | undefined {
  return joinsOf(scopes.get(CLUSTER)?.inForce.settled ?? []).find(isOfCouncil);
}

/** Returns every change that has taken effect, latest first. */
function pastOf({ archive, inForce }: Governance): Change[] {
  const past = archive.chain.effects.filter(({ fromWallUs }) => fromWallUs < inForce.untilWallUs);
  return past.map(({ change }) => change).reverse();
}

function joinsOf(changes: readonly Pick<Change, 'what' | 'name' | 'value'>[]): JoinTarget[] {
  return changes.flatMap(({ what, name, value }) =>
    CHANGES[what] === 'join' && value === 1 ? (parseJoinTarget(name) ?? []) : [],
  );
}

/** Caches the followed logs, which every step needs. The key object is replaced whenever the list may change. */
const followed = new WeakMap<Scopes, readonly Governance[]>();

/** Returns the state of each followed log, the cluster's first. Unfollowed logs stay stored in case of a rejoin. */
export function followedLogsOf(state: Scopes): readonly Governance[] {
  let all = followed.get(state);
  if (all === undefined) {
    const keys = [CLUSTER, ...findFollowedLogs(state).map(({ charter }) => charter)];
    all = keys.flatMap((key) => state.scopes.get(key) ?? []);
    followed.set(state, all);
  }
  return all;
}
