import { NEVER_US } from '../kernel/time.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import { attestationShape, MAX_ATTESTATIONS, type Attestation } from '../schema/manifest.ts';
import type { Parameters } from '../schema/parameters.ts';
import { integer, list, peer, record, shared, table, upTo, type Of } from '../kernel/shape.ts';
import { hashAttestation } from './attestation.ts';
import { isInForce, standingOf, type BackedVouch, type Standing } from './standing.ts';
import {
  auditShape,
  MAX_AUDITS,
  MAX_SUBJECTS,
  vouchShape,
  type Audit,
  type Testimony,
  type Vouch,
} from '../schema/standing-documents.ts';
import { hashAudit, hashVouch } from './standing-hashes.ts';

/** One node's verified attestations, vouches and audits. */
export const issuedShape = record({
  attestations: list(shared(attestationShape), MAX_ATTESTATIONS),
  vouches: list(shared(vouchShape), MAX_SUBJECTS),
  audits: list(shared(auditShape), MAX_AUDITS),
});
type Issued = Of<typeof issuedShape>;

/** This node's own uptime observations of a vouched-for node. */
const conductShape = record({ observedUs: integer, awayUs: integer });

/** An index node's CRDT of trust documents. Expired ones are kept, or an older version could be replayed. */
export const standingLogShape = record({
  speakers: table(peer, issuedShape),
  conduct: table(peer, conductShape),
  /** Each node's computed trust level and its expiry. Level 0 means that the node has forfeited even its attested level. */
  earned: table(peer, record({ level: upTo(4), untilWallUs: integer })),
  /** Nodes whose documents must be gossiped to other index nodes, with the remaining number of sends. */
  pending: table(peer, integer),
  /** When to next send nodes their trust levels. `countedUs` is the time up to which uptime has been counted. */
  nextTellUs: integer,
  countedUs: integer,
});
export type StandingLog = Of<typeof standingLogShape>;

export function createStandingLog(monoUs: number): StandingLog {
  return {
    speakers: new Map(),
    conduct: new Map(),
    earned: new Map(),
    pending: new Map(),
    nextTellUs: NEVER_US,
    countedUs: monoUs,
  };
}

/** Merges verified documents. Returns true if anything changed. */
export function mergeTestimony(
  pure: Pure,
  log: StandingLog,
  received: Testimony,
  mostSpeakers: number,
): boolean {
  let stored = log.speakers.get(received.speaker);
  if (stored === undefined) {
    if (log.speakers.size >= mostSpeakers) return false;
    stored = { attestations: [], vouches: [], audits: [] };
    log.speakers.set(received.speaker, stored);
  }
  const before = [...stored.attestations, ...stored.vouches, ...stored.audits];
  stored.attestations = union(
    stored.attestations,
    received.attestations,
    (one) => hashAttestation(pure, one),
    MAX_ATTESTATIONS,
  );
  stored.vouches = mergeVouches(pure, stored.vouches, received.vouches);
  stored.audits = union(stored.audits, received.audits, (one) => hashAudit(pure, one), MAX_AUDITS);
  const after = [...stored.attestations, ...stored.vouches, ...stored.audits];
  const isNew = after.length !== before.length || after.some((one, i) => one !== before[i]);
  return isNew;
}

/** Returns the union in a deterministic order. If there are too many documents, the latest to expire are kept. */
function union<T extends { readonly untilWallUs: number }>(
  held: readonly T[],
  received: readonly T[],
  hashOf: (one: T) => string,
  most: number,
): T[] {
  const byHash = new Map<string, T>();
  for (const one of [...held, ...received]) {
    const hash = hashOf(one);
    if (!byHash.has(hash)) byHash.set(hash, one);
  }
  return [...byHash]
    .sort(([left, one], [right, other]) => other.untilWallUs - one.untilWallUs || (left < right ? -1 : 1))
    .slice(0, most)
    .map(([, one]) => one);
}

/** Keeps the highest version of the vouch for each subject. On a tie, the lower level wins. */
function mergeVouches(pure: Pure, held: readonly Vouch[], received: readonly Vouch[]): Vouch[] {
  const bySubject = new Map<Peer, Vouch>();
  for (const one of [...held, ...received]) {
    const other = bySubject.get(one.subject);
    if (other === undefined || outranks(pure, one, other)) bySubject.set(one.subject, one);
  }
  const vouches = [...bySubject.values()];
  vouches.sort((left, right) => pure.rank(left.subject) - pure.rank(right.subject));
  return vouches.slice(0, MAX_SUBJECTS);
}

function outranks(pure: Pure, one: Vouch, other: Vouch): boolean {
  if (one.version !== other.version) return one.version > other.version;
  if (one.level !== other.level) return one.level < other.level;
  return hashVouch(pure, one) < hashVouch(pure, other);
}

/** Returns every node that the log mentions, in rank order. */
export function subjectsOf(pure: Pure, log: StandingLog): Peer[] {
  const subjects = new Set<Peer>([...log.speakers.keys(), ...vouchedIn(log)]);
  return [...subjects].sort((left, right) => pure.rank(left) - pure.rank(right));
}

export function vouchedIn({ speakers }: StandingLog): Set<Peer> {
  const vouched = new Set<Peer>();
  for (const { vouches } of speakers.values()) for (const { subject } of vouches) vouched.add(subject);
  return vouched;
}

/** Returns true if a node has more than `maxVouches` vouches in force. Its own signatures prove the violation. */
export function hasVouchedTooOften(
  log: StandingLog,
  subject: Peer,
  wallUs: number,
  rules: Parameters,
): boolean {
  const stored = log.speakers.get(subject);
  return stored !== undefined && countInForce(stored, wallUs) > rules.maxVouches;
}

export function standingIn(
  log: StandingLog,
  subject: Peer,
  attestations: readonly Attestation[],
  vouches: readonly BackedVouch[],
  isGuilty: (peer: Peer) => boolean,
  wallUs: number,
  rules: Parameters,
  ruledAudits: readonly Audit[] = [],
): Standing {
  const stored = log.speakers.get(subject);
  const own = attestedLevelOf(attestations, wallUs);
  const conduct = log.conduct.get(subject) ?? { observedUs: 0, awayUs: 0 };
  const { observedUs, awayUs } = conduct;
  const isOver = hasVouchedTooOften(log, subject, wallUs, rules);
  return standingOf(
    {
      attested: own.level,
      attestedUntilWallUs: own.untilWallUs,
      vouches,
      audits: [...(stored?.audits ?? []), ...ruledAudits],
      observedUs,
      uptimePpm: observedUs === 0 ? 0 : Math.floor(((observedUs - awayUs) / observedUs) * 1_000_000),
      isGuilty: isOver || isGuilty(subject),
    },
    wallUs,
    rules,
  );
}

/** Returns all vouches, grouped by subject. `inForce` applies rulings to a voucher's attestations. */
export function vouchesBySubject(
  { speakers }: StandingLog,
  isGuilty: (peer: Peer) => boolean,
  wallUs: number,
  inForce = (_: Peer, attestations: readonly Attestation[]): readonly Attestation[] => attestations,
): Map<Peer, BackedVouch[]> {
  const backing = new Map<Peer, BackedVouch[]>();
  for (const [voucher, spoken] of speakers) {
    const { level, untilWallUs, runBy } = attestedLevelOf(inForce(voucher, spoken.attestations), wallUs);
    const behind = {
      voucherLevel: level,
      rootUntilWallUs: untilWallUs,
      runBy,
      inForce: countInForce(spoken, wallUs),
      isGuilty: isGuilty(voucher),
    };
    for (const vouch of spoken.vouches) {
      const backed = backing.get(vouch.subject);
      if (backed === undefined) backing.set(vouch.subject, [{ vouch, ...behind }]);
      else backed.push({ vouch, ...behind });
    }
  }
  return backing;
}

function countInForce({ vouches }: Issued, wallUs: number): number {
  let count = 0;
  for (const vouch of vouches) if (isInForce(vouch, wallUs)) count++;
  return count;
}

interface Root {
  readonly level: number;
  readonly untilWallUs: number;
  readonly runBy: string;
}

/** Returns the highest level currently attested. */
export function attestedLevelOf(attestations: readonly Attestation[], wallUs: number): Root {
  let root: Root = { level: 1, untilWallUs: NEVER_US, runBy: '' };
  for (const { level, fromWallUs, untilWallUs, runBy } of attestations) {
    if (wallUs < fromWallUs || wallUs >= untilWallUs) continue;
    const isHigher = level > root.level || (level === root.level && untilWallUs > root.untilWallUs);
    if (isHigher) root = { level, untilWallUs, runBy };
  }
  return root;
}

/** Adds an uptime observation. Both totals are halved at `mostUs`, so recent behaviour weighs more. */
export function observe(
  log: StandingLog,
  subject: Peer,
  tookUs: number,
  isPresent: boolean,
  mostUs: number,
): void {
  const conduct = log.conduct.get(subject);
  if (conduct === undefined) {
    // The node was first vouched for during this interval, so start counting now.
    log.conduct.set(subject, { observedUs: 0, awayUs: 0 });
    return;
  }
  conduct.observedUs += tookUs;
  if (!isPresent) conduct.awayUs += tookUs;
  if (conduct.observedUs < mostUs) return;
  conduct.observedUs = Math.floor(conduct.observedUs / 2);
  conduct.awayUs = Math.floor(conduct.awayUs / 2);
}
