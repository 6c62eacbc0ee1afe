import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { INFER, REFUSED, RUN, type Refused } from '../../../../core/schema/kinds.ts';
import type { Priority } from '../../../../core/schema/priority.ts';
import type { Run } from '../../../../core/schema/request-spec.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasFixedTrust, trustOf } from '../../trust/attested-trust.ts';
import { Guarantee } from '../../support/invariant.ts';
import { PAID, PRIORITIES } from '../support/accounts.ts';
import { isPublic } from '../../support/public-requests.ts';
import { OVERLOADED, PEER } from '../../support/constants.ts';
import { codeOf } from '../../../../core/wording/reason.ts';

type Job = NonNullable<Machine['node']['compute']>['jobs'][number];

/** Checks that compute nodes start queued jobs in priority order (R2-5). */
export class PriorityOrderCheck extends Guarantee {
  readonly name = 'lifelines-first';
  readonly promise = 'a compute node never starts or keeps a request in preference to one of higher priority';
  readonly watches = { sent: [RUN, INFER, REFUSED] } as const;
  /** The priority of each run, keyed by compute node and run. */
  private readonly asked = new Map<string, Priority>();
  private readonly ofPublic = new Set<string>();

  override onSent(world: World, envelope: Envelope): void {
    if (world.treasurers.list.length === 0) return;
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined) return;
    // A gateway that has restarted may resend a run with a different priority.
    const key = keyOf(to, from, envelope);
    if (kind === RUN) this.asked.set(key, Math.max(this.asked.get(key) ?? 0, (body as Run).priority ?? PAID));
    if (kind === RUN && isPublic(body as Run)) this.ofPublic.add(key);
    if (machine.adversary !== null) return;
    if (kind === INFER) this.checkBegun(world, machine, envelope.n);
    else if (kind === REFUSED) this.checkRefusal(world, machine, envelope);
  }

  /** Checks that no job of higher priority is waiting for the same model with its data ready. */
  private checkBegun(world: World, { node, spec }: Machine, number: number): void {
    const { jobs } = node.compute!;
    const begun = jobs.find((job) => job.number === number);
    if (begun === undefined) return;
    this.checked++;
    const waiting = jobs.find(
      (job) =>
        !job.isStarted &&
        job.fetches.length === 0 &&
        job.want.model === begun.want.model &&
        priorityOf(job) < priorityOf(begun),
    );
    if (waiting !== undefined)
      this.complain(world, spec.name, 'begins', priorityOf(begun), priorityOf(waiting));
  }

  private checkRefusal(world: World, { node, spec }: Machine, envelope: Envelope): void {
    const { from, to, body } = envelope;
    const key = keyOf(from, to, envelope);
    const priority = this.asked.get(key);
    if (priority === undefined || node.compute === null) return;
    this.asked.delete(key);
    const { jobs } = node.compute;
    // The + 1 accounts for a job that was just displaced from the queue.
    const isFull = jobs.length + 1 >= node.config.slots + node.config.queueLimit;
    const { code, detail } = body as Refused;
    // A node at trust level `peer` rate-limits public requests, so it may reject one before its queue is full.
    const hasRate =
      this.ofPublic.delete(key) && (!hasFixedTrust(world, from) || trustOf(world, from) === PEER);
    // An admitted job may pass on an overload error from its pod's host.
    if (code !== OVERLOADED || !(isFull || hasRate) || codeOf(detail) === 'pod-disk-full') return;
    // Dropping jobs of lower priority would not help a job to meet its deadline. Lifelines get their chance regardless.
    if (codeOf(detail) === 'queue-too-slow' && priority >= PAID) return;
    this.checked++;
    const kept = jobs.find(
      (job) => !job.isStarted && priorityOf(job) > priority && (!hasRate || isPublic(job.want)),
    );
    if (kept !== undefined) this.complain(world, spec.name, 'keeps', priorityOf(kept), priority);
  }

  private complain(world: World, name: string, what: string, one: Priority, other: Priority): void {
    this.violate(world, `${name} ${what} ${PRIORITIES[one]} before ${PRIORITIES[other]}`);
  }
}

/** Returns the priority that the caller sent, not the one that the node stored. Without billing, every request is `PAID`. */
function priorityOf({ want }: Job): Priority {
  return (want as Run).priority ?? PAID;
}

function keyOf(at: number, asker: number, { origin, originBoot, n, attempt }: Envelope): string {
  return `${at} ${asker} ${origin} ${originBoot} ${n} ${attempt}`;
}
