import { expect } from 'chai';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';

/** Answers take 6 s, so some are still open when the board removes the leaving bridge from the cluster record. */
const scenarioWithout = (bridge: string): string => `
scenario: leaving-bridge
duration: 45s
start: settled
boards: true
include: [regions.yaml]
models: { slow: { memory: 4GB, reads: 16000, writes: 10 } }
demands: { steady: { gaps: [100%, 100%], contextTokens: [100, 100], generatedTokens: [60, 60] } }
templates: { bridge: { types: [bridge], trust: verified }, front: { types: [gateway, index], trust: verified } }
clusters:
  buyer: { region: eu/fr, nodes: { front: 1, bridge: 2 } }
  seller:
    region: eu/de
    exports: all
    nodes:
      front: 1
      bridge: 2
      compute: { types: [compute], gpuMemory: 8GB, models: [slow], slots: 16, trust: verified }
peerings: [{ between: [buyer, seller], price: 0.01EUR }]
users: [{ in: buyer, people: 4, rate: 2/s, from: 5s, until: 20s, deadline: 15s, demand: steady, asks: [{ model: slow, regions: [eu] }] }]
orders: [{ at: 15s, leave: ${bridge} }]
expect: { always: [crossings-entered] }
`;

describe('a priced answer that crosses a leaving bridge', () => {
  for (const cluster of ['buyer', 'seller'])
    it(`is recorded by both clusters if the ${cluster}'s bridge leaves`, () => {
      const scenario = loadScenarioText(scenarioWithout(`${cluster}/bridge-1`), 'leaving-bridge.yaml');
      const { verdict, reasons } = simulate(scenario).verdict();
      expect(verdict, reasons.join('; ')).to.equal('pass');
    }).timeout(30_000);
});

describe('a cluster with a second bridge', () => {
  for (const bridge of ['buyer/bridge-2', 'seller/bridge-1'])
    it(`answers every request while ${bridge} leaves`, () => {
      const text = scenarioWithout(bridge).replace('boards: true', '');
      const { requests } = simulate(loadScenarioText(text, 'leaving-bridge.yaml')).world.users;
      expect(requests.map(({ code }) => code)).to.deep.equal(Array(29).fill(0));
    }).timeout(30_000);
});
