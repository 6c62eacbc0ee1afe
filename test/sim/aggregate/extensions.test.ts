import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { VoterContext } from '../../../sim/extensions/voter-behaviour.ts';
import type { AggregateContext } from '../../../sim/aggregate/definitions.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadExtensions } from '../../../sim/run/extensions/load.ts';
import { loadScenario, loadScenarioText } from '../../../sim/run/load.ts';
import type { Extension } from '../../../sim/extensions/kinds.ts';
import { registerExtension } from '../../../sim/extensions/registry.ts';
import { TOWN } from './support.ts';

const example = (file: string) =>
  fileURLToPath(new URL(`../../../examples/quadratic-voting/${file}`, import.meta.url));
let registered = 0;

function runWith(definitions: Extension, section: string) {
  const id = { name: 'own.ts', hash: `aggregate-${++registered}` };
  registerExtension({ ...id, definitions, path: '', locate: () => '' });
  return simulateAggregate(loadScenarioText(TOWN + section, 'town.yaml', { extensions: [id] }));
}

describe('extensions in aggregate mode', function () {
  this.timeout(60_000);

  it('gives every hook its own state in each run, with the month, the cluster and the person', () => {
    const last: Record<string, unknown[]> = {};
    const spy =
      <Result>(name: string, result: Result) =>
      (_: unknown, { state, month, cluster, person }: AggregateContext | VoterContext) => {
        state['calls'] = (state['calls'] ?? 0) + 1;
        last[name] = [state['calls'], month, cluster, person];
        return result;
      };
    const definitions: Extension = {
      useBehaviours: { own: { use: spy('use', { share: 1, value: 1 }) } },
      churnBehaviours: { own: { churn: spy('churn', 0) } },
      investmentBehaviours: { own: { invest: spy('invest', 0) } },
      divestmentBehaviours: { own: { sell: spy('sell', 0) } },
      insolvencyBehaviours: { own: { fails: spy('fails', false) } },
      exitBehaviours: { own: { leaves: spy('leaves', true) } },
      opinionBehaviours: { own: { shift: spy('shift', 0) } },
      voterBehaviours: { own: { vote: spy('vote', 'yes' as const) } },
      votingRules: {
        own: { ballot: spy('ballot', 1), count: spy('count', { yes: 0, no: 1, passed: false }) },
      },
      aggregateInvariants: { own: { check: spy('check', true) } },
      aggregateMetrics: { own: { measure: spy('measure', 0) } },
    };
    const section = `
aggregate: { use: own, churn: own, investment: own, divestment: own, insolvency: own, exit: own, opinion: own, hardware: { price: 1EUR } }
governance:
  rule: own
  people: [{ operators: [2, 3], behaviour: own }]
  proposals: [{ at: 4mo, exports: { m: false } }, { at: 4mo, exports: { m: true } }]`;
    const monthly = [36, 36, 'town', null];
    for (let run = 0; run < 2; run++) {
      runWith(definitions, section);
      expect(last).to.deep.equal({
        // The checks at the start plan one more month, with and without budgets.
        use: [2 * 300 * (36 + 2), 36, 'town', 'subscriber 300 of town'],
        churn: [300 * 36, 36, 'town', 'subscriber 300 of town'],
        invest: monthly,
        sell: monthly,
        fails: monthly,
        check: monthly,
        leaves: [1, 1, 'town', null],
        shift: [60, 5, 'town', 'operator 30 of town'],
        vote: [4, 5, 'town', 'operator 3 of town'],
        ballot: [61, 5, 'town', 'operator 30 of town'],
        count: [62, 5, 'town', null],
        measure: [1, 36, null, null],
      });
    }
  });

  it('refuses a sale of more nodes than the cluster has', () => {
    const section = 'aggregate: { divestment: own, hardware: { price: 1EUR } }';
    expect(() => runWith({ divestmentBehaviours: { own: { sell: () => 3 } } }, section)).to.throw(
      'from 0 to 2',
    );
  });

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
