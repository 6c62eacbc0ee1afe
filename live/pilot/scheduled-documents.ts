/**
 * The peerings and vouches of `watershed live`, whose dates a scenario gives as durations. The durations count from the
 * first signing, so a restart neither extends nor revives a document. Its `version` is that time in milliseconds, as in
 * the documents of `cluster peer` and `trust vouch`.
 */
import { isDeepStrictEqual } from 'node:util';
import { peeringHash } from '../../core/peering/peering.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import type { Peering } from '../../core/schema/border-documents.ts';
import type { Vouch } from '../../core/schema/standing-documents.ts';
import { hashVouch } from '../../core/trust/standing-hashes.ts';
import { mintPeering, NO_EXPIRY_US } from '../../sim/base/agreements.ts';
import { vouchTermsOf } from '../../sim/base/configure.ts';
import type { ResolvedPeering } from '../../sim/scenario/resolved.ts';
import type { ResolvedVouch } from '../../sim/scenario/trust/resolved-vouches.ts';
import { signHash, type Identity, type LiveIds } from '../base/identity.ts';
import { expiresSoon } from './admissions.ts';

/** Returns the stored peering that has the scenario's terms, or else a new one, which `sign` signs. */
export function keepPeering(
  wanted: ResolvedPeering,
  stored: readonly Peering[],
  geneses: ReadonlyMap<string, Genesis>,
  ids: LiveIds,
  sign: (draft: Peering) => Peering,
): Peering {
  const draftOf = (startWallUs: number, version: number): Peering =>
    mintPeering(wanted, { pure: ids, geneses, startWallUs, sign: () => '' }, version);
  const old = stored.find((one) => {
    if (wanted.untilUs === null && expiresSoon(one)) return false;
    // Release 0.1.0 gave every peering version 1, so only the default expiry shows when it was signed.
    const signedUs = one.version === 1 ? one.untilWallUs - NO_EXPIRY_US : one.version * 1_000;
    return peeringHash(ids, one) === peeringHash(ids, draftOf(signedUs, one.version));
  });
  const nowMs = Date.now();
  return old ?? sign(draftOf(nowMs * 1_000, nowMs));
}

/** Returns the stored vouch that has the scenario's terms, or else a new one. A withdrawal is a second document. */
export function keepVouch(
  wanted: ResolvedVouch,
  stored: readonly Vouch[],
  voucher: Identity,
  subject: Peer,
  ids: LiveIds,
): Vouch[] {
  const signedAt = (ms: number): Vouch[] =>
    vouchTermsOf(wanted, ids.peerOf(voucher.id), subject, ms * 1_000).map((draft, i) => {
      const terms = { ...draft, version: ms + i };
      return { ...terms, signature: signHash(voucher, hashVouch(ids, terms)) };
    });
  const old = stored.filter((one) => one.subject === subject);
  const [first] = old;
  const isEndless = wanted.untilUs === null && wanted.withdrawnUs === null;
  if (first === undefined || (isEndless && expiresSoon(first))) return signedAt(Date.now());
  // Ed25519 signatures are deterministic, so equal terms give equal documents.
  return isDeepStrictEqual(old, signedAt(first.version)) ? old : signedAt(Date.now());
}
