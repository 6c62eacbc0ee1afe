import { expect } from 'chai';
import { AggregateSimulation, loadScenarioText } from '../../sim/index.ts';

/** The village has no compute node, so it buys all its answers from the overloaded town. */
const SCENARIO = `
scenario: trade
fidelity: aggregate
duration: 1y
include: [regions.yaml, llm-demand.yaml]
models: { chat: { memory: 16GB, reads: 8000, writes: 60 } }
economy: { fixed: 3EUR, prepaid: 0, blocks: [{ price: 0.004EUR }] }
aggregate: { hardware: { price: 1EUR } }
templates:
  edge: { types: [gateway, index, bridge], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [chat], slots: 1, trust: verified }
clusters:
  town: { region: eu/fr, exports: all, nodes: { edge: 1, gpu: 1 } }
  village: { region: eu/de, nodes: { edge: 1 } }
peerings: [{ between: [town, village], price: 0.001EUR }]
users:
  - { in: [town, village], people: 200, rate: 12000/d, demand: azure-conversation-2023, asks: [{ model: chat, regions: [eu] }] }
`;

describe('the methods of an aggregate cluster that release 0.2.0 offered', () => {
  for (const [method, field] of [
    ['invest', 'nodesBought'],
    ['payPeers', 'toOthers'],
  ] as const)
    it(`include ${method}, which performs that part of each month`, () => {
      const [usual, replaced] = [0, 1].map(
        () => new AggregateSimulation(loadScenarioText(SCENARIO, 'trade.yaml')),
      );
      for (const cluster of replaced.clusters) cluster[method] = () => undefined;
      const hasEffect = (run: AggregateSimulation) =>
        [1, 2, 3].flatMap(() => run.step()).some((month) => month[field] > 0);
      expect([usual, replaced].map(hasEffect)).to.deep.equal([true, false]);
    });
});
