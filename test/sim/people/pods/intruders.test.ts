import { expect } from 'chai';
import { decideUse } from '../../../../core/consent/authorisation.ts';
import { EMPTY_CONSENT_LOG } from '../../../../core/schema/consent-documents.ts';
import { CONSENT_REQUIRED } from '../../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../../../sim/base/clocks.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { forge } from '../../../../sim/people/pods/intruders.ts';
import { podScenario } from '../../support/pod-scenario.ts';

const WAYS = 36;

describe('simulated readers without consent', () => {
  const { world } = simulate(podScenario({ people: 3, intrusionsPpm: 550_000, meanGapUs: 200_000 }));

  it('R6.2-4: are rejected with CONSENT_REQUIRED on every attempt', () => {
    const intrusions = world.podOwners.requests.filter(({ isConsented }) => !isConsented);
    expect(intrusions.length).to.be.above(WAYS);
    expect(new Set(intrusions.map(({ code }) => code))).to.deep.equal(new Set([CONSENT_REQUIRED]));
  });

  it('cycle through forged permissions that fail for different reasons', () => {
    const [pod, other] = world.podOwners.pods;
    const use = { pod: pod.id, owner: pod.owner, reader: other.owner, use: 0, plan: '', region: 'eu/fr' };
    const today = { wallUs: WALL_EPOCH_US + world.nowUs, emergencyUs: world.scenario.parameters.emergencyUs };
    const reasons = Array.from({ length: WAYS }, (_, n) => {
      const permission = forge(world, pod, other.owner, n, 'eu/fr');
      const verdict = decideUse(world.identities, today, use, permission, EMPTY_CONSENT_LOG);
      return verdict.failedLock === 0 ? 'open' : JSON.stringify(verdict.reason);
    });
    expect(reasons).not.to.include('open');
    expect(new Set(reasons).size).to.equal(22);
  });
});
