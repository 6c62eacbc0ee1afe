import { expect } from 'chai';
import { loadScenarioText, simulate } from '../../../sim/index.ts';

const REGIONS = ['eu/fr', 'americas/brazil', 'asia-pac/japan', 'asia-pac/australia'];
const SCENARIO = `
scenario: distant-peers
duration: 4min
include: [regions.yaml, gpus.yaml, machines.yaml, llm-demand.yaml]
clusters:
${REGIONS.map((region, i) => `  c${i}: { region: ${region}, exports: all, nodes: { gateway: 1, index: 1, bridge: 1, a100: 4 } }`).join('\n')}
peerings: full-mesh
users:
  - in: [c0, c1, c2, c3]
    people: 20
    rate: 120/min
    demand: azure-conversation-2023
    streamed: 100%
    asks: [{ model: meta/llama-2-70b, regions: anywhere }]
`;

function medianFirstTokenMs(leaveAfter?: string): number {
  const text = SCENARIO + (leaveAfter === undefined ? '' : `parameters: { leaveAfter: ${leaveAfter} }\n`);
  const { serving } = simulate(loadScenarioText(text, 'distant-peers.yaml'), { fast: true }).summary();
  return serving!.total.firstTokenMs!.p50!;
}

describe('overflow between lightly loaded, distant clusters', () => {
  it('R3-6: does not delay the median first token, at the default threshold or just beside it', () => {
    const usualMs = medianFirstTokenMs();
    expect(usualMs).to.be.below(1.3 * medianFirstTokenMs('24h'));
    expect(medianFirstTokenMs('749ms')).to.equal(usualMs);
  });
});
