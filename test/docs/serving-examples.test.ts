/** Runs one seed of each comparison in examples/serving/README.md. */
import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadExtensions, loadScenario, simulate } from '../../sim/index.ts';
import { parseChoice } from '../../sim/scenario/settings.ts';
import { ROOT } from './study-pages.ts';

const FOLDER = join(ROOT, 'examples/serving');
const read = (file: string): string => readFileSync(join(FOLDER, file), 'utf8');

/** The range of each metric with the policy, as a multiple of the baseline's value. */
const EFFECTS = [
  { name: 'prefix', metric: 'cacheHitPercent', from: 1.5, to: 5 },
  { name: 'carbon', metric: 'carbonKg', from: 0.5, to: 0.9 },
  { name: 'retry', metric: 'eventuallyAnswered', from: 1.15, to: 2 },
  { name: 'scaling', metric: 'gpuHours', from: 0.4, to: 0.8 },
] as const;

describe('the serving examples', () => {
  for (const { name, metric, from, to } of EFFECTS) {
    it(`${name}.ts ${from > 1 ? 'raises' : 'lowers'} ${metric}`, async () => {
      const command = new RegExp(`sweep ${name}.yaml --extension ${name}.ts [^]*?--set (\\S+)`);
      const { path, values } = parseChoice(command.exec(read('README.md'))![1]);
      const extensions = await loadExtensions([join(FOLDER, `${name}.ts`)]);
      const [baseline, policy] = values.map(({ value }) => {
        const settings = [{ path, value }];
        const scenario = loadScenario(join(FOLDER, `${name}.yaml`), { settings, extensions });
        const { verdict, serving, retries } = simulate(scenario, { fast: true }).summary();
        expect(verdict).to.equal('pass');
        return metric === 'eventuallyAnswered' ? retries!.latencyMs.count : serving!.total[metric]!;
      });
      expect(policy / baseline).to.be.within(from, to);
    });
  }

  it('scaling.ts adds servers whose memory fills before their slots', async () => {
    const extensions = await loadExtensions([join(FOLDER, 'scaling.ts')]);
    const settings = [
      { path: 'clusters.france.scaling.policy', value: 'follow-load' },
      { path: 'clusters.france.nodes.h100.slots', value: 64 },
      { path: 'clusters.france.nodes.h100.kvCapacity', value: 10_000 },
      { path: 'warmUp', value: '3min' },
    ];
    const scenario = loadScenario(join(FOLDER, 'scaling.yaml'), { settings, extensions });
    const { withinObjective, judged } = simulate(scenario, { fast: true }).summary().serving!.total;
    expect(withinObjective / judged).to.be.above(0.8);
  });
});
