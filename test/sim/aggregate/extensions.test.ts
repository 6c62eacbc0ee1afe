import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadExtensions } from '../../../sim/explore/extensions/load.ts';
import { loadScenario, loadScenarioText } from '../../../sim/explore/load.ts';
import type { Extension } from '../../../sim/extensions/kinds.ts';
import { registerExtension } from '../../../sim/extensions/registry.ts';
import { TOWN } from './support.ts';

const example = (file: string) =>
  fileURLToPath(new URL(`../../../examples/quadratic-voting/${file}`, import.meta.url));
let registered = 0;

function runWith(definitions: Extension, section: string) {
  const id = { name: 'own.ts', hash: `aggregate-${++registered}` };
  registerExtension({ ...id, definitions, locate: () => '' });
  return simulateAggregate(loadScenarioText(TOWN + section, 'town.yaml', { extensions: [id] }));
}

describe('extensions in aggregate mode', function () {
  this.timeout(60_000);

  it('gives quadratic voting a higher welfare than majority rule on the same opinions', async () => {
    const extensions = await loadExtensions([example('quadratic.ts')]);
    const [majority, quadratic] = ['majority', 'quadratic'].map((value) =>
      [1, 2, 3].map((seed) =>
        simulateAggregate(
          loadScenario(example('scenario.yaml'), {
            seed,
            extensions,
            settings: [{ path: 'governance.rule', value }],
          }),
        ),
      ),
    );
    const welfare = (runs: typeof majority) =>
      runs.reduce(
        (sum, run) => sum + run.measurements.find(({ metric }) => metric.name === 'welfare')!.value!,
        0,
      );
    expect(quadratic[0].votes.map(({ utility }) => utility)).to.deep.equal(
      majority[0].votes.map(({ utility }) => utility),
    );
    expect(welfare(quadratic)).to.be.above(welfare(majority));
  });

  it('replaces every behaviour, and adds metrics', () => {
    const { months, votes, measurements } = runWith(
      {
        useBehaviours: { half: { use: () => ({ share: 0.5, value: 1 }) } },
        churnBehaviours: { stay: { churn: () => 0 } },
        investmentBehaviours: { one: { invest: () => 1 } },
        opinionBehaviours: { hostile: { shift: () => -100 } },
        aggregateMetrics: {
          size: {
            parameters: { times: 1 },
            measure: (run, { parameters }) => run.months.length * parameters['times'],
          },
        },
      },
      `aggregate: { use: half, churn: stay, investment: one, opinion: hostile, hardware: { price: 1EUR }, metrics: [{ name: size, times: 2 }] }
governance: { proposals: [{ at: 1mo, prices: 101% }] }`,
    );
    expect(months[35]).to.include({ subscribers: 300, nodes: 37 });
    expect(months[5].sent / months[5].wanted).to.be.closeTo(0.5, 0.01);
    expect(votes[0]).to.include({ yes: 0, no: 30 });
    expect(measurements.at(-1)!.value).to.equal(72);
  });

  it('stops at a violated invariant, and names a behaviour that returns nonsense', () => {
    const { verdict, reasons } = runWith(
      { aggregateInvariants: { young: { check: (months) => months.length < 3 || 'too old' } } },
      '',
    );
    expect([verdict, ...reasons]).to.deep.equal(['violated', 'young in town, month 3: too old']);
    expect(() =>
      runWith({ churnBehaviours: { odd: { churn: () => 2 } } }, 'aggregate: { churn: odd }'),
    ).to.throw('churn behaviour "odd" returned 2; expected a number from 0 to 1');
  });
});
