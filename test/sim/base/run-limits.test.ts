import { expect } from 'chai';
import { NONTERMINATION, type SeedResult } from '../../../sim/fuzz/fuzz.ts';
import { BudgetExceeded, eventBudgetOf } from '../../../sim/base/run-limits.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';
import { itLong } from '../../support/long.ts';

/** Imported from dist/, because worker threads run the built code. */
const { runSeeds } = (await import(
  new URL('../../../dist/sim/fuzz/pool.js', import.meta.url).href
)) as typeof import('../../../sim/fuzz/pool.ts');

describe('a run in a campaign', function () {
  this.timeout(60_000);

  it('has an ample event budget, and throws if it exceeds its budget', () => {
    const scenario = tinyScenario();
    const { world } = simulate(scenario, { mostEvents: eventBudgetOf(scenario) });
    expect(world.events).to.be.greaterThan(100);
    expect(world.events).to.be.lessThan(eventBudgetOf(scenario) / 10);
    expect(() => simulate(scenario, { mostEvents: world.events })).not.to.throw();
    expect(() => simulate(scenario, { mostEvents: world.events - 1 })).to.throw(
      BudgetExceeded,
      /events.*seed/,
    );
  });

  /** Runs two seeds with a limit of one CPU second per step, and returns whether each was stopped. */
  const runTwo = async (scenario: ResolvedScenario): Promise<boolean[]> => {
    const results: SeedResult[] = [];
    const limits = { stepMs: 1_000, memoryMiB: 512 };
    const add = (result: SeedResult): number => results.push(result);
    const never = (): boolean => false;
    expect(await runSeeds(scenario, { from: 1, to: 2 }, 1, add, never, limits)).to.equal(2);
    return results.map(({ failure, isStopped }) => failure === NONTERMINATION && isStopped === true);
  };

  itLong('is stopped if a step hangs, and later seeds still run', async () => {
    const scenario = tinyScenario();
    // This fan-out makes the search for gossip targets effectively endless.
    const parameters = { ...scenario.parameters, gossipNodes: 1e15 };
    expect(await runTwo({ ...scenario, parameters })).to.deep.equal([true, true]);
  });

  itLong('is not stopped while it makes progress', async () => {
    expect(await runTwo(tinyScenario({ durationUs: 600e6 }))).to.deep.equal([false, false]);
  });
});
