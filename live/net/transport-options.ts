import type { Server as HttpsServer } from 'node:https';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Identity, LiveIds } from '../base/identity.ts';
import type { Contents } from '../devices/contents.ts';
import type { KnownPeers } from './standing.ts';

/** What a transport needs from its node. */
export interface TransportOptions {
  /** A server made by `createPeerServer`. */
  readonly http: HttpsServer;
  readonly identity: Identity;
  readonly ids: LiveIds;
  readonly contents: Contents;
  /** This node's advertised address. */
  readonly address: string;
  /** Classifies the keys that connections prove. */
  readonly tls: KnownPeers;
  /** Returns true for the key of a known node, which is refused if its release is outdated. A tester refuses none. */
  readonly isNode?: (id: string) => boolean;
  /** Returns a cluster member's address from the membership table, or ''. */
  readonly addressOf: (id: string) => string;
  /** Delivers a verified envelope whose blobs are stored. Returns null, or the reason for rejecting it. */
  readonly deliver: (envelope: Envelope, bytes: Uint8Array) => string | null;
  /** Called when an envelope is dropped because its blobs do not match their hashes. */
  readonly onFalse?: (envelope: Envelope) => void;
  /** Receives a TRANSFERRING report for the core, twice a second while an envelope's blobs move. */
  readonly onTransferring?: (report: Envelope) => void;
  /** Called when a message's destination refuses connections. */
  readonly onUnreached?: (id: string) => void;
}
