import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { LevelReport, TestimonyMessage, Vouch } from '../../../core/schema/standing-documents.ts';
import { MAX_DRIFT_PPM, WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { UptimeAudit } from './observed-uptime.ts';
import {
  healthyForUs,
  isHonest,
  acceptsFrom,
  ownPeerOf,
  parameterRangesOf,
  worldPeerOf,
} from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';
import { auditsOf } from './trust-history.ts';
import { COMMUNITY, PEER, VERIFIED } from '../support/constants.ts';

/** An index node recomputes levels once per sweep, and may lag by this much more. */
const LATE_US = 2_000_000;
/** Time for a voucher to announce a change. */
const SAID_US = 4_000_000;
/** Tolerance in seconds, because the index node samples uptime at different moments than this check. */
const AWAY_SLACK_S = 3;

/** The vouches that an index node received in one boot: the latest by voucher and subject. */
interface TrustLog {
  readonly index: number;
  readonly life: number;
  readonly vouches: Map<number, Map<number, Vouch>>;
  /** When the index node last received a new vouch. */
  heardUs: number;
  /** For each subject: the seconds observed, and how many of them it was absent. */
  readonly seen: Map<number, { seconds: number; away: number; atUs: number }>;
}

/** An index node's levels must follow from the vouches that it received and that were not withdrawn (R8.1-3). */
export class LevelEvidenceCheck extends InternalCheck {
  readonly name = 'levels-earned';
  readonly promise =
    'an index node grants no higher trust level than its unexpired, unwithdrawn vouches justify, tracks each vouched node’s uptime, and notifies the node of each change';
  readonly watches = {
    handled: [kinds.TESTIMONY],
    sent: [kinds.TESTIMONY, kinds.FOUND, kinds.LEVEL],
    notes: [kinds.NOTE_LEVEL, kinds.NOTE_REMOVED, kinds.NOTE_DEAD, kinds.NOTE_LEFT],
    ticks: true,
  } as const;
  /** The last level noted, keyed by index node, boot and subject. */
  private readonly levels = new Map<string, number>();
  /** A node that an index node must notify of a level change in this event. */
  private due: { readonly event: number; readonly by: number; readonly subject: number } | null = null;
  private readonly logs: (TrustLog | undefined)[] = [];
  /** Keyed by index node. */
  private readonly conduct = new Map<number, UptimeAudit>();
  /** Signatures of vouches that their vouchers really sent. `firstUs` has the time of each subject's first vouch. */
  private readonly signed = new Set<string>();
  private readonly firstUs = new Map<number, number>();
  /** When each voucher last knew no index node. */
  private readonly unheardUs: number[] = [];

  override onHandled(world: World, { from, to, body }: Envelope): void {
    const machine = world.machines[to];
    const { speaker, vouches } = (body as TestimonyMessage).testimony;
    if (machine === undefined || machine.node.index === null) return;
    if (from !== speaker && !world.machines[from].spec.types.includes('index')) return;
    // Only an attested level entitles a node to vouch. A level earned through vouches does not.
    if (world.machines[speaker].spec.attestedTrust < COMMUNITY) return;
    const heard = machine.node.index.book?.speakers;
    const isRoom = heard === undefined || heard.size < machine.node.config.parameters.maxSpeakers;
    const isTaken = isRoom || heard.has(ownPeerOf(world, machine, speaker));
    // A leaving node still accepts its own messages.
    if (!isTaken || (from !== to && !acceptsFrom(world, machine, from))) return;
    const log = this.logOf(machine);
    for (const vouch of vouches) {
      const { subject, version, level } = vouch;
      if (vouch.voucher !== speaker || !this.signed.has(vouch.signature)) continue;
      let of = log.vouches.get(speaker);
      if (of === undefined) log.vouches.set(speaker, (of = new Map()));
      const before = of.get(subject);
      const isLater =
        before === undefined ||
        version > before.version ||
        (version === before.version && level < before.level);
      if (!isLater) continue;
      of.set(subject, vouch);
      log.heardUs = world.nowUs;
    }
  }

  override onNoted(world: World, { from, body }: Envelope): void {
    const { note, chosen, code } = body as kinds.Noted;
    // A voucher may be without index nodes for less than a tick.
    if (note === kinds.NOTE_DEAD || note === kinds.NOTE_LEFT) {
      this.noteUnheard(world, world.machines[from]);
      return;
    }
    this.settle(world);
    const key = `${from} ${world.machines[from].lives} ${chosen}`;
    const before = this.levels.get(key);
    if (note === kinds.NOTE_REMOVED) this.levels.delete(key);
    else this.levels.set(key, code);
    if (note === kinds.NOTE_REMOVED || before === undefined || world.machines[from].adversary !== null)
      return;
    this.checked++;
    this.due = { event: world.events, by: from, subject: chosen };
  }

  override onTick(world: World): void {
    this.settle(world);
    for (const log of this.logs) if (log !== undefined) countAway(world, log);
    for (const machine of world.machines)
      if (isHonest(machine) && (machine.node.index?.book ?? null) !== null) this.checkConduct(world, machine);
    if (world.scenario.vouches === undefined) return;
    for (const machine of world.machines) {
      if (machine.node.config.vouches.length === 0) continue;
      this.noteUnheard(world, machine);
      const isHeard = world.nowUs - (this.unheardUs[machine.index] ?? -Infinity) > 2 * SAID_US;
      if (isHeard && healthyForUs(world, machine) > SAID_US) this.checkSilence(world, machine);
    }
  }

  private noteUnheard({ nowUs }: World, { node, index }: Machine): void {
    if ((node.membership?.indexNodes.length ?? 0) === 0) this.unheardUs[index] = nowUs;
  }

  private checkConduct(world: World, machine: Machine): void {
    const { book, directory } = machine.node.index!;
    let conduct = this.conduct.get(machine.index);
    if (conduct === undefined) this.conduct.set(machine.index, (conduct = new UptimeAudit()));
    this.checked++;
    const fault = conduct.findFault(machine, book!, directory);
    if (fault === null) return;
    const [subject, what] = fault;
    const { name } = world.machines[worldPeerOf(world, machine, subject)].spec;
    this.violate(world, `${machine.spec.name} miscounts the uptime of ${name}: it ${what}`);
  }

  /** Checks that a voucher announces a withdrawn or renewed vouch with its next heartbeat. */
  private checkSilence(world: World, { node, clock, spec }: Machine): void {
    const { vouches } = node.config;
    if (node.affiliation !== null) return;
    // A node with an assigned level may have been demoted or may have forgotten a promotion, and then does not vouch.
    if (node.presence.toldUntilUs > 0 || spec.attestedTrust < COMMUNITY) return;
    if (!vouches.some(({ signature }) => this.signed.has(signature))) return;
    const wallUs = WALL_EPOCH_US + world.nowUs + clock.wallOffsetUs;
    for (const { subject, version, signature, fromWallUs } of vouches) {
      const isDue = fromWallUs <= wallUs - SAID_US && fromWallUs > wallUs - 2 * SAID_US;
      if (!isDue || this.signed.has(signature)) continue;
      const isOld = vouches.some(
        (other) => other.subject === subject && other.version > version && other.fromWallUs <= wallUs,
      );
      if (isOld) continue;
      this.checked++;
      this.signed.add(signature);
      this.violate(world, `${spec.name} does not announce a change in its vouches`);
    }
  }

  private settle(world: World): void {
    const { due } = this;
    if (due === null) return;
    this.due = null;
    const [by, subject] = [due.by, due.subject].map((node) => world.machines[node].spec.name);
    this.violate(world, `${by} does not notify ${subject} that its trust level has changed`);
  }

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    const machine = world.machines[from];
    if (kind === kinds.LEVEL && this.due?.by === from && this.due.subject === to) this.due = null;
    if (kind === kinds.TESTIMONY) this.onSaid(world, from, body as TestimonyMessage);
    else if (machine.adversary === null && !machine.isHarmed && this.logs[from]?.life === machine.lives) {
      if (kind === kinds.LEVEL) this.check(world, machine, to, (body as LevelReport).level, VERIFIED);
      else
        for (const { peer, trust } of (body as kinds.Found).candidates)
          this.check(world, machine, peer, trust, world.machines[peer].spec.claimedTrust);
    }
  }

  private onSaid({ nowUs }: World, from: number, { testimony }: TestimonyMessage): void {
    if (testimony.speaker !== from) return;
    for (const { subject, signature } of testimony.vouches) {
      this.signed.add(signature);
      if (!this.firstUs.has(subject)) this.firstUs.set(subject, nowUs);
    }
  }

  private logOf({ index, lives }: Machine): TrustLog {
    let log = this.logs[index];
    if (log?.life !== lives)
      this.logs[index] = log = { index, life: lives, vouches: new Map(), heardUs: 0, seen: new Map() };
    return log;
  }

  private check(world: World, machine: Machine, subject: number, told: number, claimed: number): void {
    const log = this.logs[machine.index]!;
    if (!this.firstUs.has(subject) && !log.vouches.has(subject)) return;
    this.checked++;
    const wallUs = WALL_EPOCH_US + world.nowUs + machine.clock.wallOffsetUs;
    const { sweepUs } = machine.node.config.parameters;
    const vouchedUs = world.nowUs - (this.firstUs.get(subject) ?? world.nowUs);
    const seenUs = vouchedUs + 2 + (vouchedUs * MAX_DRIFT_PPM) / 1_000_000;
    const times = [wallUs, wallUs - LATE_US - sweepUs];
    const levels = times.map((atUs) => {
      const level = levelBy(world, log, subject, atUs, seenUs);
      return level === COMMUNITY && isAudited(world, subject, atUs) ? VERIFIED : level;
    });
    const most = Math.max(1, Math.min(claimed, Math.max(...levels)));
    if (told <= most || world.nowUs - log.heardUs < LATE_US + sweepUs) return;
    const { name } = world.machines[subject].spec;
    this.violate(
      world,
      `${machine.spec.name} assigns ${name} level ${told}, but its evidence justifies only ${most}`,
    );
  }
}

function countAway(world: World, { index, life, vouches, seen }: TrustLog): void {
  const machine = world.machines[index];
  const { directory } = machine.node.index ?? {};
  if (machine.lives !== life || !machine.isUp || directory === undefined) return;
  for (const given of vouches.values())
    for (const subject of given.keys()) {
      let one = seen.get(subject);
      if (one === undefined) seen.set(subject, (one = { seconds: 0, away: 0, atUs: -1 }));
      if (one.atUs === world.nowUs) continue;
      one.atUs = world.nowUs;
      one.seconds++;
      if (!directory.has(ownPeerOf(world, machine, subject))) one.away++;
    }
}

/**
 * Returns true if the subject's downtime exceeds what `peer` allows. That is certain only in the index node's first
 * boot, before it restores or decays any history.
 */
function wasAway(world: World, { life, seen }: TrustLog, subject: number): boolean {
  const one = seen.get(subject);
  const [{ peerUptimePpm, risePeerUs, riseCommunityUs }] = parameterRangesOf(world);
  if (one === undefined || life > 1 || one.seconds * 1_000_000 >= 2 * Math.max(risePeerUs, riseCommunityUs))
    return false;
  return one.away - AWAY_SLACK_S > (one.seconds * (1_000_000 - peerUptimePpm)) / 1_000_000;
}

/** Returns the level that the vouches give a node that has been observed for `observedUs`. */
function levelBy(world: World, log: TrustLog, subject: number, wallUs: number, observedUs: number): number {
  const { machines } = world;
  const { vouches } = log;
  const [{ risePeerUs, riseCommunityUs, communityVouches, communityControllers }, { maxVouches }] =
    parameterRangesOf(world);
  const isInForce = ({ level, fromWallUs, untilWallUs }: Vouch): boolean =>
    level > 0 && wallUs >= fromWallUs && wallUs < untilWallUs;
  const isThere = machines[subject].spec.attestedTrust >= PEER || !wasAway(world, log, subject);
  const countOf = (voucher: number): number =>
    [...(vouches.get(voucher)?.values() ?? [])].filter(isInForce).length;
  if (countOf(subject) > maxVouches) return 1;
  const backing = [...vouches].flatMap(([voucher, of]) => {
    const vouch = of.get(subject);
    const isGood =
      vouch !== undefined &&
      voucher !== subject &&
      isInForce(vouch) &&
      machines[voucher].spec.attestedTrust >= COMMUNITY &&
      countOf(voucher) <= maxVouches;
    return isGood ? [{ level: vouch.level, runBy: machines[voucher].spec.runBy ?? '' }] : [];
  });
  const forCommunity = backing.filter(({ level }) => level >= COMMUNITY);
  let level = Math.max(1, machines[subject].spec.attestedTrust);
  if (level < PEER && isThere && backing.some((one) => one.level >= PEER) && observedUs >= risePeerUs)
    level = PEER;
  const isBacked =
    forCommunity.length >= communityVouches &&
    new Set(forCommunity.map(({ runBy }) => runBy)).size >= communityControllers;
  if (level === PEER && isBacked && observedUs >= riseCommunityUs) level = COMMUNITY;
  return level;
}

function isAudited(world: World, subject: number, wallUs: number): boolean {
  const atUs = wallUs - WALL_EPOCH_US;
  return auditsOf(world, world.machines[subject].spec).some(
    ({ fromUs, untilUs }) => atUs >= fromUs && atUs < untilUs,
  );
}
