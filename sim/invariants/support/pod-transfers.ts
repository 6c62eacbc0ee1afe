import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { COMMUNITY, PEER } from './constants.ts';

/** Returns true for the reply with which a host declines to send a chunk. */
export function isEmptyChunk({ kind, body }: Envelope): boolean {
  return kind === kinds.POD_CHUNK && body.chunk === null;
}

/** Returns the trust level that the receiver of a replica, a chunk or a key needs (R8.1-2). */
export function trustToHold({ kind, body }: Envelope): number {
  const isEncrypted =
    kind === kinds.POD_CHUNK
      ? body.chunk!.keyId !== 0
      : kind === kinds.POD_COPY && body.policy.terms.policy.encryptionRequired;
  return isEncrypted ? PEER : COMMUNITY;
}
