/**
 * The peerings and vouches of `watershed live`, whose dates a scenario gives as durations. The durations count from the
 * first signing, so a restart neither extends nor revives a document. Its `version` is that time in milliseconds, as in
 * the documents of `cluster peer` and `trust vouch`.
 */
import { isDeepStrictEqual } from 'node:util';
import { peeringHash } from '../../core/peering/peering.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import type { PeeringTerms } from '../../core/schema/border-documents.ts';
import type { Vouch } from '../../core/schema/standing-documents.ts';
import { hashVouch } from '../../core/trust/standing-hashes.ts';
import { mintPeering, NO_EXPIRY_US } from '../../sim/base/agreements.ts';
import { vouchTermsOf } from '../../sim/base/configure.ts';
import type { ResolvedPeering } from '../../sim/scenario/resolved.ts';
import type { ResolvedVouch } from '../../sim/scenario/trust/resolved-vouches.ts';
import { signHash, type Identity, type LiveIds } from '../base/identity.ts';
import { DAY_US } from '../../core/board/shapes.ts';
import { formatTime } from '../client/times.ts';
import { wallUs } from '../cluster/live-board.ts';
import { RENEWAL_US } from './local-operators.ts';
import { signingTimeOf, EARLIER_PEERING_START_US } from '../../migrations/nodes/pilots.ts';

/** Receives a problem that does not prevent the start. */
export type Warn = (problem: string) => void;

/** Returns the latest signed peering of two clusters if it has the scenario's terms, or else the terms of a new one. */
export function reuseOrDraftPeering(
  wanted: ResolvedPeering,
  { signed, revoked }: { readonly signed: readonly PeeringTerms[]; readonly revoked: ReadonlySet<string> },
  geneses: ReadonlyMap<string, Genesis>,
  ids: LiveIds,
  warn: Warn,
): PeeringTerms {
  const what = `the peering of ${wanted.between.join(' and ')}`;
  const draftOf = (startWallUs: number, version: number, earliestUs = startWallUs - DAY_US): PeeringTerms => {
    const draft = mintPeering(wanted, { pure: ids, geneses, startWallUs, sign: () => '' }, version);
    // With a start of 0, `cluster sign` would find half the lifetime over.
    return { ...draft, fromWallUs: draft.fromWallUs || earliestUs };
  };
  const [old] = signed
    .filter(({ left, right }) => [left, right].every(({ cluster }) => wanted.between.includes(cluster)))
    .sort((left, right) => right.version - left.version);
  const version = Math.max(Date.now(), (old?.version ?? 0) + 1);
  const fresh = draftOf(version * 1_000, version);
  if (old === undefined || (wanted.untilUs === null && expiresSoon(old))) return fresh;
  const signedUs = signingTimeOf(old, NO_EXPIRY_US);
  const hash = peeringHash(ids, old);
  const drafts = [draftOf(signedUs, old.version), draftOf(signedUs, old.version, EARLIER_PEERING_START_US)];
  if (revoked.has(hash) || !drafts.some((draft) => peeringHash(ids, draft) === hash)) {
    warn(`${what} is signed again, with the terms in the scenario`);
    return fresh;
  }
  warnIfEnded(what, old.untilWallUs, warn);
  return old;
}

/** Returns the stored vouch that has the scenario's terms, or else a new one. A withdrawal is a second document. */
export function reuseOrCreateVouch(
  wanted: ResolvedVouch,
  stored: readonly Vouch[],
  voucher: Identity,
  subject: Peer,
  ids: LiveIds,
  warn: Warn,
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
  if (!isDeepStrictEqual(old, signedAt(first.version))) return signedAt(Date.now());
  const endUs = Math.min(first.untilWallUs, old[1]?.fromWallUs ?? Infinity);
  warnIfEnded(`the vouch of ${wanted.by} for ${wanted.subject}`, endUs, warn);
  return old;
}

function expiresSoon({ untilWallUs }: { readonly untilWallUs: number }): boolean {
  return untilWallUs - wallUs() < RENEWAL_US;
}

function warnIfEnded(what: string, endUs: number, warn: Warn): void {
  if (endUs > wallUs()) return;
  warn(
    `${what} ended at ${formatTime(endUs)}. Its times in the scenario count from when it was first signed; change them, or use a new folder`,
  );
}
