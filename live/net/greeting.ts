/** The versions and messages that nodes announce when a connection opens, so that a cluster can upgrade node by node. */
import { WIRE_VERSION } from '../../core/node/codec.ts';
import { VERSION } from '../../core/node/version.ts';
import { NETWORK_KINDS } from '../../core/node/protocol.ts';
import { POD_CHUNK, POD_WORKING, RESET_MAJORITY } from '../../core/schema/kinds.ts';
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
const RELEASE = /^[\w.+-]{1,40}$/;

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

/** Returns true if a peer pulls and downloads the chunks of pods, which releases up to 0.3.0 cannot. */
export function knowsChunks(greeting: Greeting | undefined): boolean {
  return greeting?.kinds.includes(POD_CHUNK) === true;
}

/** Returns true if a peer counts majorities over an agreed set of hosts, which releases up to 0.4.0 do not. */
export function knowsHostSets(greeting: Greeting | undefined): boolean {
  return greeting?.kinds.includes(RESET_MAJORITY) === true;
}

/** Returns true if a peer downloads any blob, also through a tunnel, and acknowledges bytes. Releases up to 0.4.0 do not. */
export function knowsProgress(greeting: Greeting | undefined): boolean {
  return greeting?.kinds.includes(POD_WORKING) === true;
}

function describe({ release, wire: [oldest, newest] }: Greeting): string {
  const versions = oldest === newest ? `version ${oldest}` : `versions ${oldest} to ${newest}`;
  return `release ${release ?? '0.1.0'} (wire ${versions})`;
}
