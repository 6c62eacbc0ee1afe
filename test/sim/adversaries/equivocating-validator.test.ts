import { expect } from 'chai';
import { simulate } from '../../../sim/run/simulate.ts';
import { decisionsOf } from '../../../sim/invariants/governance/decision-logs.ts';
import { DECISIONS } from '../support/governance-scenario.ts';
import { load } from '../support/scenario-text.ts';
import { itLong } from '../../support/long.ts';

describe('an equivocating validator', () => {
  itLong('R8.2-5: cannot stop three honest validators from reaching the same decision', () => {
    for (const node of [1, 3]) {
      const scenario = load(`${DECISIONS}malice: [{ node: france/node-${node}, as: double-teller }]\n`);
      const simulation = simulate(scenario, { isChecking: true });
      const { world } = simulation;
      expect(world.adversaries[0]!.affected).to.be.greaterThan(0);
      expect(
        new Set(world.machines.map((machine) => decisionsOf(machine)!.archive.chain.head)).size,
      ).to.equal(1);
      expect(world.machines.map((machine) => machine.node.config.parameters.retries)).to.deep.equal([
        5, 5, 5, 5,
      ]);
      expect(simulation.verdict().reasons).to.deep.equal([]);
    }
  });
});
