import { simulateAggregate } from '../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import { simulate } from '../sim/run/simulate.ts';
import { OK } from '../core/schema/outcomes.ts';

/** The mean service time of the model below under the Azure conversation demand, in seconds. */
const SERVICE_SECONDS = 1.17;

export interface ServiceCase {
  readonly nodes: number;
  readonly slots: number;
  readonly queue: number;
  readonly deadline: string;
}

/** Runs one scenario at both fidelities, and returns the percentage of requests that each answers. */
export function compareService(shape: ServiceCase, load: number, requests: number, seed = 1) {
  const { nodes, slots, queue, deadline } = shape;
  const perSecond = (load * nodes * slots) / SERVICE_SECONDS;
  const seconds = Math.ceil(requests / perSecond) + 50;
  const text = `
scenario: service
duration: ${seconds}s
start: settled
include: [regions.yaml, llm-demand.yaml]
models: { m: { memory: 1GB, reads: 10000, writes: 200 } }
clusters:
  town:
    region: eu/fr
    nodes:
      door: { types: [gateway, index], trust: verified }
      gpu: { count: ${nodes}, types: [compute], gpuMemory: 2GB, models: [m], trust: verified, slots: ${slots}, queue: ${queue} }
users:
  - { in: town, people: 200, rate: ${perSecond.toFixed(4)}/s, deadline: ${deadline}, demand: azure-conversation-2023, asks: [{ model: m }] }
`;
  const at = (fidelity: string) =>
    loadScenarioText(text, 'service.yaml', { seed, settings: [{ path: 'fidelity', value: fidelity }] });
  const asked = simulate(at('message')).world.users.requests;
  return {
    message: (100 * asked.filter(({ code }) => code === OK).length) / asked.length,
    aggregate: simulateAggregate(at('aggregate')).measurements.find(
      ({ metric }) => metric.name === 'answered, %',
    )!.value!,
  };
}
