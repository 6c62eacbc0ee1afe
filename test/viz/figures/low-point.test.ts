import { expect } from 'chai';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { summarizeRun } from '../../../viz/figures/aggregate-summary.ts';
import { load } from '../../sim/aggregate/support.ts';

/** The town has its own GPU, and the village depends on it. */
const scenarioWith = (fault: string, users: string): string => `
scenario: outage
fidelity: aggregate
duration: 3mo
include: [regions.yaml, llm-demand.yaml]
models: { chat: { memory: 1GB, reads: 8000, writes: 600 } }
templates:
  door: { types: [gateway], trust: verified }
  index: { types: [index], trust: verified }
  bridge: { types: [bridge], trust: verified }
  gpu: { types: [compute], gpuMemory: 2GB, models: [chat], trust: verified, slots: 8 }
clusters:
  town: { region: eu/fr, exports: all, nodes: { door: 1, index: 1, bridge: 1, gpu: 1 } }
  village: { region: eu/fr, nodes: { door: 1, index: 1, bridge: 1 } }
peerings: [{ between: [town, village] }]
users: [{ in: ${users}, people: 20, rate: 200/d, demand: azure-conversation-2023, asks: [{ model: chat }] }]
economy: { fixed: 1EUR }
faults: [{ at: 1mo, for: 0.5mo, ${fault} }]
`;

describe("the low point in an aggregate run's opening", () => {
  for (const [fault, users, cause] of [
    ['crash: town/door', 'town', 'faults left it without a gateway for 50 % of the month'],
    ['crash: town/index', 'town', 'faults left it without an index node for 50 % of the month'],
    ['crash: town/gpu', 'town', 'faults removed 50 % of its capacity'],
    ['crash: village/bridge', 'village', 'faults cut it off from a peer for 50 % of the month'],
    ['crash: town/bridge', 'village', 'faults cut it off from a peer for 50 % of the month'],
    ['cut: { between: [town, village] }', 'village', 'faults cut it off from a peer for 50 % of the month'],
  ])
    it(`names the fault, and no small load, after "${fault}"`, () => {
      const { what, also } = summarizeRun(simulateAggregate(load(scenarioWith(fault, users))));
      const text = [...what, ...also].map((one) => one.text.replaceAll('\u00a0', ' ')).join(' ');
      expect(text).to.contain(`in ${users} in month 2, when ${cause}`).and.not.contain('its load');
    });
});
