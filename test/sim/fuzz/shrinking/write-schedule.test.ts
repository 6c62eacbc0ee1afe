import { expect } from 'chai';
import { parseSource } from '../../../../formats/source.ts';
import { parseGap } from '../../../../formats/units.ts';
import { writeRate } from '../../../../formats/write-quantities.ts';
import { shrinkScenario } from '../../../../sim/fuzz/shrinking/shrink-scenario.ts';
import { underSchedule, type Storm } from '../../../../sim/generators/fault-schedule.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import type { ResolvedFault } from '../../../../sim/scenario/faults/resolved-faults.ts';
import type { RawScenario } from '../../../../sim/scenario/raw-scenario.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { FILE, SMALL } from '../../support/scenario-text.ts';
import { expectEquivalent, reload } from './round-trip.ts';

const BASE = parseSource(FILE, SMALL).source!.data;
const EMPTY: Storm = { faults: [], malice: [] };
const TIMES = { atUs: 5_000_000, untilUs: 9_000_000 };
const BRIEF = { durationUs: 40_000_000 };

function resolve(written: RawScenario): ResolvedScenario {
  return loadScenarioText(JSON.stringify(written), FILE);
}

function expectKept(schedule: Partial<Storm>, sections: RawScenario = {}): void {
  const written = { ...BASE, ...sections };
  expectEquivalent(written, resolve(written), FILE, { ...EMPTY, ...schedule });
}

describe('a written fault schedule', () => {
  const within = { from: ['france'], to: ['france'], bothWays: false };
  const loss = { kind: 'loss', ppm: 500_000, ...TIMES } as const;
  const faults: Record<string, ResolvedFault> = {
    'a queue of more than 1GB': {
      kind: 'bandwidth',
      ...TIMES,
      ...within,
      bytesPerSecond: 1e6,
      queueBytes: 1.2e9,
    },
    'both directions within a cluster': { ...loss, ...within, bothWays: true },
    'several pairs of sides': { ...loss, ...within, more: [{ from: ['us-east'], to: ['france'] }] },
    'clusters in reverse order': {
      ...loss,
      from: ['france/front-1'],
      to: ['us-east', 'france'],
      bothWays: true,
    },
  };
  for (const [title, fault] of Object.entries(faults))
    it(`keeps a link fault with ${title}`, () => expectKept({ faults: [fault] }));

  it('keeps the sequence of the clusters in an order', () => {
    expectKept({ orders: [{ kind: 'listClusters', atUs: 5_000_000, clusters: ['us-east', 'france'] }] });
  });

  it('keeps a rate that has no short decimal form', () => {
    expectKept({ askHabits: { meanGapUs: 66_667, deadlineUs: 10_000_000 } });
    for (const gapUs of [1, 7, 333_333, 6_000_000, 1_999_999_999, 7_000_000_001])
      expect(parseGap(writeRate(gapUs)), writeRate(gapUs)).to.equal(gapUs);
    expect(writeRate(6_000_000)).to.equal('600/h');
  });

  const [users] = BASE['users'] as object[];
  const proposal = { at: '50s', by: 1, name: 'few-retries', parameters: { retries: 1 } };
  const late: Record<string, RawScenario> = {
    users: { users: [{ ...users, from: '50s' }, users] },
    'a peering': { peerings: [{ between: ['france', 'us-east'], from: '50s' }] },
    'a proposal': { governance: { proposals: [proposal] } },
    spending: { economy: { spending: [{ at: '50s', for: 'rebate', amount: '10EUR' }] } },
  };
  for (const [title, sections] of Object.entries(late))
    it(`matches a run that is shortened to end before ${title}`, () => expectKept(BRIEF, sections));

  it('matches a run that is shortened to end before an adversary', () => {
    const { malice } = resolve({
      ...BASE,
      malice: [{ node: 'france/front-1', as: 'replaying-bridge', from: '50s' }],
    });
    expectKept({ ...BRIEF, malice: malice! });
  });

  it('keeps a core of all honest nodes if there is an adversary', () => {
    const sections = {
      clusters: { france: { region: 'eu/fr', nodes: { front: 2, helper: 3 } } },
      peerings: [],
      faults: [],
      calm: { core: 'all' },
      malice: [{ node: 'france/front-1', as: 'replaying-bridge' }],
    };
    expectKept({ malice: resolve({ ...BASE, ...sections }).malice! }, sections);
  });

  it('keeps a core of all nodes except a lost validator', () => {
    const nodes = { front: 3, helper: 4 };
    const written = {
      ...BASE,
      clusters: { france: { region: 'eu/fr', nodes, governance: { recovers: '5s' } } },
      peerings: [],
      faults: [],
    };
    const scenario = resolve(written);
    const [lost] = scenario.clusters[0].governance!.tellers;
    const schedule: Storm = { ...EMPTY, faults: [{ kind: 'crash', atUs: 1, untilUs: null, nodes: [lost] }] };
    const whole = Array.from({ length: 10 }, (_, seed) => ({ ...scenario, seed })).find(
      (one) => underSchedule(one, schedule).calm!.settled!.core.length === scenario.nodes.length - 1,
    )!;
    expectEquivalent(written, whole, FILE, schedule);
  });

  it('names each occurrence of a repeated fault, and removes faults that wait for a missing one', () => {
    const written = {
      ...BASE,
      faults: [
        { name: 'blip', at: '5s', every: '50s', for: '1s', pause: 'france/helper-1' },
        { name: 'omitted', at: '7s', restart: 'france/helper-1' },
        { after: 'fault.begun(blip)', restart: 'france/helper-2' },
        { name: 'next', after: 'fault.begun(omitted)', restart: 'us-east/helper-1' },
        { after: 'fault.begun(next)', restart: 'us-east/front-1' },
      ],
    };
    const scenario = resolve(written);
    const schedule = { ...EMPTY, faults: scenario.faults.filter(({ name }) => name !== 'omitted') };
    expect(
      reload(written, scenario, FILE, schedule).faults.map(({ name, after }) => name ?? after!.of),
    ).to.deep.equal([['blip', 'blip-2', 'blip-3'], 'blip', 'blip-2', 'blip-3']);
  });

  it('loses its `pairs` selector during shrinking if a simpler one also fails', () => {
    const sides = [
      { from: 'france/helper-1', to: 'france' },
      { from: 'us-east', to: 'france' },
    ];
    const failing = {
      ...BASE,
      duration: '30s',
      users: [],
      faults: [{ at: '10s', cut: { pairs: { sides, bothWays: true } } }],
      expect: { never: ['noted-suspected'] },
    };
    const { written } = shrinkScenario(failing, FILE, { mostRuns: 30 })!;
    expect(written['faults']).to.have.length(1);
    expect(JSON.stringify(written)).not.to.include('pairs');
  });
});
