/** The versions and messages that nodes announce when a connection opens, so that a cluster can upgrade node by node. */
import { WIRE_VERSION } from '../../core/node/codec.ts';
import { VERSION } from '../../core/node/version.ts';
import { NETWORK_KINDS } from '../../core/node/protocol.ts';
import { isExtendedKind } from '../../core/schema/message-types.ts';

export interface Greeting {
  /** Null for release 0.1.0, which sends no greeting. */
  readonly release: string | null;
  /** The oldest and the newest wire version that the node supports. */
  readonly wire: readonly [number, number];
  /** The kinds in the extended range that the node can decode. Releases up to 0.3.0 send no list. */
  readonly kinds: readonly number[];
  /** The fields added to existing messages since release 0.5.0 that the node can decode. */
  readonly fields: readonly string[];
}

export interface PeerGreeting extends Greeting {
  /** The reason why this node cannot talk to the peer, or null if it can. */
  readonly fault: string | null;
}

export const UPGRADED_FIELD = 'lease.upgraded';

export const OWN_GREETING: Greeting = {
  release: VERSION,
  wire: [WIRE_VERSION, WIRE_VERSION],
  kinds: NETWORK_KINDS.map(({ kind }) => kind).filter(isExtendedKind),
  fields: [UPGRADED_FIELD],
};
/** Sent with the refusal of an outdated node, which reports an incompatibility only if it shares no wire version. */
export const GREETING_TO_OUTDATED: Greeting = { ...OWN_GREETING, wire: [WIRE_VERSION + 1, WIRE_VERSION + 1] };
const RELEASE = /^[\w.+-]{1,40}$/;

/** The oldest release whose nodes this one talks to, and the releases before it. */
const PREVIOUS_RELEASE = '0.5.0';
const OUTDATED_RELEASE = /^0\.[1-4]\./;

/** Parses a peer's greeting, and compares it with this node's. */
export function readGreeting(sent: unknown): PeerGreeting {
  const { release, wire, kinds, fields } = (sent ?? { wire: [1, 1] }) as Partial<
    Record<keyof Greeting, unknown>
  >;
  const name = typeof release === 'string' && RELEASE.test(release) ? release : null;
  const [oldest, newest] = Array.isArray(wire) && wire.every(Number.isSafeInteger) ? (wire as number[]) : [];
  if (oldest === undefined || newest === undefined || oldest > newest)
    return {
      release: name,
      wire: [0, 0],
      kinds: [],
      fields: [],
      fault: 'the greeting names no valid wire versions',
    };
  // Keep only the kinds that this node could send, so that a peer's list takes bounded memory.
  const shared = Array.isArray(kinds) ? OWN_GREETING.kinds.filter((kind) => kinds.includes(kind)) : [];
  const sharedFields = Array.isArray(fields) ? OWN_GREETING.fields.filter((one) => fields.includes(one)) : [];
  const theirs: Greeting = { release: name, wire: [oldest, newest], kinds: shared, fields: sharedFields };
  if (oldest <= OWN_GREETING.wire[1] && newest >= OWN_GREETING.wire[0]) return { ...theirs, fault: null };
  const [older, newer] = newest < OWN_GREETING.wire[0] ? [theirs, OWN_GREETING] : [OWN_GREETING, theirs];
  const error = `${describe(older)} cannot talk to ${describe(newer)}; upgrade the node that runs ${older.release ?? '0.1.0'}`;
  return { ...theirs, fault: error };
}

export function isOutdated(release: string | null): boolean {
  return OUTDATED_RELEASE.test(release ?? '0.1.0');
}

/** Returns an outdated node's greeting with the reason for its refusal. */
export function refuseOutdated(greeting: PeerGreeting): PeerGreeting {
  const fault = `release ${greeting.release ?? '0.1.0'} is refused, because this node talks only to ${PREVIOUS_RELEASE} and later`;
  return { ...greeting, fault };
}

/** Returns the remedy for nodes of these releases that cannot talk to each other. */
export function adviseUpgrade(...releases: (string | null)[]): string {
  return releases.some(isOutdated)
    ? `Upgrade through ${PREVIOUS_RELEASE}, or stop all nodes and upgrade them together.`
    : 'Upgrade the node that runs the older release.';
}

function describe({ release, wire: [oldest, newest] }: Greeting): string {
  const versions = oldest === newest ? `version ${oldest}` : `versions ${oldest} to ${newest}`;
  return `release ${release ?? '0.1.0'} (wire ${versions})`;
}
