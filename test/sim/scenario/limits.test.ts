import { expect } from 'chai';
import { parse, stringify } from 'yaml';
import { load, problemsOf, SMALL } from '../support/scenario-text.ts';

const BASE = { ...parse(SMALL), faults: [], users: [] } as Record<string, unknown>;
const errorsOf = (sections: object): string[] =>
  problemsOf(stringify({ ...BASE, ...sections }, { aliasDuplicateObjects: false })).map(
    ({ found, expected }) => `${found}: ${expected}`,
  );

describe('the limit on peerings', () => {
  const cluster = { region: 'eu/fr', nodes: { front: 1 } };
  const clusters = Object.fromEntries(Array.from({ length: 1_001 }, (_, i) => [`c${i}`, cluster]));

  for (const peerings of ['full-mesh', [['eu', 'eu']]])
    it(`refuses ${JSON.stringify(peerings)} for 1,001 clusters`, () => {
      expect(errorsOf({ clusters, peerings })).to.deep.equal([
        'the scenario has 500500 peerings: at most 500000',
      ]);
    });

  it('allows a star of as many clusters', () => {
    const text = stringify(
      { ...BASE, clusters, peerings: [['c0', 'others']] },
      { aliasDuplicateObjects: false },
    );
    expect(load(text).peerings).to.have.length(1_000);
  });
});

describe('the limit on timers', () => {
  const parameters = { heartbeat: '1us' };
  for (const [where, sections] of Object.entries({
    parameters: { parameters },
    'an order': { orders: [{ at: '10s', set: { nodes: 'france', parameters } }] },
    'a proposal': { governance: { ballot: '10s', proposals: [{ at: '10s', parameters }] } },
  }))
    it(`refuses a tiny interval in ${where}`, () => {
      expect(errorsOf(sections)).to.deep.equal([
        "the nodes' timers could fire 600000000 times: at least 6us, or a shorter run",
      ]);
    });

  it('refuses tiny billing periods', () => {
    expect(errorsOf({ parameters: { billingDay: '1ms', billingMonth: '10ms' } })).to.deep.equal([
      'the run would have 120000 billing periods: at least 1.2ms, or a shorter run',
      'the run would have 12000 billing periods: at least 120ms, or a shorter run',
    ]);
  });

  it('refuses a series that repeats every microsecond', () => {
    const series = { load: { text: 'time,value\n0,1\n', repeat: '1us' } };
    expect(errorsOf({ series }).join()).to.contain('the series would repeat 120000000 times');
  });

  it('allows a long run with intervals near their defaults', () => {
    expect(load(stringify({ ...BASE, duration: '365d', parameters: { gossip: '20ms' } }))).to.be.an('object');
  });
});
