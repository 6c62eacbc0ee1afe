import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { BEGUN, PAID } from './constants.ts';
import { PerBoot } from './per-boot.ts';

export type Call = Job | Envelope<typeof kinds.ASK | typeof kinds.AGENT | typeof kinds.CROSS>;
export type Job = Envelope<typeof kinds.RUN>;

export type CallId = Pick<Envelope, 'origin' | 'originBoot' | 'n' | 'attempt'>;

/** Returns the calls that a reply refers to. A keep-alive may list several. */
export function callsIn(reply: Envelope): readonly CallId[] {
  const others = reply.kind === kinds.WORKING ? reply.body.others : null;
  return others ? [reply, ...others] : [reply];
}

class Work {
  /** The requests that the node is routing, and the jobs that wait for its accelerator. */
  readonly routed: Call[] = [];
  readonly queued: Job[] = [];
  /** By job number. Undefined for a job that no caller has asked for. */
  readonly running = new Map<number, Call | undefined>();
}

export const WORK_WATCHES = {
  handled: [kinds.ASK, kinds.AGENT, kinds.CROSS, kinds.RUN, kinds.INFERRED],
  sent: [kinds.WORKING, kinds.INFER, kinds.ANSWER, kinds.REFUSED, kinds.AGENT_STATE],
} as const;

/** The true queues: the calls that each node has acknowledged and not yet answered. */
export class OpenWork extends PerBoot<Work> {
  private last: Call | null = null;
  private lastEvent = -1;

  constructor() {
    super(() => new Work());
  }

  onHandled({ machines, events }: World, envelope: Call | Envelope<typeof kinds.INFERRED>): void {
    const { kind, from, to, n } = envelope;
    if (kind !== kinds.INFERRED) {
      this.last = { ...envelope };
      this.lastEvent = events;
    } else if (from < 0) this.of(machines[to]).running.delete(n);
  }

  /** Returns the call that the message starts on the accelerator or ends, if any. */
  onSent({ machines, events }: World, sent: Envelope): Call | undefined {
    const { kind, from, to, body } = sent;
    const fresh =
      this.last !== null && this.lastEvent === events && isReplyTo(this.last, sent) ? this.last : undefined;
    if ((kind === kinds.WORKING && fresh === undefined) || machines[from] === undefined) return undefined;
    const { routed, queued, running } = this.of(machines[from]);
    const isJob = (one?: Call): boolean => one !== undefined && isReplyTo(one, sent);
    // A retry may come through another bridge of the caller's cluster.
    const isRouted = (one: Call): boolean =>
      isSameRequest(one, sent) && machines[one.from]?.cluster === machines[to]?.cluster;
    if (fresh !== undefined) {
      this.last = null;
      if (kind !== kinds.WORKING) return fresh;
      if (fresh.kind !== kinds.RUN) {
        if (!routed.some(isRouted)) routed.push(fresh);
      } else if (!queued.some(isJob) && ![...running.values()].some(isJob)) queued.push(fresh);
      return undefined;
    }
    if (kind === kinds.INFER) {
      // The accelerator is not told the caller. Of two jobs with one prompt, assume the more urgent.
      const [first] = queued
        .filter((one) => one.body.prompt.hash === body.prompt.hash)
        .sort((left, right) => priorityOf(left) - priorityOf(right));
      running.set(sent.n, first);
      return take(queued, (one) => one === first);
    }
    if (kind !== kinds.AGENT_STATE) return take(queued, isJob) ?? take(routed, isRouted);
    // A host drops the queued step of an agent that has ended, without a reply.
    if (body.state !== BEGUN) take(queued, (one) => isSameRequest(one, sent));
    return take(routed, isRouted);
  }

  countJobs(machine: Machine): number {
    const { queued, running } = this.of(machine);
    return queued.length + running.size;
  }
}

/** Returns the priority that the caller sent. Without billing, every request counts as paid. */
export function priorityOf({ body }: Call): number {
  return ('priority' in body ? body.priority : null) ?? PAID;
}

function isSameRequest(call: Call, { origin, originBoot, n }: Envelope): boolean {
  return call.n === n && call.origin === origin && call.originBoot === originBoot;
}

function isReplyTo(call: Call, reply: Envelope): boolean {
  return isSameRequest(call, reply) && call.from === reply.to && call.attempt === reply.attempt;
}

function take(calls: Call[], isWanted: (one: Call) => boolean): Call | undefined {
  const at = calls.findIndex(isWanted);
  return at < 0 ? undefined : calls.splice(at, 1)[0];
}
