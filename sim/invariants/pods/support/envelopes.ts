import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import type { PodCopied, PodFound } from '../../../../core/schema/pod-records.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';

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
export function versionsIn(body: Pick<PodCopied, 'copy' | 'listing'> & Pick<PodFound, 'listed'>): Version[] {
  return [...body.copy.versions, ...(body.listing?.versions ?? body.listed ?? [])];
}
