import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { TESTIMONY } from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { ResolvedAudit } from '../../scenario/trust/resolved-audits.ts';
import type { ResolvedNode } from '../../scenario/resolved.ts';
import type { World } from '../../world/world.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { mayHaveRisen } from './attested-trust.ts';
import { jumpsSinceUs } from '../fault-model/clock-jumps.ts';

interface SentVouch {
  readonly level: number;
  readonly untilWallUs: number;
  readonly sinceUs: number;
}

/**
 * An upper bound on each node's trust level, from attestations and the vouches that were really sent. Every doubt
 * (withdrawals in flight, downtime) is resolved in the node's favour, so exceeding the bound is always a violation.
 */
export class TrustUpperBound {
  /** The highest vouch ever sent, by subject and then by voucher. */
  private readonly sent = new Map<number, Map<number, SentVouch>>();

  /** Records a testimony sent by its own speaker, whether or not that node is honest. */
  onTestimony(world: World, { from, body }: Envelope<typeof TESTIMONY>): void {
    const { speaker, vouches } = body.testimony;
    if (from !== speaker) return;
    for (const { subject, voucher, level, untilWallUs } of vouches) {
      if (voucher !== speaker || level === 0) continue;
      let ofSubject = this.sent.get(subject);
      if (ofSubject === undefined) this.sent.set(subject, (ofSubject = new Map()));
      const before = ofSubject.get(voucher);
      ofSubject.set(voucher, {
        level: Math.max(level, before?.level ?? 0),
        untilWallUs: Math.max(untilWallUs, before?.untilWallUs ?? 0),
        sinceUs: before?.sinceUs ?? world.nowUs,
      });
    }
  }

  /** Returns the bound, from 1 (experimental) to 4 (verified). */
  mostOf(world: World, { peer, spec }: Machine): number {
    const level = Math.max(spec.attestedTrust, this.earnedBy(world, peer));
    const isVerified = level === 3 && (isAudited(world, spec) || mayHaveRisen(world, world.machines[peer]));
    return Math.min(spec.claimedTrust, isVerified ? 4 : level);
  }

  private earnedBy(world: World, peer: number): number {
    if (!this.sent.has(peer)) return 1;
    const [{ risePeerUs, riseCommunityUs, communityVouches, communityControllers }, { levelUs }] =
      parameterRangesOf(world);
    // An assigned level stays valid for `levelUs`.
    const wallUs = WALL_EPOCH_US + world.nowUs - levelUs;
    const ever = [...(this.sent.get(peer) ?? [])].filter(
      ([voucher, { level }]) => world.machines[voucher].spec.attestedTrust >= 3 && level >= 2,
    );
    const counted = ever.filter(([, { untilWallUs }]) => untilWallUs > wallUs);
    const forCommunity = counted.filter(([, { level }]) => level >= 3);
    const organisations = new Set(forCommunity.map(([voucher]) => world.machines[voucher].spec.runBy ?? ''));
    // Uptime under an expired vouch counts towards the next one.
    const first = Math.min(...ever.map(([, { sinceUs }]) => sinceUs));
    const jumpsUs = jumpsSinceUs(world, ({ spec }) => spec.types.includes('index'), first);
    const observedUs = world.nowUs - first + jumpsUs;
    if (counted.length === 0 || observedUs < risePeerUs) return 1;
    const isOfCommunity =
      forCommunity.length >= communityVouches &&
      organisations.size >= communityControllers &&
      observedUs >= riseCommunityUs;
    return isOfCommunity ? 3 : 2;
  }
}

/** Returns true if the node has a valid audit, or had one within `levelUs`. */
function isAudited(world: World, spec: ResolvedNode): boolean {
  const [, { levelUs }] = parameterRangesOf(world);
  return auditsOf(world, spec).some(
    ({ fromUs, untilUs }) => world.nowUs >= fromUs && world.nowUs < untilUs + levelUs,
  );
}

/** Returns the node's audits that its cluster accepts. */
export function auditsOf(world: World, { name, cluster }: ResolvedNode): readonly ResolvedAudit[] {
  const { scenario } = world;
  if (scenario.audits === undefined) return [];
  const accredited = scenario.clusters.find((one) => one.name === cluster)?.auditors ?? [];
  const [{ auditPledgePpm }, { auditUs }] = parameterRangesOf(world);
  return scenario.audits.filter(
    ({ by, subject, promisedPpm, disclosure, fromUs, untilUs }) =>
      subject === name &&
      accredited.includes(by) &&
      disclosure !== '' &&
      promisedPpm >= auditPledgePpm &&
      untilUs - fromUs <= auditUs,
  );
}
