import { POD_READ, REFUSED } from '../../../../core/schema/kinds.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { keyOf } from '../support/envelopes.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { allows, nameOf } from '../../support/pod-policies.ts';
import { NO_ELIGIBLE_NODE } from '../../support/constants.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';

/** The reasons for which a reader is rejected wherever it is. */
const IN_EVERY_REGION: readonly unknown[] = ['no-pod-host', 'version-too-large', 'version-overwritten'];

/** Checks that readers in allowed regions are not rejected, as they would be if a policy were misapplied (R6.1-2). */
export class AllowedReadersCheck extends Guarantee {
  readonly name = 'pods-in-reach';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a reader in a region that all of a pod’s policies allow is never rejected because of its location';
  readonly watches = { sent: [POD_READ, REFUSED] } as const;
  /** Keyed by request. */
  private readonly asked = new Map<string, OwnedPod>();

  override onSent(world: World, envelope: Sent<AllowedReadersCheck>): void {
    const { kind, from, to, body } = envelope;
    const key = keyOf(envelope);
    if (kind === POD_READ) {
      const pod = world.podOwners.findPod(body);
      if (pod !== undefined) this.asked.set(key, pod);
      return;
    }
    const pod = this.asked.get(key);
    const asker = world.machines[to];
    // A deleted pod is rejected everywhere with the same error.
    if (pod === undefined || asker === undefined || pod.deletedUs < Infinity || mayBeExpired(world, pod))
      return;
    this.checked++;
    if (body.code !== NO_ELIGIBLE_NODE) return;
    if (IN_EVERY_REGION.includes(codeOf(body.detail))) return;
    // Skip adversaries, and encrypted pods, which may be refused to agents in any region (R6.1-4).
    const isHonest = [world.machines[from], asker].every(({ adversary }) => adversary === null);
    const isSealed = pod.policies.some(({ document }) => document.terms.policy.encryptionRequired);
    const { name, region } = asker.spec;
    if (isHonest && !isSealed && pod.policies.every((policy) => allows(policy, region)))
      this.violate(
        world,
        `${nameOf(pod)}: ${world.machines[from].spec.name} refuses it to ${name} in ${region}, an allowed region`,
      );
  }
}
