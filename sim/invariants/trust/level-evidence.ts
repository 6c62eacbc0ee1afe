import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { TestimonyMessage, Vouch } from '../../../core/schema/standing-documents.ts';
import { MAX_DRIFT_PPM, WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { PerBoot } from '../support/per-boot.ts';
import { UptimeAudit } from './observed-uptime.ts';
import { isHonest, acceptsFrom, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { COMMUNITY } from '../support/constants.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** Time for a voucher to announce a change. */
const SENT_US = 4_000_000;

/** Checks the vouches and uptime from which `trust-level-assignment` recomputes an index node's trust levels (R8.1-3). */
export class LevelEvidenceCheck extends InternalCheck {
  readonly name = 'trust-level-evidence';
  readonly holds = onceSettled();
  readonly promise =
    'an index node keeps only the latest vouches that were really sent, tracks each vouched node’s uptime, and notifies the node of each change';
  readonly watches = {
    handled: [kinds.TESTIMONY],
    sent: [kinds.TESTIMONY, kinds.LEVEL],
    notes: [kinds.NOTE_LEVEL, kinds.NOTE_REMOVED, kinds.NOTE_DEAD, kinds.NOTE_LEFT],
    ticks: true,
  } as const;
  /** The last level noted, keyed by index node, boot and subject. */
  private readonly levels = new Map<string, number>();
  /** A node that an index node must notify of a level change in this event. */
  private due: { readonly event: number; readonly by: number; readonly subject: number } | null = null;
  /** The vouches that each index node has received, by voucher and subject. */
  private readonly received = new PerBoot(() => new Map<string, Vouch>());
  /** Keyed by index node. */
  private readonly conduct = new Map<number, UptimeAudit>();
  /** Signatures of vouches that their vouchers really sent. `firstUs` has the time of each subject's first vouch. */
  private readonly signed = new Set<string>();
  private readonly firstUs = new Map<number, number>();
  /** When each due vouch was first seen at its voucher. A submitted vouch may be accepted after its start date. */
  private readonly heldUs = new Map<string, number>();
  /** When each voucher last knew no index node. */
  private readonly missedUs: number[] = [];

  override onHandled(world: World, { from, to, body }: Handled<LevelEvidenceCheck>): void {
    const machine = world.machines[to];
    const { speaker, vouches } = body.testimony;
    if (machine === undefined || machine.node.index === null) return;
    if (from !== speaker && !world.machines[from].spec.types.includes('index')) return;
    // Only an attested level entitles a node to vouch. A level earned through vouches does not.
    if (world.machines[speaker].spec.attestedTrust < COMMUNITY) return;
    const speakers = machine.node.index.trustLog?.speakers;
    const isRoom = speakers === undefined || speakers.size < machine.node.config.parameters.maxSpeakers;
    const isTaken = isRoom || speakers.has(ownPeerOf(world, machine, speaker));
    // A leaving node still accepts its own messages.
    if (!isTaken || (from !== to && !acceptsFrom(world, machine, from))) return;
    const received = this.received.of(machine);
    for (const vouch of vouches) {
      const key = `${speaker} ${vouch.subject}`;
      if (
        vouch.voucher === speaker &&
        this.signed.has(vouch.signature) &&
        !supersedes(received.get(key), vouch)
      )
        received.set(key, vouch);
    }
  }

  override onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const { note, chosen, code } = body;
    // A voucher may be without index nodes for less than a tick.
    if (note === kinds.NOTE_DEAD || note === kinds.NOTE_LEFT) {
      this.noteMissed(world, world.machines[from]);
      return;
    }
    this.settle(world);
    const key = `${from} ${world.machines[from].startCount} ${chosen}`;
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
    for (const machine of world.machines)
      if (isHonest(machine) && (machine.node.index?.trustLog ?? null) !== null)
        this.checkConduct(world, machine);
    if (world.scenario.vouches === undefined) return;
    for (const machine of world.machines) {
      if (machine.node.config.vouches.length === 0) continue;
      this.noteMissed(world, machine);
      const isReceived = world.nowUs - (this.missedUs[machine.index] ?? -Infinity) > 2 * SENT_US;
      if (isReceived && healthyForUs(world, machine) > SENT_US) this.checkSilence(world, machine);
    }
  }

  private noteMissed({ nowUs }: World, { node, index }: Machine): void {
    if ((node.membership?.indexNodes.length ?? 0) === 0) this.missedUs[index] = nowUs;
  }

  private checkConduct(world: World, machine: Machine): void {
    const { trustLog, directory } = machine.node.index!;
    for (const { vouches } of trustLog!.speakers.values())
      for (const vouch of vouches) {
        const [by, of] = [vouch.voucher, vouch.subject].map((peer) => worldPeerOf(world, machine, peer));
        if (
          !this.signed.has(vouch.signature) ||
          supersedes(this.received.of(machine).get(`${by} ${of}`), vouch)
        )
          this.violate(
            world,
            `${machine.spec.name} relies on a forged or replaced vouch of ${world.identities.names[by]}`,
          );
        const countedUs = countedSinceUs(world, machine, this.firstUs.get(of) ?? 0);
        const mostUs = countedUs * (1 + MAX_DRIFT_PPM / 1_000_000) + 2;
        if ((trustLog!.conduct.get(vouch.subject)?.observedUs ?? 0) > mostUs)
          this.violate(
            world,
            `${machine.spec.name} counts uptime of ${world.identities.names[of]} from before its first vouch`,
          );
      }
    let conduct = this.conduct.get(machine.index);
    if (conduct === undefined) this.conduct.set(machine.index, (conduct = new UptimeAudit()));
    this.checked++;
    const error = conduct.findError(machine, trustLog!, directory);
    if (error === null) return;
    const [subject, what] = error;
    const { name } = world.machines[worldPeerOf(world, machine, subject)].spec;
    this.violate(world, `${machine.spec.name} miscounts the uptime of ${name}: it ${what}`);
  }

  /** Checks that a voucher announces a withdrawn or renewed vouch with its next heartbeat. */
  private checkSilence(world: World, { node, clock, spec }: Machine): void {
    const { vouches } = node.config;
    if (node.affiliation !== null) return;
    // A node with an assigned level may have been demoted or may have forgotten a promotion, and then does not vouch.
    if (node.presence.reportedUntilUs > 0 || spec.attestedTrust < COMMUNITY) return;
    if (!vouches.some(({ signature }) => this.signed.has(signature))) return;
    const wallUs = WALL_EPOCH_US + world.nowUs + clock.wallOffsetUs;
    for (const { subject, version, signature, fromWallUs } of vouches) {
      if (fromWallUs > wallUs || this.signed.has(signature)) continue;
      if (!this.heldUs.has(signature)) this.heldUs.set(signature, world.nowUs);
      const waitedUs = world.nowUs - this.heldUs.get(signature)!;
      if (waitedUs < SENT_US || waitedUs >= 2 * SENT_US) continue;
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

  override onSent(world: World, { kind, from, to, body }: Sent<LevelEvidenceCheck>): void {
    if (kind === kinds.LEVEL && this.due?.by === from && this.due.subject === to) this.due = null;
    if (kind === kinds.TESTIMONY) this.onReported(world, from, body);
  }

  private onReported({ nowUs }: World, from: number, { testimony }: TestimonyMessage): void {
    if (testimony.speaker !== from) return;
    for (const { subject, signature } of testimony.vouches) {
      this.signed.add(signature);
      if (!this.firstUs.has(subject)) this.firstUs.set(subject, nowUs);
    }
  }
}

function supersedes(one: Vouch | undefined, other: Vouch): boolean {
  return one !== undefined && (one.version - other.version || other.level - one.level) > 0;
}
