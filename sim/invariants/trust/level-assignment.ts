import {
  FIND,
  FOUND,
  LEVEL,
  MANIFEST_WANTED,
  REFUSED,
  TESTIMONY,
  type Find,
} from '../../../core/schema/kinds.ts';
import type { LevelReport } from '../../../core/schema/standing-documents.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import {
  ceilingAppliedBy,
  mayHaveRisen,
  wasDemoted,
  wasVerified,
  latestVouchesOf,
} from './attested-trust.ts';
import { isHonest, acceptsFrom } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PendingReplies } from '../support/pending-replies.ts';
import { auditsOf } from './trust-history.ts';
import { COMMUNITY, MILLION, PEER, VERIFIED } from '../support/constants.ts';

type Index = NonNullable<Machine['node']['index']>;
type TrustLog = NonNullable<Index['trustLog']>;

/** Recomputes trust levels from an index node's uptime records and documents, which `trust-level-evidence` checks (R8.1-2, R8.1-3). */
export class LevelAssignmentCheck extends InternalCheck {
  readonly name = 'trust-level-assignment';
  readonly holds = ALWAYS;
  readonly promise =
    'an index node assigns each node exactly its earned trust level, uses it in lookups and renews it in time; a node adopts that level and reports its vouches on request';
  readonly watches = {
    handled: [FIND, LEVEL, MANIFEST_WANTED],
    sent: [FOUND, REFUSED, LEVEL, TESTIMONY],
    steps: true,
    ticks: true,
  } as const;
  private readonly owed = new PendingReplies();
  /** When each node was last told its level or needed no notice (it had its attested level), on the index node's clock. */
  private readonly reportedUs = new WeakMap<TrustLog, Map<number, number>>();
  /** The level notification that the current step handles. */
  private received: LevelReport | null = null;

  override onHandled(world: World, { kind, from, to, body }: Handled<LevelAssignmentCheck>): void {
    const machine = world.machines[to];
    if (machine.wire !== null || !isHonest(machine) || !acceptsFrom(world, machine, from)) return;
    const { wallUs, monoUs } = world.stepper.clockOf(machine);
    const { index, config } = machine.node;
    if (kind === FIND) {
      if (index === null || monoUs < index.warmAtUs) return;
      if (monoUs < index.warmAtUs + config.parameters.heartbeatUs && mayYetHear(index, body)) return;
      this.checked++;
      const isTest = body.minTrust < PEER;
      const isWorth =
        isTest ||
        (Math.min(worthOf(world, machine, from, wallUs), ceilingAppliedBy(world, machine, from)) >=
          COMMUNITY &&
          !index.evidence.has(from));
      if (isWorth) this.owed.add(world, machine, FOUND, from, 'does not answer the lookup of');
      else this.owed.add(world, machine, REFUSED, from, 'does not reject the lookup of the untrusted node');
    } else if (!world.machines[from].spec.types.includes('index')) return;
    else if (kind === LEVEL) this.received = body;
    else if (config.audits.length > 0 || latestVouchesOf(world, machine).length > 0)
      this.owed.add(world, machine, TESTIMONY, from, 'does not send its vouches or audits to');
  }

  override onStep(world: World, machine: Machine, monoUs: number): void {
    const { received } = this;
    const { index, presence, config } = machine.node;
    if (received !== null) {
      this.received = null;
      const untilUs = monoUs + Math.min(received.holdsUs, config.parameters.levelUs);
      if (presence.reportedLevel !== Math.max(1, received.level) || presence.reportedUntilUs !== untilUs)
        this.violate(world, `${machine.spec.name} does not adopt the trust level that it was sent`);
    }
    // The index node has just recomputed all levels.
    if (index !== null && index.trustLog?.countedUs === monoUs && machine.wire === null && isHonest(machine))
      this.checkLevels(world, machine, index, monoUs);
  }

  override onSent(world: World, envelope: Sent<LevelAssignmentCheck>): void {
    this.owed.onSent(world, envelope);
    const { kind, from, to, body } = envelope;
    if (kind !== FOUND && kind !== LEVEL) return;
    const machine = world.machines[from];
    const { index } = machine.node;
    if (index === null || index.trustLog === null || machine.wire !== null || machine.adversary !== null)
      return;
    const { wallUs, monoUs } = world.stepper.clockOf(machine);
    const names = (peer: number, how: string): void =>
      this.violate(world, `${machine.spec.name} gives ${world.machines[peer].spec.name} ${how}`);
    if (kind === LEVEL) {
      this.reportTimesIn(index.trustLog).set(to, monoUs);
      const { level, holdsUs } = body;
      const earned = index.trustLog.earned.get(to);
      const dueUs = Math.min(machine.node.config.parameters.levelUs, (earned?.untilWallUs ?? 0) - wallUs);
      if (level !== earned?.level || holdsUs !== dueUs)
        names(to, 'a level or validity period that differs from its records');
    } else
      for (const { peer, trust } of body.candidates)
        if (
          trust !== Math.min(worthOf(world, machine, peer, wallUs), ceilingAppliedBy(world, machine, peer)) &&
          !(trust === VERIFIED && mayHaveRisen(world, world.machines[peer]))
        )
          names(peer, `trust level ${trust}, which differs from its records`);
  }

  override onTick(world: World): void {
    const unsent = this.owed.takeUnsent(world);
    if (unsent !== null) this.violate(world, unsent);
  }

  private reportTimesIn(trustLog: TrustLog): Map<number, number> {
    let reported = this.reportedUs.get(trustLog);
    if (reported === undefined) this.reportedUs.set(trustLog, (reported = new Map()));
    return reported;
  }

  private checkLevels(world: World, machine: Machine, index: Index, monoUs: number): void {
    const trustLog = index.trustLog!;
    const { wallUs } = world.stepper.clockOf(machine);
    const reportedUs = this.reportTimesIn(trustLog);
    const judge = (peer: number): void => {
      const subject = world.machines[peer];
      if (!index.directory.has(peer) || wasDemoted(world, subject) || wasVerified(world, subject)) {
        reportedUs.delete(peer);
        return;
      }
      this.checked++;
      const due = levelOf(world, machine, peer, wallUs);
      const earned = trustLog.earned.get(peer);
      const level = earned !== undefined && earned.untilWallUs > wallUs ? earned.level : 0;
      if (level !== due)
        this.violate(
          world,
          `${machine.spec.name} assigns ${world.machines[peer].spec.name} level ${level}, but it has earned ${due}`,
        );
      else if (due === attestedIn(world, machine, peer, wallUs) || !reportedUs.has(peer))
        reportedUs.set(peer, monoUs);
      else if (monoUs - reportedUs.get(peer)! > (machine.node.config.parameters.levelUs * 3) / 4) {
        reportedUs.set(peer, monoUs);
        this.owed.add(world, machine, LEVEL, peer, 'does not renew the trust level of');
      }
    };
    for (const peer of trustLog.conduct.keys()) if (isVouchedFor(trustLog, peer)) judge(peer);
    for (const peer of trustLog.speakers.keys()) judge(peer);
  }
}

/** Returns true if no listed node has the model and some node has not reported its models yet. */
function mayYetHear({ directory }: Index, { model }: Find): boolean {
  const listed = [...directory.slots()].filter((slot) => !directory.isQuarantinedAt(slot));
  const loads = listed.map((slot) => directory.loadAt(slot));
  return loads.includes(null) && !loads.some((load) => load?.installedModels.includes(model) === true);
}

function isVouchedFor({ speakers }: TrustLog, peer: number): boolean {
  for (const { vouches } of speakers.values())
    if (vouches.some(({ subject }) => subject === peer)) return true;
  return false;
}

/** Returns a listed node's attested level, if an unexpired attestation came with its manifest or with a ruling. */
function attestedIn(world: World, { node }: Machine, peer: number, wallUs: number): number {
  const { directory } = node.index!;
  const slot = directory.slotOf(peer);
  const inForce = directory
    .at(slot)
    .attestations.filter((one, i) => ((directory.validAt(slot) >> i) & 1) === 1 && isInForce(one, wallUs));
  const subject = world.machines[peer];
  const { attestedTrust } = subject.spec;
  // Once a cluster requires audits, a new attestation alone grants at most community trust (R8.1-4).
  const auditsSinceWallUs = node.config.decided?.auditsSinceWallUs ?? Infinity;
  const lacksAudit =
    inForce.every((one) => one.fromWallUs >= auditsSinceWallUs) && !wasVerified(world, subject);
  if (inForce.length > 0) return lacksAudit ? Math.min(attestedTrust, COMMUNITY) : attestedTrust;
  const grant = node.config.ruled?.get(peer)?.grant ?? null;
  return grant !== null && isInForce(grant, wallUs) ? Math.min(grant.level, attestedTrust) : 1;
}

function isInForce(period: { fromWallUs: number; untilWallUs: number }, wallUs: number): boolean {
  return wallUs >= period.fromWallUs && wallUs < period.untilWallUs;
}

/** Returns the lower of a node's claimed level and the index node's last result, or 0 if it is not listed (R4-4). */
function worthOf(world: World, machine: Machine, peer: number, wallUs: number): number {
  const index = machine.node.index!;
  const slot = index.directory.slotOf(peer);
  if (slot < 0) return 0;
  const attested = attestedIn(world, machine, peer, wallUs);
  const earned = index.trustLog?.earned.get(peer) ?? { level: attested, untilWallUs: Infinity };
  const level = wallUs < earned.untilWallUs ? earned.level : Math.min(attested, earned.level);
  return Math.max(1, Math.min(index.directory.at(slot).manifest.claimedTrust, level));
}

/** Computes a node's level by the steps of R8.1-3. */
function levelOf(world: World, machine: Machine, peer: number, wallUs: number): number {
  const { node } = machine;
  const { trustLog, evidence } = node.index!;
  const { speakers, conduct } = trustLog!;
  const rules = node.config.parameters;
  const inForceBy = (voucher: number) =>
    speakers.get(voucher)?.vouches.filter((one) => one.level > 0 && isInForce(one, wallUs)) ?? [];
  const isGuilty = (one: number): boolean => evidence.has(one) || inForceBy(one).length > rules.maxVouches;
  if (isGuilty(peer)) return 1;
  let backers = 0;
  const organisations: string[] = [];
  for (const [voucher, { vouches, attestations }] of speakers) {
    const vouch = vouches.find(({ subject }) => subject === peer);
    const { attestedTrust, runBy = '' } = world.machines[voucher].spec;
    if (vouch === undefined || !isInForce(vouch, wallUs) || voucher === peer) continue;
    if (!attestations.some((one) => isInForce(one, wallUs))) continue;
    if (Math.min(attestedTrust, ceilingAppliedBy(world, machine, voucher)) < COMMUNITY || isGuilty(voucher))
      continue;
    if (vouch.level >= PEER) backers++;
    if (vouch.level >= COMMUNITY) organisations.push(runBy);
  }
  const { observedUs = 0, awayUs = 0 } = conduct.get(peer) ?? {};
  const uptimePpm = observedUs === 0 ? 0 : Math.floor(((observedUs - awayUs) / observedUs) * MILLION);
  const hasDone = (forUs: number, ppm: number): boolean => observedUs >= forUs && uptimePpm >= ppm;
  let level = attestedIn(world, machine, peer, wallUs);
  if (level < PEER && backers > 0 && hasDone(rules.risePeerUs, rules.peerUptimePpm)) level = PEER;
  const isBacked =
    organisations.length >= rules.communityVouches &&
    new Set(organisations).size >= rules.communityControllers;
  if (level === PEER && isBacked && hasDone(rules.riseCommunityUs, rules.communityUptimePpm))
    level = COMMUNITY;
  const atUs = wallUs - WALL_EPOCH_US;
  const isAudited =
    level === COMMUNITY &&
    auditsOf(world, world.machines[peer].spec).some(
      ({ fromUs, untilUs }) =>
        atUs >= fromUs &&
        atUs < untilUs &&
        speakers.get(peer)?.audits.some(({ fromWallUs }) => fromWallUs === WALL_EPOCH_US + fromUs) === true,
    );
  return isAudited ? VERIFIED : level;
}
