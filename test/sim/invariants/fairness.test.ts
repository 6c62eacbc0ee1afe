import { expect } from 'chai';
import { POD_READ, REFUSED } from '../../../core/schema/kinds.ts';
import { because } from '../../../core/wording/reason.ts';
import { Lineage } from '../../../sim/checks/lineage.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { MajorityRuleCheck } from '../../../sim/invariants/governance/majority-rule.ts';
import { UsagePrivacyCheck } from '../../../sim/invariants/pods/access/usage-privacy.ts';
import { SlotSharesCheck } from '../../../sim/invariants/pods/replication/slot-shares.ts';
import { StorageQuotaCheck } from '../../../sim/invariants/pods/replication/storage-quota.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import { podScenario } from '../support/pod-scenario.ts';
import { load } from '../support/scenario-text.ts';
import { copyOn } from '../../../sim/invariants/support/stored-data.ts';

const takeover = (setting: string) => `
scenario: takeover
duration: 1min
include: [regions.yaml]
clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { node: { types: [gateway, index], count: 3 } }
    governance:
      { ${setting}, ballot: 20s, people: [{ operators: [1, 2], are: absent }], proposals: [{ at: 10s, by: 3, remove: 1 }] }
`;

describe('fairness invariants', () => {
  it('majority-rule detects a removal by one operator of three, which `safeguards` prevents', () => {
    const results = [true, false].map((isSafe) => {
      const { world } = simulate(load(takeover(`safeguards: ${isSafe}`)));
      const [scope] = world.scopes;
      Object.assign(scope, { governance: { ...scope.governance, hasSafeguards: true } });
      const invariant = new MajorityRuleCheck(new Lineage());
      invariant.onTick(world);
      return [invariant.checked, invariant.violated];
    });
    expect(results).to.deep.equal([
      [1, 0],
      [1, 1],
    ]);
  });

  it('a scenario cannot combine `safeguards` with a lower share of yes votes', () => {
    expect(() => load(takeover('safeguards: true, yes: half'))).to.throw(/lets a minority/);
  });

  it('pods-fit detects a host that gives all its space to one owner', () => {
    const { world } = simulate(podScenario({ people: 3 }));
    const { pods } = world.podOwners;
    const host = world.machines[1];
    const sizes = pods.map(({ id }) =>
      (copyOn(host, id)?.versions ?? []).reduce((sum, one) => sum + one.content.sizeBytes, 0),
    );
    for (const pod of pods) Object.assign(pod, { owner: pods[0].owner });
    const availableBytes = sizes.reduce((sum, bytes) => sum + bytes);
    Object.assign(host.spec, { podStorage: { availableBytes, maxPodBytes: Math.max(...sizes) } });
    const invariant = new StorageQuotaCheck(new Lineage());
    invariant.onTick(world);
    expect(invariant.breaches[0].what).to.match(/host-1 gives \d+ of its \d+ bytes to one owner/);
  });

  it('uses-private lets a sole owner learn that its own pod is deleted', () => {
    const scenario = podScenario({ people: 1 });
    const pods = scenario.pods!.map((group) => Object.assign({}, group, { intrusionsPpm: 500_000 }));
    const { world } = simulate({ ...scenario, pods });
    const [pod] = world.podOwners.pods;
    const { n } = pod.requests.find(({ isConsented }) => !isConsented)!;
    const refusal = testEnvelope({
      kind: REFUSED,
      from: 1,
      to: 0,
      origin: pod.owner,
      n,
      body: { code: 2 },
    });
    expect(world.podOwners.requestOf(refusal)?.isConsented).to.equal(false);
    const invariant = new UsagePrivacyCheck(new Lineage());
    invariant.onSent(world, refusal);
    expect(invariant.violated).to.equal(0);
  });

  it('pod-slots-shared detects a refusal while another caller holds most slots', () => {
    const { world } = simulate(podScenario({ people: 3 }));
    const [ann, ben] = new Set(world.podOwners.pods.map(({ owner }) => owner));
    const refuse = (origin: number) => {
      const invariant = new SlotSharesCheck(new Lineage());
      const ask = (origin: number, n: number) =>
        invariant.onHandled(
          world,
          testEnvelope({
            kind: POD_READ,
            from: 0,
            to: 1,
            origin,
            n,
            body: { timeLeftUs: 1 },
          }),
        );
      for (let n = world.scenario.parameters.maxPodRequests; n > 0; n--) ask(ann, n);
      const body = { detail: because('host-request-limit') };
      ask(origin, 0);
      invariant.onSent(world, testEnvelope({ kind: REFUSED, from: 1, to: 0, origin, n: 0, body }));
      return invariant.violated;
    };
    expect([refuse(ann), refuse(ben)]).to.deep.equal([0, 1]);
  });
});
