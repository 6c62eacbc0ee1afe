import { ASK } from '../../../core/schema/kinds.ts';
import { Lineage } from '../../../sim/checks/lineage.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { UserRequest } from '../../../sim/people/users/user-request.ts';
import type { World } from '../../../sim/world/world.ts';
import { testEnvelope, type TestEnvelope } from '../../support/test-envelope.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

/** Indices into the node list of tinyScenario. */
export const FRANCE_FRONT = 0;
export const FRANCE_COMPUTE = 1;
export const US_FRONT = 2;
export const US_COMPUTE = 3;

/** A finished run, with a lineage in which every prompt is registered. */
export interface Stage {
  readonly world: World;
  readonly lineage: Lineage;
  /** The first request for `b`, allowed in Europe only. */
  readonly european: UserRequest;
  /** The first request for `b` that is allowed in both regions. */
  readonly unrestricted: UserRequest;
}

export function createStage(changes: Partial<ResolvedScenario> = {}): Stage {
  const { world } = simulate(tinyScenario({ faults: [], ...changes }));
  const lineage = new Lineage();
  for (const request of world.users.requests) {
    lineage.onSent(world, sent(request, { kind: ASK, from: request.user, body: request.want }));
  }
  const ofB = world.users.requests.filter(({ want }) => want.model === 'b');
  return {
    world,
    lineage,
    european: ofB.find(({ want }) => want.allowedRegions.length === 1)!,
    unrestricted: ofB.find(({ want }) => want.allowedRegions.length === 2)!,
  };
}

/** Builds an envelope that belongs to the given request. */
export function sent({ user, n }: UserRequest, fields: Partial<TestEnvelope>): TestEnvelope {
  return testEnvelope({ origin: user, originBoot: 0, n }, fields);
}
