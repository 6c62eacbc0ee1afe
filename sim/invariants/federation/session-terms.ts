import type { SessionState } from '../../../core/peering/sessions.ts';
import type { PeeringSide } from '../../../core/schema/border-documents.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** A bridge session, with the terms that the peering sets for each of the two clusters. */
export interface Border {
  readonly session: SessionState;
  readonly own: PeeringSide;
  readonly other: PeeringSide;
  /** `isReceived`: the session has not timed out. `isOpen`: the peering is in force. */
  readonly isReceived: boolean;
  readonly isOpen: boolean;
}

export function bordersOf({ stepper }: World, machine: Machine): Border[] {
  const { bridge, config } = machine.node;
  if (bridge === null) return [];
  const { monoUs, wallUs } = stepper.clockOf(machine);
  return bridge.sessions.sessions.map((session) => {
    const { peering, isProven, revocation } = bridge.agreements.held.get(session.genesis)!;
    const { left, right, fromWallUs, untilWallUs } = peering;
    const [own, other] = left.genesis === bridge.agreements.own ? [left, right] : [right, left];
    const isSuspended = config.decided?.suspendedClusters.includes(other.cluster) === true;
    const isOpen =
      isProven && revocation === null && wallUs >= fromWallUs && wallUs < untilWallUs && !isSuspended;
    const isReceived =
      session.lastHeardUs > 0 && monoUs - session.lastHeardUs < config.parameters.sessionSilentUs;
    return { session, own, other, isReceived, isOpen };
  });
}

export function isExportedBy({ exports }: PeeringSide, model: string): boolean {
  return exports.includes('*') || exports.includes(model);
}
