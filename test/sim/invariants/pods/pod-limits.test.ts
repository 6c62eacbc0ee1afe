import { expect } from 'chai';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { REFUSED, STORE } from '../../../../core/schema/kinds.ts';
import { because } from '../../../../core/wording/reason.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { PodLimitsCheck } from '../../../../sim/invariants/pods/replication/pod-limits.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { testEnvelope } from '../../../support/test-envelope.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { policiesOn } from '../../../../sim/invariants/support/stored-data.ts';

describe('the invariant pod-limits', () => {
  it('detects a pod beyond the limit, a refusal below it, and the refusal of a stored pod', () => {
    const scenario = podScenario({ people: 4 });
    const { world } = simulate({ ...scenario, parameters: { ...scenario.parameters, maxPods: 1 } });
    const host = world.machines[1];
    const stored = world.podOwners.pods.find(({ id }) => policiesOn(host, id) !== null)!;
    const refused = world.podOwners.pods.find(({ id }) => policiesOn(host, id) === null)!;
    const invariant = new PodLimitsCheck(new Lineage());
    for (const pod of [stored.id, refused.id]) {
      const record = recordOf({ podMetadata: { ...policiesOn(host, stored.id)!, pod } });
      invariant.onSent(world, testEnvelope({ kind: STORE, from: 1, body: { writes: [{ record }] } }));
    }
    for (const { owner, requests } of [refused, stored]) {
      const body = { detail: because('tombstone-limit') };
      invariant.onSent(
        world,
        testEnvelope({ kind: REFUSED, from: 1, to: 0, origin: owner, n: requests[0].n, body }),
      );
    }
    expect(invariant.breaches.map(({ what }) => what).join('\n')).to.match(
      /^.*accepts a new pod beside.*\n.*although it has room.*\n.*although it stores the pod$/,
    );
  });
});
