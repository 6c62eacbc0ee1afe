import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { parseChoice } from '../../../sim/scenario/settings.ts';

export const TOWN = `
scenario: town
fidelity: aggregate
duration: 3y
include: [regions.yaml, llm-demand.yaml]
models: { m: { memory: 1GB, reads: 8000, writes: 20 } }
templates:
  door: { types: [gateway, index, bridge], trust: verified }
  gpu: { types: [compute], gpuMemory: 2GB, models: [m], trust: verified, slots: 4, queue: 4 }
clusters:
  town: { region: eu/fr, operators: { count: 30 }, nodes: { door: 1, gpu: 2 } }
parameters: { lifelineRequests: 0 }
economy: { fixed: 3EUR, lifeline: 0, prepaid: 0, blocks: [{ price: 0.01EUR }] }
users:
  - { in: town, people: 300, rate: 6000/d, deadline: 60s, demand: azure-conversation-2023, asks: [{ model: m }] }
`;

/** Loads a scenario with overrides in the syntax of `--set`. */
export function load(text: string, ...set: string[]) {
  const settings = set.map(parseChoice).map(({ path, values }) => ({ path, value: values[0].value }));
  return loadScenarioText(text, 'town.yaml', { settings });
}

export function town(...set: string[]) {
  const result = simulateAggregate(load(TOWN, ...set));
  const metric = (name: string) => result.measurements.find((one) => one.metric.name === name)!.value!;
  return { ...result, metric };
}
