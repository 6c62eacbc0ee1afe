import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { BEAT, REFUSED, type Beat, type Refused } from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { DEADLINE_EXCEEDED } from '../../support/constants.ts';
import { isDraining } from '../../support/node-conditions.ts';
import type { Findings } from './findings.ts';
import { countStarted } from './jobs.ts';

/** A heartbeat that does not match its node's state after the step. */
interface Doubt {
  readonly from: number;
  readonly nowUs: number;
  readonly events: number;
  readonly what: string;
}

export class Heartbeats {
  private doubt: Doubt | null = null;

  onSent(findings: Findings, world: World, { kind, from, body }: Envelope): void {
    if (this.doubt !== null && this.doubt.events !== world.events) this.settle(findings);
    if (kind === REFUSED) {
      // Expired jobs are dropped after the heartbeat, in the same step.
      if (this.doubt?.from === from && (body as Refused).code === DEADLINE_EXCEEDED) this.doubt = null;
      return;
    }
    if (kind !== BEAT) return;
    const { load } = body as Beat;
    const { node, spec, adversary } = world.machines[from];
    const isLeaving = isDraining(node);
    if (adversary === null && load.draining !== isLeaving)
      findings.violate(
        world,
        `${spec.name} reports that it is ${isLeaving ? 'staying while it leaves' : 'leaving while it stays'}`,
      );
    // With distributed models or agents, jobs may start or be dropped in this very step.
    const isStill = node.models === null && node.agents === null;
    if (node.compute === null || !isStill || adversary !== null) return;
    findings.count();
    const { jobs } = node.compute;
    const running = countStarted(jobs);
    const room = Math.max(0, spec.slots + spec.queueLimit - jobs.length);
    const isTrue =
      load.running === running &&
      load.queued === jobs.length - running &&
      load.room === room &&
      load.slots === spec.slots &&
      load.serviceUs === node.compute.serviceUs;
    if (isTrue) return;
    const { nowUs, events } = world;
    const what = `${spec.name} reports ${load.running} running, ${load.queued} queued and room for ${load.room} instead of ${running}, ${jobs.length - running} and ${room}`;
    this.doubt = { from, nowUs, events, what };
  }

  /** Reports a mismatched heartbeat once its step has sent everything. */
  settle(findings: Findings): void {
    if (this.doubt !== null) findings.violate(this.doubt, this.doubt.what);
    this.doubt = null;
  }
}
