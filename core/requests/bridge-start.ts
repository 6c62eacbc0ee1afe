/**
 * A bridge that has just started does not know yet what its partners and its own cluster offer. A refusal on those grounds
 * would be final, so it reports the route as unreachable, and its caller tries another bridge.
 */
import type { Peer } from '../kernel/peers.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import { doesExport, otherSideOf } from '../peering/peering.ts';
import type { Bridge } from './bridge.ts';
import type { Node } from './node.ts';

/** Returns true if the bridge cannot yet judge a request for `model`. A partner that stays silent ends the wait by its timeout. */
export function isStartingFor(
  node: Node,
  bridge: Bridge,
  from: Peer,
  isFromOutside: boolean,
  model: string,
): boolean {
  const { sessionUs, sessionSilentUs } = node.config.parameters;
  if (bridge.sessions.beats * sessionUs > sessionSilentUs) return false;
  // A bridge that is stopping or has left gives that as its reason.
  if (drainReasonOf(node) !== null) return false;
  return isFromOutside ? awaitsCallerOrOffers(bridge, from) : awaitsExports(bridge, model);
}

function awaitsCallerOrOffers({ sessions, offers }: Bridge, from: Peer): boolean {
  const session = sessions.sessions.find(({ peer }) => peer === from);
  return session !== undefined && (session.lastHeardUs === 0 || offers.size === 0);
}

/** Returns true if no partner has offered the model so far, and one that may export it has not sent its list. */
function awaitsExports({ sessions: { sessions }, agreements }: Bridge, model: string): boolean {
  if (sessions.some(({ models }) => models.includes(model))) return false;
  return [...agreements.held].some(([genesis, { peering, revocation }]) => {
    if (revocation !== null || !doesExport(otherSideOf(peering, agreements.own)!, model)) return false;
    const own = sessions.filter((session) => session.genesis === genesis);
    return own.length === 0 || own.some(({ exportsVersion }) => exportsVersion === 0);
  });
}
