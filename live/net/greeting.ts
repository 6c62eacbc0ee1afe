/** The release and wire versions that nodes exchange when a connection opens, so that a cluster can upgrade node by node. */
import { WIRE_VERSION } from '../../core/node/codec.ts';
import { VERSION } from '../../core/node/version.ts';

export interface Greeting {
  /** Null for release 0.1.0, which sends no greeting. */
  readonly release: string | null;
  /** The oldest and the newest wire version that the node supports. */
  readonly wire: readonly [number, number];
}

export interface PeerGreeting extends Greeting {
  /** The reason why this node cannot talk to the peer, or null if it can. */
  readonly fault: string | null;
}

export const OWN_GREETING: Greeting = { release: VERSION, wire: [WIRE_VERSION, WIRE_VERSION] };
const RELEASE = /^[\w.+-]{1,40}$/;

/** Parses a peer's greeting, and compares it with this node's. */
export function readGreeting(sent: unknown): PeerGreeting {
  const { release, wire } = (sent ?? { wire: [1, 1] }) as { release?: unknown; wire?: unknown };
  const name = typeof release === 'string' && RELEASE.test(release) ? release : null;
  const [oldest, newest] = Array.isArray(wire) && wire.every(Number.isSafeInteger) ? (wire as number[]) : [];
  if (oldest === undefined || newest === undefined || oldest > newest)
    return { release: name, wire: [0, 0], fault: 'the greeting names no valid wire versions' };
  const theirs: Greeting = { release: name, wire: [oldest, newest] };
  if (oldest <= OWN_GREETING.wire[1] && newest >= OWN_GREETING.wire[0]) return { ...theirs, fault: null };
  const [older, newer] = newest < OWN_GREETING.wire[0] ? [theirs, OWN_GREETING] : [OWN_GREETING, theirs];
  const fault = `${describe(older)} cannot talk to ${describe(newer)}; upgrade the node that runs ${older.release ?? '0.1.0'}`;
  return { ...theirs, fault };
}

function describe({ release, wire: [oldest, newest] }: Greeting): string {
  const versions = oldest === newest ? `version ${oldest}` : `versions ${oldest} to ${newest}`;
  return `release ${release ?? '0.1.0'} (wire ${versions})`;
}
