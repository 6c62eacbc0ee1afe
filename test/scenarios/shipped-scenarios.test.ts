import { expect } from 'chai';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { LARGE } from '../sim/support/large-scenarios.ts';
import { PINNED } from './pinned-scenarios.ts';

const FOLDER = fileURLToPath(new URL('../../scenarios/', import.meta.url));

describe('the shipped scenarios', () => {
  it('are all pinned, except for include files', () => {
    const scenarios = readdirSync(FOLDER).filter((name) => name.endsWith('.yaml') && isScenario(name));
    expect(scenarios.sort()).to.deep.equal(Object.keys(PINNED).sort());
  });

  for (const [file, { digest, verdict }] of Object.entries(PINNED)) {
    const isChecking = !LARGE.includes(file);
    const how = isChecking ? 'in checking mode ' : '';
    it(`${file} ${how}has its pinned digest and the verdict ${verdict}`, () => {
      const simulation = simulate(loadScenario(`${FOLDER}${file}`), { isChecking });
      const { verdict: found, reasons } = simulation.verdict();
      expect([found, reasons.length > 0], reasons.join('\n')).to.deep.equal([verdict, verdict !== 'pass']);
      expect(simulation.world.digest()).to.equal(digest);
    }).timeout(300_000);
  }
});

function isScenario(name: string): boolean {
  try {
    loadScenario(`${FOLDER}${name}`);
    return true;
  } catch {
    return false;
  }
}
