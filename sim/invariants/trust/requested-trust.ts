import type { Envelope } from '../../../core/kernel/envelope.ts';
import { FOUND, RUN, TESTIMONY } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { findExemptRole } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, labelOf, type Sent, type Handled } from '../support/invariant.ts';
import { longestDeadlineUs, parameterRangesOf } from '../support/node-conditions.ts';
import { TrustUpperBound } from './trust-history.ts';

/** A node's trust level is the lower of its claimed and earned levels (R4-4, R8.1-2). */
export class RequestedTrustCheck extends Guarantee {
  readonly name = 'trust-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'a prompt is sent for computing only to nodes with the trust level that its user asked for';
  readonly watches = { sent: [TESTIMONY], handled: [FOUND, RUN] };
  private readonly standing = new TrustUpperBound();
  /** When an exempt index node last overstated a candidate's trust level, keyed by caller and candidate. */
  private readonly misledUs = new Map<string, number>();

  override onSent(world: World, envelope: Sent<RequestedTrustCheck>): void {
    this.standing.onTestimony(world, envelope);
  }

  override onHandled(world: World, envelope: Handled<RequestedTrustCheck>): void {
    if (envelope.kind === FOUND) this.onFound(world, envelope);
    else this.onRun(world, envelope);
  }

  private onFound(world: World, { from, to, body }: Envelope<typeof FOUND>): void {
    if (findExemptRole(world, from, 'equivocating-index') === undefined) return;
    for (const { peer, trust } of body.candidates)
      if (trust > this.standing.mostOf(world, world.machines[peer]))
        this.misledUs.set(`${to} ${peer}`, world.nowUs);
  }

  /** A caller may cache a false lookup result for `recallUs`, and a request may then use it until its deadline. */
  private isMisled(world: World, { from, to }: Envelope): boolean {
    const misledUs = this.misledUs.get(`${from} ${to}`);
    if (misledUs === undefined) return false;
    const [, { recallUs }] = parameterRangesOf(world);
    return world.nowUs - misledUs <= recallUs + longestDeadlineUs(world);
  }

  private onRun(world: World, envelope: Envelope<typeof RUN>): void {
    const { prompt } = envelope.body;
    const machine = world.machines[envelope.to];
    const { spec } = machine;
    if (world.machines[envelope.from].adversary !== null || this.isMisled(world, envelope)) return;
    for (const request of this.lineage.requestsOf(prompt.hash)) {
      this.checked++;
      const { minTrust } = request.want;
      const trust = this.standing.mostOf(world, machine);
      if (trust < minTrust)
        this.violate(
          world,
          `${labelOf(request)}: its prompt needs trust level ${minTrust} but reached ${spec.name} of level ${trust}`,
          request,
        );
    }
  }
}
