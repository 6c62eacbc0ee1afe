import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../../../sim/base/clocks.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { withCatalogue } from '../../../sim/generators/models/catalogues.ts';
import { drawAllGovernance } from '../../../sim/generators/governance/governance.ts';
import { drawAccountKeepers } from '../../../sim/generators/economy/account-keepers.ts';
import { drawReleases } from '../../../sim/generators/models/releases.ts';
import { drawSettlementFaults } from '../../../sim/generators/economy/settlement-faults.ts';
import { pricedClusters } from '../support/priced-clusters.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

const SEEDS = Array.from({ length: 40 }, (_, i) => i + 1);
const SCHEDULE = { fromUs: 5 * SECOND_US, untilUs: 60 * SECOND_US };

describe('random generation of model, governance and billing events', () => {
  it('adds nothing to a scenario without model distribution or billing', () => {
    for (const seed of SEEDS) {
      expect(drawReleases(tinyScenario(), SCHEDULE, seed)).to.deep.equal({ orders: [], faults: [] });
      expect(drawAccountKeepers(tinyScenario(), seed)).to.deep.equal({ faults: [] });
      expect(drawSettlementFaults(tinyScenario(), SCHEDULE, seed)).to.deep.equal({ faults: [] });
    }
  });

  it('releases good and bad versions, with orders and faults inside the fault window', () => {
    const scenario = loadScenario('scenarios/bad-model.yaml');
    const kinds = new Set<string>();
    const fates = new Set<boolean>();
    for (const seed of SEEDS) {
      const { catalogue, orders, faults } = drawReleases(scenario, SCHEDULE, seed);
      const { models } = withCatalogue(scenario, catalogue);
      for (const { atUs } of [...orders, ...faults])
        expect(atUs).to.be.within(SCHEDULE.fromUs, SCHEDULE.untilUs);
      for (const order of orders) {
        kinds.add(order.kind);
        if (order.kind !== 'release') continue;
        const { versions } = models.find(({ name }) => name === order.model)!.moves!;
        fates.add(versions[order.version - 1]!.failsPpm > 0);
      }
    }
    expect([...kinds]).to.have.members(['release', 'recall', 'update', 'remove', 'pull']);
    expect(fates.size).to.equal(2);
  });

  it('schedules a ratification after its emergency measure', () => {
    const scenario = loadScenario('scenarios/emergency-ends.yaml');
    const gapsUs = SEEDS.flatMap((seed) =>
      Object.values(drawAllGovernance({ ...scenario, seed }, SCHEDULE.untilUs).deciding!).flatMap(
        ({ proposals }) => {
          const [measure, ratification] = [1, 2].map((i) =>
            proposals.find(({ name }) => name === `storm-measure-${i}`),
          );
          return ratification === undefined ? [] : ratification.atUs - measure!.atUs;
        },
      ),
    );
    expect(gapsUs.length).to.be.above(SEEDS.length / 4);
    expect(Math.min(...gapsUs)).to.be.above(0);
  });

  it('sometimes wipes a billing gateway, and extends the run so that it can recover', () => {
    const scenario = loadScenario('scenarios/billed-once.yaml');
    const wiping = SEEDS.map((seed) => drawAccountKeepers(scenario, seed)).filter(
      ({ faults }) => faults.length > 0,
    );
    expect(wiping.length).to.be.within(1, SEEDS.length / 3);
    for (const { faults, durationUs } of wiping)
      expect(durationUs! - faults[0]!.atUs).to.be.above(270 * SECOND_US);
  });

  it('injects faults while bridges settle a month', () => {
    const scenario = pricedClusters();
    const isAtSettlement = ({ atUs }: { atUs: number }): boolean =>
      Math.abs(((WALL_EPOCH_US + atUs) % scenario.parameters.billingMonthUs) - 5e6) <= 1e6;
    const schedules = SEEDS.map((seed) => drawSettlementFaults(scenario, SCHEDULE, seed).faults);
    expect(schedules.flat().filter(isAtSettlement).length).to.be.above(SEEDS.length);
    // Only the first fault of a schedule, a lasting one, may start at another time.
    for (const faults of schedules) expect(faults.slice(1).every(isAtSettlement)).to.equal(true);
  });
});
