/** The release and protocol number that nodes announce when a connection opens (R5.2-6). */
import { PROTOCOL, VERSION } from '../../core/node/version.ts';
import { isOlderProtocol } from '../base/protocol.ts';

export const OWN_GREETING = { release: VERSION, protocol: PROTOCOL };

export interface PeerGreeting {
  /** Null if the peer named none. */
  readonly release: string | null;
  /** The reason why this node cannot talk to the peer, or null if it can. */
  readonly fault: string | null;
}

export const UPGRADE_ADVICE =
  'Stop each node that has the older protocol, and start it on the newer release. It keeps its data.';

const RELEASE = /^[\w.+-]{1,40}$/;

/** Parses a peer's greeting, and compares it with this node's. */
export function readGreeting(sent: unknown): PeerGreeting {
  const { release, protocol } = (sent ?? {}) as Record<string, unknown>;
  const name = typeof release === 'string' && RELEASE.test(release) ? release : null;
  if (protocol === PROTOCOL) return { release: name, fault: null };
  const age = isOlderProtocol(protocol) ? 'older' : 'newer';
  const subject = name === null ? 'its release' : `its release, ${name},`;
  return { release: name, fault: `${subject} is refused, because its protocol is ${age} than this node's` };
}
