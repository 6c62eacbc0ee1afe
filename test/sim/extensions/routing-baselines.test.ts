import { expect } from 'chai';
import { compareWithBaselines } from '../../../bench/routing/baselines.ts';
import { loadScenarioText, simulate } from '../../../sim/index.ts';
import { useFolders } from './support.ts';

/** Four busy servers and a bridge without peers, so that many requests try to overflow and come back. */
const scenarioWith = (routing: string): string => `
scenario: four-equal
duration: 100s
include: [regions.yaml, llm-demand.yaml, gpus.yaml]
clusters:
  a:
    region: eu/fr
    routing: ${routing}
    nodes: { door: { types: [gateway, index, bridge], trust: verified }, h100: 4 }
users:
  - { in: a, people: 50, rate: 10/s, until: 70s, demand: azure-conversation-2023, asks: [{ model: meta/llama-2-70b, regions: anywhere }] }
parameters: { leaveAfter: 100ms }
`;

describe('routing baselines', () => {
  const { define } = useFolders();

  /** Returns the number of answers from each server that gave any. */
  async function countAnswers(routing: string, body = ''): Promise<number[]> {
    const extensions = body === '' ? [] : await define(body);
    const scenario = loadScenarioText(scenarioWith(routing), 't.yaml', { extensions });
    const counts = new Map<number, number>();
    for (const { answer } of simulate(scenario, { fast: true }).world.users.requests)
      if (answer !== null) counts.set(answer.servedBy, (counts.get(answer.servedBy) ?? 0) + 1);
    return [...counts.values()];
  }

  it('R3-4: round robin gives every server the same share, because each of its choices is used', async () => {
    const counts = await countAnswers('round-robin');
    expect(counts).to.have.length(4);
    expect(Math.max(...counts) - Math.min(...counts)).to.be.at.most(3);
  });

  it('lets an extension keep a name that is now built in', async () => {
    const first = '({ candidates }) => candidates.find(({ node }) => node.endsWith("-1")) ?? candidates[0]';
    const counts = await countAnswers('random', `routingPolicies: { random: { choose: ${first} } }`);
    const usual = await countAnswers('random');
    expect(Math.max(...counts)).to.be.above(1.2 * Math.max(...usual));
  });

  it('R3-4: the default has a first-token tail as short as the best baseline’s', () => {
    const setting = { workload: 'conversation', fleet: 'equal', gateways: 1, loadPercent: 60 } as const;
    const comparison = Object.values(compareWithBaselines([setting], [1])).at(-1);
    expect(comparison).to.have.property('p95FirstTokenRatio').at.most(1.1);
    expect(comparison).to.have.property('p95LatencyRatio').at.most(1.1);
  });
});
