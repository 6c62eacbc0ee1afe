import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { simulate } from '../../../sim/index.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { codeOf } from '../../../core/wording/reason.ts';

const FILE = fileURLToPath(new URL('../../../scenarios/own-data.yaml', import.meta.url));

describe('simulated agents that read encrypted pods', () => {
  /** Runs the scenario, and counts the agents that failed because their pod was encrypted. */
  function countRefused(encryptResults: boolean): number {
    const text = readFileSync(FILE, 'utf8').replace(
      /^ {4}pods: 1$/m,
      `$&\n    encryptResults: ${encryptResults}`,
    );
    const simulation = simulate(loadScenarioText(text, FILE));
    expect(simulation.verdict().reasons).to.deep.equal([]);
    return simulation.world.owners.agents.filter(
      ({ state }) => codeOf(state?.detail) === 'result-key-required',
    ).length;
  }

  it('R6.1-4: are refused unless their plan encrypts its results', () => {
    expect(countRefused(false)).to.be.above(0);
    expect(countRefused(true)).to.equal(0);
  });
});
