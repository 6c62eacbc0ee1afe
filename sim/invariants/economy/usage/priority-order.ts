import { INFER, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import type { Run } from '../../../../core/schema/request-spec.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { LIFELINE, PAID, PRIORITIES } from '../../support/constants.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { OpenWork, priorityOf, WORK_WATCHES, type Job } from '../../support/open-work.ts';
import { isPublic } from '../../support/public-requests.ts';

const NO_ROOM = ['queue-full', 'queue-outranked', 'queue-shared', 'peer-rate-limit'];

/** Checks that compute nodes start and keep queued jobs in priority order (R2-5). */
export class PriorityOrderCheck extends Guarantee {
  readonly name = 'lifelines-first';
  readonly holds = ALWAYS;
  readonly promise =
    'a compute node never starts or keeps a request in preference to one of higher priority, except that paid jobs may start before further lifeline jobs of a member who has half of the slots';
  readonly watches = WORK_WATCHES;
  private readonly work = new OpenWork();

  override onHandled(world: World, envelope: Handled<PriorityOrderCheck>): void {
    if (world.treasurers.list.length > 0) this.work.onHandled(world, envelope);
  }

  override onSent(world: World, envelope: Sent<PriorityOrderCheck>): void {
    if (world.treasurers.list.length === 0) return;
    const job = this.work.onSent(world, envelope);
    const machine = world.machines[envelope.from];
    if (job?.kind !== RUN || machine.adversary !== null) return;
    const want = job.body;
    const priority = priorityOf(job);
    const check = (does: string, isWrong: (other: Run, rank: number, origin: number) => boolean): void => {
      this.checked++;
      // An agent's step may have left the queue without a message.
      const isRival = (one: Job): boolean =>
        isWrong(one.body, priorityOf(one), one.origin) && world.users.requestOf(one) !== null;
      const rival = this.work.of(machine).queued.find(isRival);
      if (rival === undefined) return;
      const [high, low] = [priority, priorityOf(rival)].sort((left, right) => left - right);
      this.violate(world, `${machine.spec.name} ${does} ${PRIORITIES[low]} before ${PRIORITIES[high]}`);
    };
    const slotsOf = (member: number): number =>
      [...this.work.of(machine).running.values()].filter((one) => (one?.origin ?? member) === member).length;
    const mayPass = (member: number): boolean =>
      priority === PAID && member !== job.origin && 2 * slotsOf(member) >= machine.spec.slots;
    // Other jobs may be waiting for their model or their pods.
    if (envelope.kind === INFER)
      check(
        'begins',
        ({ model, pods }, rank, origin) =>
          rank < priority && !mayPass(origin) && model === want.model && pods.length === 0,
      );
    if (envelope.kind !== REFUSED) return;
    const reason = codeOf(envelope.body.detail) ?? '';
    // Only public jobs compete for a rate limit.
    const mayBeRate = reason !== 'queue-full' && isPublic(want);
    // Dropping jobs of lower priority would not help a job to meet its deadline. Lifelines get their chance regardless.
    if (NO_ROOM.includes(reason) || (reason === 'queue-too-slow' && priority === LIFELINE))
      check('keeps', (other, rank) => rank > priority && (!mayBeRate || isPublic(other)));
  }
}
