import { NEVER_US } from '../kernel/time.ts';
import type { Parameters } from '../schema/parameters.ts';
import { COMMUNITY, EXPERIMENTAL, PEER, VERIFIED } from './attestation.ts';
import { isPermitted } from './permissions.ts';
import type { Audit, Vouch } from '../schema/standing-documents.ts';
import { because, codeOf, type Reason, type CodedReason } from '../wording/reason.ts';

/** A vouch with its voucher's credentials. */
export interface BackedVouch {
  readonly vouch: Vouch;
  /** The voucher's attested level. Levels earned through vouches do not count, so trust is not transitive. */
  readonly voucherLevel: number;
  /** Expiry of the voucher's attestation. `runBy` is the voucher's organisation. */
  readonly rootUntilWallUs: number;
  readonly runBy: string;
  /** Number of nodes that the voucher currently vouches for. */
  readonly inForce: number;
  readonly isGuilty: boolean;
}

export interface TrustEvidence {
  /** The attested level. */
  readonly attested: number;
  readonly attestedUntilWallUs: number;
  readonly vouches: readonly BackedVouch[];
  /** Audits by accredited auditors. */
  readonly audits: readonly Audit[];
  /** How long the node has been observed. */
  readonly observedUs: number;
  readonly uptimePpm: number;
  /** True if the node is proven to have equivocated or exceeded the vouch limit. */
  readonly isGuilty: boolean;
}

export interface Standing {
  readonly level: number;
  /** The time at which the trust level must be recomputed, because it may drop. */
  readonly untilWallUs: number;
  /** The reasons why the level was raised or not. */
  readonly why: readonly Reason[];
}

/** Computes a node's trust level (R8.1-3). Each document counts once, so replaying messages cannot raise a level. */
export function standingOf(grounds: TrustEvidence, wallUs: number, rules: Parameters): Standing {
  const why: Reason[] = [];
  if (grounds.isGuilty)
    return { level: EXPERIMENTAL, untilWallUs: NEVER_US, why: [because('proven-misbehaviour')] };
  let level = Math.max(EXPERIMENTAL, grounds.attested);
  let untilWallUs = level > EXPERIMENTAL ? grounds.attestedUntilWallUs : NEVER_US;
  if (level > EXPERIMENTAL) why.push(because('attested', level));

  const backing = countedVouches(grounds.vouches, wallUs, rules, why);
  const stepTo = (next: number, until: number, reason: Reason): void => {
    level = next;
    untilWallUs = Math.min(untilWallUs, until);
    why.push(reason);
  };

  if (level < PEER) {
    const lack = findUnmetRequirement(grounds, backing, PEER, 1, 1, rules.risePeerUs, rules.peerUptimePpm);
    if (lack === null) stepTo(PEER, lastUntil(backing, PEER, 1), because('vouched-peer'));
    else why.push(lack);
  }
  if (level === PEER) {
    const { communityVouches: count, communityControllers: controllers } = rules;
    const { riseCommunityUs, communityUptimePpm } = rules;
    const lack = findUnmetRequirement(
      grounds,
      backing,
      COMMUNITY,
      count,
      controllers,
      riseCommunityUs,
      communityUptimePpm,
    );
    // Use the earliest expiry, because any of the vouches may be needed.
    if (lack === null) stepTo(COMMUNITY, lastUntil(backing, COMMUNITY, 0), because('vouched-community'));
    else why.push(lack);
  }
  if (level === COMMUNITY) {
    const audit = grounds.audits.find((one) => isValidAudit(one, wallUs, rules));
    if (audit === undefined) why.push(because('no-audit'));
    else stepTo(VERIFIED, audit.untilWallUs, because('audited'));
  }
  return { level, untilWallUs, why };
}

/** Returns true if a vouch is unrevoked and within its validity period. The voucher is not checked. */
export function isInForce({ level, fromWallUs, untilWallUs }: Vouch, wallUs: number): boolean {
  return level > 0 && wallUs >= fromWallUs && wallUs < untilWallUs;
}

/** Returns the vouches that count, at most one per voucher. */
function countedVouches(
  vouches: readonly BackedVouch[],
  wallUs: number,
  { maxVouches }: Parameters,
  why: Reason[],
): BackedVouch[] {
  const counted = new Map<number, BackedVouch>();
  const report = (reason: CodedReason): void => {
    if (!why.some((one) => codeOf(one) === reason.code)) why.push(reason);
  };
  for (const one of vouches) {
    const { vouch, voucherLevel, inForce, isGuilty } = one;
    if (!isInForce(vouch, wallUs) || vouch.voucher === vouch.subject) continue;
    if (isGuilty) report(because('voucher-misbehaved'));
    else if (!isPermitted(voucherLevel, 'vouch')) report(because('voucher-unqualified'));
    // If a node vouches for more than `maxVouches` nodes at once, all its vouches are ignored.
    else if (inForce > maxVouches) report(because('voucher-over-limit', inForce));
    else {
      const before = counted.get(vouch.voucher);
      if (before === undefined || before.vouch.level < vouch.level) counted.set(vouch.voucher, one);
    }
  }
  return [...counted.values()];
}

/** Returns the unmet requirement for reaching a level through vouches, or null. */
function findUnmetRequirement(
  { observedUs, uptimePpm }: TrustEvidence,
  backing: readonly BackedVouch[],
  level: number,
  count: number,
  controllers: number,
  leastUs: number,
  leastPpm: number,
): Reason | null {
  const enough = backing.filter(({ vouch }) => vouch.level >= level);
  if (enough.length < count) return because('too-few-vouches', enough.length, count, level);
  const runBy = new Set(enough.map((one) => one.runBy));
  if (runBy.size < controllers) return because('too-few-organisations', runBy.size, controllers);
  if (observedUs < leastUs) return because('observed-too-briefly', observedUs, leastUs);
  return uptimePpm < leastPpm ? because('uptime-too-low', uptimePpm, leastPpm) : null;
}

/** Returns the latest expiry among the vouches for this trust level, or the earliest expiry if `count` is 0. */
function lastUntil(backing: readonly BackedVouch[], level: number, count: number): number {
  let firstUs = NEVER_US;
  let lastUs = 0;
  for (const { vouch, rootUntilWallUs } of backing) {
    if (vouch.level < level) continue;
    const untilUs = Math.min(vouch.untilWallUs, rootUntilWallUs);
    firstUs = Math.min(firstUs, untilUs);
    lastUs = Math.max(lastUs, untilUs);
  }
  return count === 0 ? firstUs : lastUs;
}

/** Returns true if an audit is current, lasts at most `auditUs`, has a disclosure and pledges enough uptime. */
export function isValidAudit(
  { disclosure, promisedPpm, fromWallUs, untilWallUs }: Audit,
  wallUs: number,
  { auditUs, auditPledgePpm }: Pick<Parameters, 'auditUs' | 'auditPledgePpm'>,
): boolean {
  if (disclosure === '' || promisedPpm < auditPledgePpm || untilWallUs - fromWallUs > auditUs) return false;
  return wallUs >= fromWallUs && wallUs < untilWallUs;
}
