import { expect } from 'chai';
import { DEADLINE_EXCEEDED, OK } from '../../../core/schema/outcomes.ts';
import { loadScenarioText, simulate } from '../../../sim/index.ts';

/** Returns the shares of answered and timed-out requests at a server whose KV memory holds about 30, or 4 requests a second. */
function measure(slots: number, users: string): { answered: number; late: number } {
  const text = `
scenario: small-gpu
duration: 200s
include: [regions.yaml, llm-demand.yaml]
models: { chat: { memory: 16GB, reads: 10000, writes: 58 } }
profiles:
  small:
    prefill: { 128: 21ms, 512: 48ms, 4096: 388ms, 32768: 3s }
    decode: { 1: 16.8ms, 16: 19ms, 32: 21.8ms, 64: 25.3ms }
    kvCapacity: 41408
clusters:
  a:
    region: eu/fr
    nodes:
      door: { types: [gateway, index], trust: verified }
      gpu: { types: [compute], trust: verified, gpuMemory: 24GB, models: [chat], profile: small, slots: ${slots} }
users:
  - { in: a, people: 200, ${users}, until: 160s, demand: azure-conversation-2023, asks: [{ model: chat }] }
`;
  const { requests } = simulate(loadScenarioText(text, 'small-gpu.yaml'), { fast: true }).world.users;
  const shareOf = (outcome: number): number =>
    requests.filter(({ code }) => code === outcome).length / requests.length;
  return { answered: shareOf(OK), late: shareOf(DEADLINE_EXCEEDED) };
}

describe('a compute node with more slots than its engine can serve', () => {
  it('R3-6: answers about as many requests under overload as a node whose slots fit', () => {
    expect(measure(256, 'rate: 8/s').answered).to.be.above(0.9 * measure(24, 'rate: 8/s').answered);
  });

  it('R3-6: refuses the streams that would time out before their first token', () => {
    const { answered, late } = measure(256, 'rate: 8/s, streamed: 100%');
    expect(answered).to.be.above(0.45);
    expect(late).to.be.below(0.1);
  });

  it('refuses nothing below its capacity', () => {
    expect(measure(256, 'rate: 3/s').answered).to.be.above(0.99);
  });
});
