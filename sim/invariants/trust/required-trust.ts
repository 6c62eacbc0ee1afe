import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { isEmptyChunk, trustToHold } from '../support/pod-transfers.ts';
import { Guarantee, labelOf, type Sent } from '../support/invariant.ts';
import { TrustUpperBound } from './trust-history.ts';
import { highestCeiling } from '../fault-model/written-rulings.ts';
import { COMMUNITY, PEER, VERIFIED } from '../support/constants.ts';

export class RequiredTrustCheck extends Guarantee {
  readonly name = 'trust-earned';
  readonly holds = ALWAYS;
  readonly promise =
    'a node computes or forwards a request, receives a pod replica or acts as a primary only if its trust level permits';
  readonly watches = {
    sent: [
      kinds.TESTIMONY,
      kinds.INFER,
      kinds.RUN,
      kinds.CROSS,
      kinds.POD_COPY,
      kinds.POD_CHUNK,
      kinds.POD_WRITTEN,
    ],
  } as const;
  private readonly standing = new TrustUpperBound();

  override onSent(world: World, envelope: Sent<RequiredTrustCheck>): void {
    const { kind, from } = envelope;
    if (kind === kinds.TESTIMONY) {
      this.standing.onTestimony(world, envelope);
      return;
    }
    const machine = world.machines[from];
    // An adversary can make its own core believe anything, so only the nodes that trust it are checked.
    if (machine.adversary !== null) return;
    if (kind === kinds.POD_COPY || kind === kinds.POD_CHUNK || kind === kinds.POD_WRITTEN) {
      if (!isEmptyChunk(envelope)) this.checkPod(world, envelope);
      return;
    }
    if (kind === kinds.INFER) {
      for (const request of this.lineage.requestsOf(envelope.body.prompt.hash))
        this.check(world, from, labelOf(request), request.want.minTrust, request.want.minTrust, 'works on');
      return;
    }
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const { minTrust } = request.want;
    this.check(world, from, labelOf(request), minTrust >= PEER ? COMMUNITY : 1, minTrust, 'brings');
    // No index node filters a request that a gateway computes itself, so the gateway must check its own level.
    if (
      kind === kinds.RUN &&
      envelope.to === from &&
      envelope.attempt === 1 &&
      Math.min(this.standing.mostOf(world, machine), highestCeiling(world, machine, from)) < minTrust
    )
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} computes it locally although it knows that its level is too low`,
      );
  }

  /** Checks the level of a host that receives a replica, or that acknowledges a write as the primary (R8.1-2). */
  private checkPod(world: World, envelope: Envelope): void {
    const { kind, to, body } = envelope;
    this.checked++;
    const isCopy = kind !== kinds.POD_WRITTEN;
    const host = world.machines[isCopy ? to : body.primary];
    const level = this.standing.mostOf(world, host);
    const does = isCopy ? 'receives a pod replica' : 'is the primary of a pod';
    if (level < (isCopy ? trustToHold(envelope) : VERIFIED))
      this.violate(world, `${host.spec.name} of level ${level} ${does}`);
  }

  private check(
    world: World,
    node: number,
    label: string,
    needed: number,
    minTrust: number,
    does: string,
  ): void {
    this.checked++;
    const machine = world.machines[node];
    const level = this.standing.mostOf(world, machine);
    if (level < needed)
      this.violate(
        world,
        `${label}: ${machine.spec.name} of level ${level} ${does} a request that needs trust level ${minTrust}`,
      );
  }
}
