import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Node } from '../base/node.ts';
import { COMPUTE_USE, EMPTY_CONSENT_LOG, FIRST_LOCK } from '../schema/consent-documents.ts';
import { podIdOf } from '../schema/pod-documents.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { decideUse } from './authorisation.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Checks a request's pod permissions without contacting the pod hosts. Returns the reason to reject, or null. */
export function findPodsError(
  node: Node,
  now: Now,
  want: Pick<RequestSpec, 'model' | 'pods'>,
  reader: Peer,
  use: number,
): Reason | null {
  const { pure, config } = node;
  const today = { wallUs: now.wallUs, emergencyUs: config.parameters.emergencyUs };
  for (const { owner, number, plan, permission } of want.pods) {
    const { region } = config.manifest;
    const asked = { pod: podIdOf(pure, owner, number), owner, reader, use, plan, region };
    const verdict =
      use === COMPUTE_USE && plan !== want.model
        ? ({ failedLock: FIRST_LOCK, reason: because('consent-other-model') } as const)
        : decideUse(pure, today, asked, permission, EMPTY_CONSENT_LOG);
    if (verdict.failedLock !== 0)
      return because(
        verdict.failedLock === FIRST_LOCK ? 'first-consent-check' : 'second-consent-check',
        verdict.reason,
      );
  }
  return null;
}
