import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenario, loadScenarioText, simulate } from '../../../sim/index.ts';
import { findShift } from '../../../sim/study/denominators.ts';
import { measureRun } from '../../../sim/study/measures.ts';
import { labelOf, type Measurement } from '../../../sim/study/metric.ts';
import { QUANTITIES } from '../../../viz/figures/months.ts';
import { CO_OP } from '../../viz/support/study-folders.ts';
import { compare, group, oneServer } from './study-support.ts';

const OUTAGES = [
  { at: '20s', for: '15s', crash: 'town/door-1' },
  { at: '20s', for: '60s', pause: 'town/door-1' },
];
const withOutages = (pace: object) =>
  OUTAGES.map((fault) => oneServer({ users: [group({ people: 2, ...pace })], faults: [fault] }));

describe('the denominator rule', () => {
  it('applies from a change of 2 %, in either direction and across a range', () => {
    expect(findShift('people', [100, 98])).to.include({ from: 100, to: 98 });
    expect(findShift('people', [0, 5])).to.include({ from: 0, to: 5 });
    expect(findShift('people', [100, 101, null, 50])).to.include({ from: 50, to: 101 });
    for (const same of [[100, 98.1], [0, 0], [100, undefined], [100]])
      expect(findShift('people', same)).to.equal(undefined);
  });

  it('leads with the lost answers if waiting users send less during a longer outage', () => {
    const { headline, variants } = compare(withOutages({ think: '1s' }), ['answered, %']);
    expect(variants[1].differences!['answered, %']!.mean).to.be.above(0);
    expect(headline).to.match(/^“answers” falls .* not like for like, because “requests sent” falls/);
  });

  it('leads with the share, and adds no total, if users send at a fixed rate', () => {
    const { headline, metrics } = compare(withOutages({ rate: '30/min' }));
    expect(headline).to.match(/^“answered” falls/);
    expect(metrics.map(({ name }) => name)).not.to.include('answers');
  });

  it('leads a demand sweep with the load, and names the step at which the share gives way', () => {
    const { headline } = compare(
      ['1/s', '3/s', '6/s'].map((rate) =>
        oneServer({ users: [group({ rate, until: '30s' })] }, { queue: 2 }),
      ),
      ['answered, %'],
    );
    expect(headline).to.match(
      /^As “requests sent” rises .* “answered” falls .* with C .* first moves .* with B .* “answers” goes/,
    );
  });
});

describe('the inventory of denominators', () => {
  const guide = readFileSync(new URL('../../../docs/guides/study-reports.md', import.meta.url), 'utf8');
  const rows = /## Denominators([^]*?)\n## /
    .exec(guide)![1]
    .split('\n')
    .map((line) => line.split('|'));

  function expectInventory(column: number, measurements: readonly Measurement[]): void {
    const ratios = measurements.filter(
      ({ metric }) => metric.per ?? metric.coverage ?? /%| p\d\d,| per /.test(labelOf(metric) + metric.unit),
    );
    for (const { metric, denominator } of ratios) expect(denominator, metric.name).to.be.a('number');
    const stemOf = (name = ''): string =>
      name.replace(/^.*: |(poorest|richest|\w+-use) |(?<=adopted|gaining from) .*|( p\d\d)?, .*/g, '');
    const measured = new Set(
      ratios.map(({ metric }) => `${stemOf(labelOf(metric))} / ${stemOf(metric.per)}`),
    );
    const listed = rows.flatMap((cells) =>
      [...(cells[column] ?? '').matchAll(/`(.*?)`/g)].map(([, name]) => `${name} / ${cells[1].trim()}`),
    );
    expect([...measured].sort()).to.deep.equal(listed.sort());
  }

  it('has every share and percentile of a message-level run', () => {
    const scenario = oneServer(
      {
        users: [group({ name: 'chat', rate: '20/min', streamed: '100%', cancelled: '10%' })],
        objective: { latency: '5s' },
        economy: {},
        profiles: { quick: { prefill: { 1: '1ms' }, decode: { 1: '1ms' } } },
        faults: [OUTAGES[0]],
      },
      { profile: 'quick', kvCapacity: 100_000, prefixCache: 1_000 },
    );
    const summary = simulate(scenario).summary();
    // These sections would need an extension, a vote and a recorded pilot.
    const retries = { ...summary.retries!, requests: summary.requests.total, latencyMs: summary.latencyMs };
    const monthlyBill = { micros: 1, currency: 'EUR' };
    expectInventory(2, measureRun({ ...summary, retries, monthlyBill, decisions: [] }));
  });

  it('has every share and mean of an aggregate run', () => {
    const scenario = loadScenarioText(`${CO_OP}aggregate: { spread: 50% }\n`, 'co-op.yaml');
    const assembly = loadScenario('examples/assembly/metering.yaml');
    expectInventory(
      3,
      [scenario, assembly].flatMap((one) => simulateAggregate(one).measurements),
    );
    expect(QUANTITIES.filter(({ unit, per }) => unit === '%' && per === undefined)).to.deep.equal([]);
  });
});
