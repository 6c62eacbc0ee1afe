import type { Joining } from '../../../core/membership/affiliation.ts';
import {
  DIAL,
  JOIN,
  JOINED,
  LEAVE,
  LEFT,
  PENDING,
  REFUSED,
  type Refused,
} from '../../../core/schema/kinds.ts';
import type { Certificate } from '../../../core/schema/admission-documents.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { GONE, isAdmissionValidAt, isHonest, LATE_US } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PendingReplies } from '../support/pending-replies.ts';
import { CLUSTER_UNREACHABLE, NOT_READY } from '../support/constants.ts';

/** Maximum consecutive attempts at an unresponsive sponsor when the applicant knows another. */
const MAX_UNANSWERED = 4;

/** A node's progress since it was told to join. */
interface Application {
  readonly joining: Joining;
  /** Number of join requests and dials. */
  asked: number;
  /** The last sponsor contacted. `unanswered` counts the attempts since its last reply. */
  sponsor: number;
  unanswered: number;
}

/** Checks that nodes follow their operators' orders to join and leave (R5.1-2, R5.1-3). */
export class JoinAndLeaveCheck extends InternalCheck {
  readonly name = 'orders-followed';
  readonly holds = onceSettled();
  readonly promise =
    'a node follows its latest order to join or leave, tries sponsors in turn until one answers, and is a member whenever it has a valid admission and has not left';
  readonly watches = {
    handled: [JOIN, LEAVE, JOINED, PENDING, REFUSED],
    sent: [JOIN, DIAL, LEFT, REFUSED],
    steps: true,
    ticks: true,
  } as const;
  private readonly owed = new PendingReplies();
  /** The order or awaited admission that the current step handles. */
  private received: {
    readonly kind: number;
    readonly from: number;
    readonly shown: Certificate | null;
  } | null = null;
  private readonly applications = new Map<number, Application>();

  override onHandled(
    world: World,
    { kind, from, to, originBoot, n, body }: Handled<JoinAndLeaveCheck>,
  ): void {
    const machine = world.machines[to];
    if (machine === undefined || !isHonest(machine)) return;
    if (kind === JOIN || kind === LEAVE) {
      if (from >= world.machines.length)
        this.received = { kind, from, shown: kind === JOIN ? body.certificate : null };
      return;
    }
    const application = this.applications.get(to);
    if (application?.sponsor !== from) return;
    application.unanswered = 0;
    const isAwaited = machine.node.affiliation?.joining?.n === n && originBoot === machine.bootCount;
    if (kind === JOINED && isAwaited && world.machines[from].adversary === null)
      this.received = { kind, from, shown: body.certificate };
  }

  override onStep(world: World, machine: Machine): void {
    if (this.received !== null) this.checkStep(world, machine, this.received);
  }

  private checkStep(world: World, machine: Machine, received: NonNullable<typeof this.received>): void {
    this.received = null;
    this.checked++;
    const { kind, from, shown } = received;
    const { node, spec } = machine;
    const { joining = null, leaving = null } = node.affiliation ?? {};
    if (kind === LEAVE) {
      if (joining !== null || (leaving === null && admissionOf(machine) !== null))
        this.violate(
          world,
          `${spec.name} is told to leave but ${joining === null ? 'stays' : 'keeps applying'}`,
        );
      else if (leaving === null || leaving.stage === GONE)
        this.owed.add(world, machine, LEFT, from, 'has left but does not confirm that to');
      return;
    }
    if (shown === null || !isAdmissionValidAt(world, machine, shown) || (kind === JOIN && joining !== null))
      return;
    const isMember = leaving === null && (node.membership !== null || node.config.detector === 'heartbeat');
    const untilWallUs = node.membership?.table.untilWallUsAt(0) ?? Infinity;
    if (!isMember || Math.min(untilWallUs, admissionOf(machine)?.untilWallUs ?? 0) < shown.untilWallUs)
      this.violate(world, `${spec.name} receives a valid admission but does not apply it`);
  }

  override onSent(world: World, envelope: Sent<JoinAndLeaveCheck>): void {
    this.owed.onSent(world, envelope);
    const { kind, from, to, origin, originBoot, n, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || kind === LEFT) return;
    const joining = machine.node.affiliation?.joining ?? null;
    let application = this.applications.get(from);
    if (kind === REFUSED) {
      if (application === undefined || application.joining === joining) return;
      const { order } = application.joining;
      if (order.n === n && order.origin === origin && order.originBoot === originBoot)
        this.checkEnd(world, machine, application, body);
      return;
    }
    if (joining?.n !== n) return;
    if (application?.joining !== joining)
      this.applications.set(from, (application = { joining, asked: 0, sponsor: to, unanswered: 0 }));
    this.checked++;
    application.asked++;
    application.unanswered = application.sponsor === to ? application.unanswered + 1 : 1;
    application.sponsor = to;
    const rounds = joining.contacts.length > 1 ? 0 : machine.node.config.parameters.joinRounds;
    if (kind === JOIN && application.unanswered > MAX_UNANSWERED + rounds)
      this.violate(
        world,
        `${machine.spec.name} keeps asking ${world.machines[to].spec.name}, which does not reply`,
      );
  }

  /** Checks that an applicant tries all its contacts. One sponsor's failure says nothing about the others. */
  private checkEnd(world: World, machine: Machine, { joining, asked }: Application, { code }: Refused): void {
    this.applications.delete(machine.index);
    this.checked++;
    const due = joining.contacts.length * machine.node.config.parameters.joinRounds;
    if ((code === CLUSTER_UNREACHABLE || code === NOT_READY) && asked < due)
      this.violate(world, `${machine.spec.name} gives up joining after ${asked} of ${due} attempts`);
  }

  override onTick(world: World): void {
    const unsent = this.owed.takeUnsent(world);
    if (unsent !== null) this.violate(world, unsent);
    for (const machine of world.machines) {
      const { membership, affiliation, config } = machine.node;
      const isGone = affiliation?.leaving?.stage === GONE;
      if (isGone !== (membership === null) && config.detector !== 'heartbeat' && isHonest(machine))
        this.checkStanding(world, machine, isGone);
    }
  }

  private checkStanding(world: World, machine: Machine, isGone: boolean): void {
    this.checked++;
    const admission = admissionOf(machine);
    if (isGone) this.violate(world, `${machine.spec.name} has left but still acts as a member`);
    else if (
      admission !== null &&
      healthyForUs(world, machine) > LATE_US &&
      isAdmissionValidAt(world, machine, admission, LATE_US)
    )
      this.violate(world, `${machine.spec.name} has a valid admission but is not a member`);
  }
}

function admissionOf({ node }: Machine): Certificate | null {
  const given = node.config.certificate;
  const kept = node.affiliation?.certificate ?? null;
  return kept === null || (given !== null && given.untilWallUs > kept.untilWallUs) ? given : kept;
}
