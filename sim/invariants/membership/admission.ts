import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Join, Joined, Pending } from '../../../core/membership/affiliation-bodies.ts';
import {
  ANSWER,
  BEAT,
  FIND,
  GOSSIP,
  JOIN,
  JOINED,
  MANIFEST,
  MEMBERS,
  PENDING,
  PING,
  REFUSED,
  RUN,
  type Refused,
} from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { GONE, ownPeerOf } from '../support/node-conditions.ts';
import { hadFullDisk, Invariant } from '../invariant.ts';

/** What members say to one another. */
const OF_MEMBERS: readonly number[] = [PING, GOSSIP, MEMBERS, BEAT, MANIFEST, FIND, RUN];
/** Clocks of two nodes may differ by so much. */
const SKEW_US = 30_000_000;
/** Nothing is asked of the admissions of a node whose clock is off by more than half of that. */
const MOST_OFF_US = SKEW_US / 2;
/** On the wire. */
const NOT_ADMITTED = 9;
/** What was begun by a member may be finished by one that is none any more: no deadline is further off. */
const UNDER_WAY_US = 60_000_000;

/** R5.1-2: the world keeps a record of its own of whom operators have admitted, and until when. */
export class AdmissionHonoured extends Invariant {
  readonly name = 'admission-honoured';
  readonly tier = 'guarantee';
  readonly promise =
    'members treat as a member, and let serve, only whom operators of the cluster have admitted, while that holds, which it does everywhere at once';
  readonly watches = {
    handled: [JOIN, ...OF_MEMBERS],
    sent: [ANSWER, JOINED, PENDING, REFUSED, ...OF_MEMBERS],
  };
  /** Where each newcomer said last that it listens, by its index. */
  private readonly advertised = new Map<number, string>();
  /** By node: in which life it was last told who the members are. */
  private readonly taught = new Map<number, number>();
  /** By cluster. */
  private areSwim: readonly boolean[] | null = null;

  /** What members say to one another reaches no one else. */
  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    if (from < 0 || from >= world.machines.length || to >= world.machines.length) return;
    const sender = world.machines[from];
    if (kind === JOIN) {
      const { application } = body as Join;
      if (application !== null) this.advertised.set(sender.index, application.address);
      return;
    }
    const { spec, cluster, index, lives } = world.machines[to];
    if (kind === MEMBERS) this.taught.set(index, lives);
    if (sender.adversary !== null || !this.isSwim(world, cluster)) return;
    this.checked++;
    if (!world.operators.hasAdmitted(index))
      this.violate(
        world,
        `${sender.spec.name} speaks to ${spec.name}, which nobody has admitted, as to a member`,
      );
    else if (sender.cluster !== cluster)
      this.violate(world, `${sender.spec.name} speaks to ${spec.name} of another cluster as to a member`);
  }

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    if (from < 0 || from >= world.machines.length) return;
    const machine = world.machines[from];
    if (!this.isSwim(world, machine.cluster)) return;
    if (kind === ANSWER) {
      this.checked++;
      if (!world.operators.isAdmitted(machine, UNDER_WAY_US + SKEW_US))
        this.violate(world, `${machine.spec.name}, ${whyNot(world, machine)}, answers a request`);
    } else if (kind === REFUSED) {
      if ((body as Refused).code === NOT_ADMITTED) this.judgeTurnedAway(world, machine, to);
    } else if (kind === PENDING) {
      const { sponsor, terms } = body as Pending;
      // An applicant shows its operators what it has been given.
      if (sponsor === from) this.judgeTerms(world, machine, terms);
    } else if (kind === JOINED) {
      this.judgeCertificate(world, machine, (body as Joined).certificate);
      this.judgeJoined(world, machine, to);
    } else if (to >= 0 && to < world.machines.length && machine.adversary === null && !isWrong(machine)) {
      const other = world.machines[to];
      // Whoever speaks knows when the admission of the other runs out, and its own.
      if (!hasRunOut(world, machine) && !hasRunOut(world, other)) return;
      for (const one of [machine, other])
        if (hasRunOut(world, one))
          this.violate(
            world,
            `${machine.spec.name} speaks to ${other.spec.name} as one member to another, though ${one.spec.name} is none any more`,
          );
    }
  }

  /** Elsewhere nobody knows who is a member. */
  private isSwim({ scenario }: World, cluster: number): boolean {
    this.areSwim ??= scenario.clusters.map(({ detector = 'swim' }) => detector === 'swim');
    return this.areSwim[cluster];
  }

  /** An admission holds at once also for those whose clocks are behind. */
  private judgeTerms(world: World, machine: Machine, { fromWallUs }: Pending['terms']): void {
    const { spec, adversary, clock } = machine;
    if (adversary !== null || Math.abs(clock.wallOffsetUs) > MOST_OFF_US) return;
    this.checked++;
    const wallUs = WALL_EPOCH_US + world.nowUs;
    // Operators sign for no time before theirs.
    const sinceWallUs = world.settlements.termAt(machine, wallUs + MOST_OFF_US)?.sinceWallUs ?? 0;
    if (fromWallUs > Math.max(sinceWallUs, wallUs - MOST_OFF_US))
      this.violate(world, `${spec.name} grants an admission that has not begun where clocks are behind`);
  }

  /** As many operators have signed it as the cluster asks for. */
  private judgeCertificate(
    world: World,
    machine: Machine,
    { signatures, fromWallUs }: Joined['certificate'],
  ): void {
    if (machine.adversary !== null) return;
    this.checked++;
    const { operators } = world.scenario.clusters[machine.cluster];
    const threshold = world.settlements.termAt(machine, fromWallUs)?.threshold ?? operators?.threshold ?? 1;
    const signers = new Set(signatures.map(({ operator }) => operator)).size;
    if (signers < threshold)
      this.violate(
        world,
        `${machine.spec.name} takes for an admission what ${signers} operators have signed, of ${threshold}`,
      );
  }

  /** Whoever has just started and knows nobody yet can say of nobody that it is a stranger. */
  private judgeTurnedAway(world: World, machine: Machine, to: number): void {
    const other = world.machines[to];
    const isOfCluster = other !== undefined && other.cluster === machine.cluster && other !== machine;
    if (!isOfCluster || machine.adversary !== null) return;
    // That is final, and another node of the cluster would have done it.
    if (machine.node.affiliation?.leaving?.stage === GONE)
      this.violate(world, `${machine.spec.name} has left, and says that ${other.spec.name} is not admitted`);
    if (machine.node.membership === null) {
      if (knowsItIsOver(world, machine))
        this.violate(world, `${machine.spec.name} is admitted no more, and says that of ${other.spec.name}`);
      return;
    }
    if (other.node.membership === null || !world.operators.isMember(other)) return;
    this.checked++;
    const isKnown = machine.node.membership.table.find(ownPeerOf(world, machine, to)) >= 0;
    // Whoever has lost whom it knew, and is told nothing for so long, takes itself to be alone.
    const isLong = world.nowUs > machine.anchorUs + machine.node.config.parameters.warmUs;
    if (isLong && (machine.diskLostUs >= 0 || hadFullDisk(world, machine.spec.name))) return;
    // A seed may have met all one by one, and have forgotten one that was long away.
    if (world.nowUs > machine.anchorUs + machine.node.config.parameters.forgetUs) return;
    if (!isKnown && this.taught.get(machine.index) !== machine.lives)
      this.violate(
        world,
        `${machine.spec.name} takes ${other.spec.name} for a stranger, and nobody has told it who is a member`,
      );
  }

  /** A newcomer is let in when operators have admitted it, and it was reached where it says that it listens. */
  private judgeJoined(world: World, sponsor: Machine, to: number): void {
    if (to < 0 || to >= world.machines.length || sponsor.adversary !== null) return;
    const { spec, index } = world.machines[to];
    this.checked++;
    const isThere = this.advertised.get(index) === spec.name && spec.isUnreachable !== true;
    if (!world.operators.hasAdmitted(index))
      this.violate(world, `${sponsor.spec.name} lets ${spec.name} in, which nobody has admitted`);
    else if (!isThere)
      this.violate(world, `${sponsor.spec.name} lets ${spec.name} in, which is not where it says that it is`);
  }
}

function hasRunOut({ operators }: World, machine: Machine): boolean {
  return operators.hasAdmitted(machine.index) && !operators.isAdmitted(machine, SKEW_US);
}

function whyNot({ operators }: World, { index }: Machine): string {
  return operators.hasAdmitted(index) ? 'whose admission has run out' : 'which nobody has admitted';
}

/** A wall clock that is off by more than clocks may be tells nothing about dates. */
function isWrong({ clock }: Machine): boolean {
  return Math.abs(clock.wallOffsetUs) > SKEW_US;
}

/** Whether a node had an admission, and none holds any more by its own clock. */
function knowsItIsOver(world: World, machine: Machine): boolean {
  const { affiliation, config } = machine.node;
  const { wallUs } = world.stepper.clockOf(machine);
  const held = [affiliation?.certificate ?? null, config.certificate].filter((one) => one !== null);
  return held.length > 0 && held.every(({ untilWallUs }) => wallUs >= untilWallUs);
}
