import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodChunk } from '../../../../core/schema/pod-chunks.ts';
import type { PodCopied, PodFound } from '../../../../core/schema/pod-records.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import { COMMUNITY, PEER } from '../../support/constants.ts';

export const POD_REPLIES = [
  kinds.POD_WRITTEN,
  kinds.POD_UPLOADED,
  kinds.POD_FOUND,
  kinds.POD_DELETED,
  kinds.POD_RULED,
  kinds.POD_CONSENTED,
  kinds.REFUSED,
];

/** Returns true for a message between a compute node and its own gateway role, which involves no pod host. */
export function isWithinNode({ from, to, attempt }: Pick<Envelope, 'from' | 'to' | 'attempt'>): boolean {
  return from === to && attempt === 0;
}

export function keyOf({ origin, originBoot, n }: Pick<Envelope, 'origin' | 'originBoot' | 'n'>): string {
  return `${origin}/${originBoot}/${n}`;
}

/** Returns the versions that a replica or the reply to a read carries or lists. */
export function versionsIn(body: PodCopied | PodFound): Version[] {
  return [
    ...body.copy.versions,
    ...((body as PodCopied).listing?.versions ?? (body as PodFound).listed ?? []),
  ];
}

/** Returns true for the reply with which a host declines to send a chunk. */
export function isEmptyChunk({ kind, body }: Envelope): boolean {
  return kind === kinds.POD_CHUNK && (body as PodChunk).chunk === null;
}

/** Returns the trust level that the receiver of a replica, a chunk or a key needs (R8.1-2). */
export function trustToHold({ kind, body }: Envelope): number {
  const isEncrypted =
    kind === kinds.POD_CHUNK
      ? (body as PodChunk).chunk!.keyId !== 0
      : kind === kinds.POD_COPY && (body as PodCopied).policy.terms.policy.encryptionRequired;
  return isEncrypted ? PEER : COMMUNITY;
}
