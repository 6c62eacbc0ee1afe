import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { INFER, REFUSED, RUN, type Refused } from '../../../../core/schema/kinds.ts';
import type { Priority } from '../../../../core/schema/priority.ts';
import type { Run } from '../../../../core/schema/request-spec.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isPlain, trustOf } from '../../trust/attested-trust.ts';
import { Invariant } from '../../invariant.ts';
import { OVERLOADED, PAID, PRIORITIES } from './accounts.ts';
import { isPublic, PEER } from '../../runtime/rate-limits.ts';

type Job = NonNullable<Machine['node']['compute']>['jobs'][number];

/** R2-5: by how many requests people have made, and by what waits at compute nodes. */
export class LifelinesFirst extends Invariant {
  readonly name = 'lifelines-first';
  readonly promise = 'no compute node serves, or keeps, a request before one that is better protected';
  readonly watches = { sent: [RUN, INFER, REFUSED] } as const;
  /** By compute node and run: how well it is protected. */
  private readonly asked = new Map<string, Priority>();
  /** Those of them that are public. */
  private readonly ofPublic = new Set<string>();

  override onSent(world: World, envelope: Envelope): void {
    if (world.treasurers.list.length === 0) return;
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    if (machine === undefined) return;
    // A gateway that has started again may ask for the same as before, and think better of it.
    const key = keyOf(to, from, envelope);
    if (kind === RUN) this.asked.set(key, Math.max(this.asked.get(key) ?? 0, (body as Run).priority ?? PAID));
    if (kind === RUN && isPublic(body as Run)) this.ofPublic.add(key);
    if (machine.adversary !== null) return;
    if (kind === INFER) this.judgeBegun(world, machine, envelope.n);
    else if (kind === REFUSED) this.judgeRefusal(world, machine, envelope);
  }

  /** Who waits for the same model and nothing else began before, or is as well protected at most. */
  private judgeBegun(world: World, { node, spec }: Machine, number: number): void {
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

  private judgeRefusal(world: World, { node, spec }: Machine, envelope: Envelope): void {
    const { from, to, body } = envelope;
    const key = keyOf(from, to, envelope);
    const priority = this.asked.get(key);
    if (priority === undefined || node.compute === null) return;
    this.asked.delete(key);
    const { jobs } = node.compute;
    // One that is displaced leaves a place.
    const isFull = jobs.length + 1 >= node.config.slots + node.config.queueLimit;
    const { code, detail } = body as Refused;
    // A peer has a rate for the public, which may be used up before its queue is. Only others of the public count against that.
    const hasRate = this.ofPublic.delete(key) && (!isPlain(world, from) || trustOf(world, from) === PEER);
    // A job that had a place may pass on what the host of its pod has said.
    if (code !== OVERLOADED || !(isFull || hasRate) || detail.startsWith('the disk of its host is full'))
      return;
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

/** Where nobody pays it is as what is paid for. What the asker said counts, not what the node has made of it. */
function priorityOf({ want }: Job): Priority {
  return (want as Run).priority ?? PAID;
}

function keyOf(at: number, asker: number, { origin, originBoot, n, attempt }: Envelope): string {
  return `${at} ${asker} ${origin} ${originBoot} ${n} ${attempt}`;
}
