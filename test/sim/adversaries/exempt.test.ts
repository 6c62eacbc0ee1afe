import { expect } from 'chai';
import { FOUND, RUN } from '../../../core/schema/kinds.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { PromptResidencyCheck } from '../../../sim/invariants/requests/prompt-residency.ts';
import { RequestedTrustCheck } from '../../../sim/invariants/trust/requested-trust.ts';
import type { MaliciousRole, ResolvedAdversary } from '../../../sim/scenario/resolved.ts';
import {
  createStage,
  FRANCE_COMPUTE,
  FRANCE_FRONT,
  sent,
  US_COMPUTE,
  US_FRONT,
} from '../invariants/stage.ts';
import { podScenario } from '../support/pod-scenario.ts';

function scripted(node: string, as: MaliciousRole, region = ''): ResolvedAdversary {
  return { node, as, fromUs: 0, untilUs: null, sharePpm: 1_000_000, region };
}

function exempt(node: string, as: MaliciousRole, region = ''): ResolvedAdversary {
  return { ...scripted(node, as, region), isExempt: true };
}

describe('an exempt adversary', () => {
  it('region-liar excuses only its own node, for its claimed region, once the attack has begun', () => {
    const violations = (adversary: ResolvedAdversary, to: number): number => {
      const { world, lineage, european } = createStage({ malice: [adversary] });
      const invariant = new PromptResidencyCheck(lineage);
      invariant.onHandled(world, sent(european, { kind: RUN, from: FRANCE_FRONT, to, body: european.want }));
      return invariant.violated;
    };
    const adversary = exempt('us-east/compute', 'region-liar', 'eu/fr');
    expect(violations(adversary, US_COMPUTE)).to.equal(0);
    expect(violations(adversary, US_FRONT)).to.equal(1);
    expect(violations({ ...adversary, region: 'asia/jp' }, US_COMPUTE)).to.equal(1);
    expect(violations({ ...adversary, fromUs: 3_600e6 }, US_COMPUTE)).to.equal(1);
  });

  it('equivocating-index excuses only the misled caller and the overstated node, until the lookup expires', () => {
    const { world, lineage, unrestricted } = createStage({
      malice: [
        exempt('us-east/front', 'equivocating-index'),
        scripted('france/compute', 'equivocating-index'),
      ],
    });
    Object.assign(unrestricted.want, { minTrust: 3 });
    for (const { spec } of world.machines) Object.assign(spec, { attestedTrust: 2 });
    const invariant = new RequestedTrustCheck(lineage);
    const body = { candidates: [{ peer: US_COMPUTE, trust: 4 }] };
    const overstate = (from: number): void =>
      invariant.onHandled(world, sent(unrestricted, { kind: FOUND, from, to: FRANCE_FRONT, body }));
    const violates = (from: number, to: number): boolean => {
      const before = invariant.violated;
      invariant.onHandled(world, sent(unrestricted, { kind: RUN, from, to, body: unrestricted.want }));
      return invariant.violated > before;
    };
    overstate(FRANCE_COMPUTE);
    expect(violates(FRANCE_FRONT, US_COMPUTE), 'an index node that is not exempt').to.equal(true);
    overstate(US_FRONT);
    expect(violates(FRANCE_FRONT, US_COMPUTE)).to.equal(false);
    expect(violates(US_COMPUTE, US_COMPUTE), 'another caller').to.equal(true);
    expect(violates(FRANCE_FRONT, FRANCE_COMPUTE), 'another candidate').to.equal(true);
    Object.defineProperty(world, 'nowUs', { value: world.nowUs + 7_200e6 });
    expect(violates(FRANCE_FRONT, US_COMPUTE), 'two hours later').to.equal(true);
  });

  const reasonsWith = (...adversaries: ResolvedAdversary[]): string => {
    const pods = { deletesPpm: 150_000, people: 4, meanGapUs: 500_000 };
    const expectations = { okAtLeastPpm: 0, sometimes: [], never: [] };
    return simulate(podScenario(pods, { malice: adversaries, expectations }))
      .verdict()
      .reasons.join();
  };

  it('keeping-holder excuses only its own disk', () => {
    const holder = exempt('france/host-2', 'keeping-holder');
    expect(reasonsWith(holder)).to.equal('');
    expect(reasonsWith(holder, scripted('france/host-1', 'keeping-holder'))).to.match(
      /deletion-true.*stored on france\/host-1/s,
    );
  });

  it('region-lying-host excuses only its own node', () => {
    const role = 'region-lying-host';
    expect(reasonsWith(exempt('france/abroad', role, 'eu/fr'))).to.equal('');
    expect(
      reasonsWith(exempt('france/host-1', role, 'eu/de'), scripted('france/abroad', role, 'eu/fr')),
    ).to.match(/pods-at-home.*france\/abroad/s);
  });
});
