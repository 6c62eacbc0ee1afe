import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import { RUN } from '../../../core/schema/kinds.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import type { ContentOrigin } from '../../checks/lineage.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { refsIn } from '../../base/contents.ts';
import { findExemptRole } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, isCovered, labelOf } from '../support/invariant.ts';

/** Network messages that can refer to a blob. */
const CARRIERS: readonly Kind[] = KINDS.flatMap((entry) =>
  entry !== undefined && entry.hasRefs && entry.type !== 'DEVICE' ? [entry.kind] : [],
);

/** Checks that prompts are neither processed nor even briefly held in a forbidden region, by true location (R6.1-2). */
export class PromptResidencyCheck extends Guarantee {
  readonly name = 'regions-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'a prompt and data derived from it reach only allowed regions and the user’s home cluster, and are computed on only in allowed regions';
  readonly watches = { handled: CARRIERS };

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to } = envelope;
    if (to >= world.machines.length) return;
    // Nothing is guaranteed about what an adversary does with a prompt that it legitimately received.
    if (from >= 0 && from < world.machines.length && world.machines[from].adversary !== null) return;
    for (const content of refsIn(kind, envelope.body)) {
      for (const request of this.lineage.requestsOf(content.hash)) {
        this.checked++;
        this.check(world, world.machines[to], kind, request);
      }
    }
  }

  private check(world: World, { spec, cluster, peer }: Machine, kind: number, request: ContentOrigin): void {
    const { allowedRegions } = request.want;
    if (isCovered(spec.region, allowedRegions)) return;
    // A pod host that lies about its region is believed in its other roles too.
    const lie =
      findExemptRole(world, peer, 'region-liar') ??
      world.adversaries.find(
        ({ self, role }) => world.machines[self].spec === spec && role.as === 'region-lying-host',
      )?.role;
    if (lie !== undefined && isCovered(lie.region, allowedRegions)) return;
    const isAtHome = kind !== RUN && cluster === request.cluster;
    if (isAtHome) return;
    this.violate(
      world,
      `${labelOf(request)}: allowed in ${allowedRegions.join(', ')}, but a ${KINDS[kind]!.name} message carried its content to ${spec.name} in ${spec.region}`,
      request,
    );
  }
}
