import type { Kind } from '../../../core/kernel/payload.ts';
import type { Joined, Pending } from '../../../core/membership/affiliation-bodies.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hasLostData, hadFullDisk } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../support/invariant.ts';
import { NOT_ADMITTED, SKEW_US } from '../support/constants.ts';
import { longestDeadlineUs, parameterRangesOf } from '../support/node-conditions.ts';
import { isMemberOnDisk } from '../support/written-membership.ts';
import { writtenBy } from '../support/written-records.ts';
import { hadOrder } from '../fault-model/orders.ts';
import { exceedsSkew } from '../fault-model/clock-jumps.ts';

/** Messages that only members exchange. */
const OF_MEMBERS: readonly Kind[] = [
  kinds.PING,
  kinds.GOSSIP,
  kinds.MEMBERS,
  kinds.BEAT,
  kinds.MANIFEST,
  kinds.FIND,
  kinds.RUN,
];
/** Admissions granted by a node whose clock is off by more than this are not checked. */
const MOST_OFF_US = SKEW_US / 2;

/** Checks membership against the simulator's own record of which nodes operators have admitted, and until when (R5.1-2). */
export class MemberAdmissionCheck extends Guarantee {
  readonly name = 'admission-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'only a node with a current admission from the cluster’s operators is treated as a member or serves requests, and a new admission is valid everywhere at once';
  readonly watches = {
    handled: [kinds.JOIN, kinds.ASK, kinds.CROSS, ...OF_MEMBERS],
    sent: [kinds.ANSWER, kinds.LEFT, kinds.JOINED, kinds.PENDING, kinds.REFUSED, ...OF_MEMBERS],
  };
  /** The address that each applicant last advertised, by node index. */
  private readonly advertised = new Map<number, string>();
  /** The boot in which each node last received a member list. */
  private readonly taught = new Map<number, number>();
  /** The boot in which each node was ordered to join, until it reports that it has left. */
  private readonly recalled = new Map<number, number>();
  /** The last event in which a node received a user's request, from the user or to cross a border. */
  private requestEvent = -1;
  private areSwim: readonly boolean[] | null = null;

  /** Checks that member-only messages reach only members. */
  override onHandled(world: World, envelope: Handled<MemberAdmissionCheck>): void {
    const { kind, from, to, body } = envelope;
    if (kind === kinds.ASK || kind === kinds.CROSS) {
      if (world.users.requestOf(envelope) !== null) this.requestEvent = world.events;
      return;
    }
    if (kind === kinds.JOIN && world.operators.holds(from))
      this.recalled.set(to, world.machines[to].startCount);
    if (from < 0 || from >= world.machines.length || to >= world.machines.length) return;
    const sender = world.machines[from];
    if (kind === kinds.JOIN) {
      const { application } = body;
      if (application !== null) this.advertised.set(sender.index, application.address);
      return;
    }
    const { spec, cluster, index, startCount } = world.machines[to];
    if (kind === kinds.MEMBERS) this.taught.set(index, startCount);
    if (sender.adversary !== null || !this.isSwim(world, cluster)) return;
    this.checked++;
    if (!world.operators.hasAdmitted(index))
      this.violate(
        world,
        `${sender.spec.name} treats ${spec.name} as a member although it was never admitted`,
      );
    else if (sender.cluster !== cluster)
      this.violate(world, `${sender.spec.name} treats ${spec.name} of another cluster as a member`);
  }

  override onSent(world: World, { kind, from, to, body }: Sent<MemberAdmissionCheck>): void {
    if (from < 0 || from >= world.machines.length) return;
    const machine = world.machines[from];
    if (!this.isSwim(world, machine.cluster)) return;
    if (kind === kinds.ANSWER) {
      this.checked++;
      // A former member may finish requests that it accepted earlier.
      if (!world.operators.isAdmitted(machine, longestDeadlineUs(world) + SKEW_US))
        this.violate(world, `${machine.spec.name}, ${whyNot(world, machine)}, answers a request`);
    } else if (kind === kinds.LEFT) {
      this.recalled.delete(from);
    } else if (kind === kinds.REFUSED) {
      const { code, detail } = body;
      if (code === NOT_ADMITTED) this.checkNotAdmitted(world, machine, to, codeOf(detail) === 'members-only');
    } else if (kind === kinds.PENDING) {
      const { sponsor, terms } = body;
      // An applicant sends the same message to show the ticket to its operators.
      if (sponsor === from) this.checkTerms(world, machine, terms);
    } else if (kind === kinds.JOINED) {
      this.checkCertificate(world, machine, body.certificate);
      this.checkJoined(world, machine, to);
    } else if (to >= 0 && to < world.machines.length && machine.adversary === null && !exceedsSkew(machine)) {
      const other = world.machines[to];
      // The sender knows when both admissions expire.
      if (!hasExpired(world, machine) && !hasExpired(world, other)) return;
      for (const one of [machine, other])
        if (hasExpired(world, one))
          this.violate(
            world,
            `${machine.spec.name} sends ${other.spec.name} a member-only message although ${one.spec.name} is no longer a member`,
          );
    }
  }

  /** Only clusters that use SWIM track membership. */
  private isSwim({ scenario }: World, cluster: number): boolean {
    this.areSwim ??= scenario.clusters.map(({ detector = 'swim' }) => detector === 'swim');
    return this.areSwim[cluster];
  }

  /** A new admission must be valid immediately, even on members with slow clocks. */
  private checkTerms(world: World, machine: Machine, { fromWallUs }: Pending['terms']): void {
    const { spec, adversary, clock } = machine;
    if (adversary !== null || Math.abs(clock.wallOffsetUs) > MOST_OFF_US) return;
    this.checked++;
    const wallUs = WALL_EPOCH_US + world.nowUs;
    // Operators cannot sign an admission that starts before their term of office.
    const sinceWallUs = world.writtenDecisions.termAt(machine, wallUs + MOST_OFF_US)?.sinceWallUs ?? 0;
    if (fromWallUs > Math.max(sinceWallUs, wallUs - MOST_OFF_US))
      this.violate(world, `${spec.name} grants an admission that is not yet valid on slow clocks`);
  }

  private checkCertificate(
    world: World,
    machine: Machine,
    { signatures, fromWallUs }: Joined['certificate'],
  ): void {
    if (machine.adversary !== null) return;
    this.checked++;
    const { operators } = world.scenario.clusters[machine.cluster];
    const threshold =
      world.writtenDecisions.termAt(machine, fromWallUs)?.threshold ?? operators?.threshold ?? 1;
    const signers = new Set(signatures.map(({ operator }) => operator)).size;
    if (signers < threshold)
      this.violate(
        world,
        `${machine.spec.name} accepts an admission with ${signers} of ${threshold} required signatures`,
      );
  }

  /** Checks a NOT_ADMITTED error. A node that has just started and knows no members must not return it. */
  private checkNotAdmitted(world: World, machine: Machine, to: number, isStranger: boolean): void {
    const other = world.machines[to];
    const isOfCluster = other !== undefined && other.cluster === machine.cluster && other !== machine;
    const isFromOutside = other?.cluster !== machine.cluster && this.requestEvent === world.events;
    if (!(isOfCluster || isFromOutside) || machine.adversary !== null) return;
    const caller = other?.spec.name ?? 'a user';
    // Callers do not retry this error, although another node of the cluster would have served the request.
    if (
      writtenBy(machine)?.affiliation?.hasLeft === true &&
      this.recalled.get(machine.index) !== machine.startCount
    )
      this.violate(world, `${machine.spec.name} has left but rejects ${caller} as not admitted`);
    if (!isStranger) {
      if (seesOwnExpiry(world, machine))
        this.violate(
          world,
          `${machine.spec.name} has an expired admission but rejects ${caller} as not admitted`,
        );
      return;
    }
    // The member list may still say that a node which has rejoined has left.
    if (!isOfCluster || hadOrder(world, other, ['leave']) || !isMemberOnDisk(world, other)) return;
    this.checked++;
    const [{ warmUs, forgetUs }] = parameterRangesOf(world);
    // A node that has lost its member list and hears nothing during warm-up assumes that it is alone.
    const { monoUs } = world.stepper.clockOf(machine);
    const isLong = monoUs > warmUs;
    if (isLong && (hasLostData(machine) || hadFullDisk(world, machine))) return;
    // A seed may have met all members individually, and forgotten one after a long absence.
    if (monoUs > forgetUs) return;
    if (this.taught.get(machine.index) !== machine.startCount)
      this.violate(
        world,
        `${machine.spec.name} rejects ${other.spec.name} as not admitted before it has received a member list`,
      );
  }

  /** An applicant is admitted only if operators approved it and it is reachable at its advertised address. */
  private checkJoined(world: World, sponsor: Machine, to: number): void {
    if (to < 0 || to >= world.machines.length || sponsor.adversary !== null) return;
    const { spec, index } = world.machines[to];
    this.checked++;
    const isThere = this.advertised.get(index) === spec.name && spec.isUnreachable !== true;
    if (!world.operators.hasAdmitted(index))
      this.violate(world, `${sponsor.spec.name} admits ${spec.name} without the operators’ approval`);
    else if (!isThere)
      this.violate(
        world,
        `${sponsor.spec.name} admits ${spec.name}, which is unreachable at its advertised address`,
      );
  }
}

function hasExpired({ operators }: World, machine: Machine): boolean {
  return operators.hasAdmitted(machine.index) && !operators.isAdmitted(machine, SKEW_US);
}

function whyNot({ operators }: World, { index }: Machine): string {
  return operators.hasAdmitted(index) ? 'whose admission has expired' : 'which was never admitted';
}

/** Returns true if all the node's admissions have expired by its own clock. */
function seesOwnExpiry(world: World, machine: Machine): boolean {
  const { wallUs } = world.stepper.clockOf(machine);
  const held = [writtenBy(machine)?.affiliation?.certificate ?? null, machine.node.given.certificate].filter(
    (one) => one !== null,
  );
  return held.length > 0 && held.every(({ untilWallUs }) => wallUs >= untilWallUs);
}
