import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { parseChoice } from '../../../sim/scenario/settings.ts';

/** A cooperative with a flat fee and ample nodes. Its use comes from `data.csv`. */
export const COOP = `
scenario: coop
fidelity: aggregate
duration: 6mo
include: [regions.yaml, llm-demand.yaml]
models: { chat: { memory: 1GB, reads: 8000, writes: 200 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 2GB, models: [chat], trust: verified, slots: 32 }
clusters:
  town: { region: eu/fr, nodes: { door: 1, gpu: 2 } }
parameters: { lifelineRequests: 0 }
economy: { fixed: 10EUR, lifeline: 0, prepaid: 0, blocks: [{ price: 0EUR }], people: {} }
`;
export const TABLE = 'members: [{ file: data.csv }]';
export const LOG = 'traces: [{ file: data.csv, model: chat }]';

/** `sections` are appended to the cooperative's, and `set` has overrides in the syntax of `--set`. */
export function loadCoop(data: string | Uint8Array, sections = TABLE, ...set: string[]) {
  const settings = set.map(parseChoice).map(({ path, values }) => ({ path, value: values[0].value }));
  return loadScenarioText(COOP + sections, 'coop.yaml', { settings, readData: () => data });
}

/** Returns the overrides that make some prices, e.g. `prepaid: 0`, both today's and those of the first tariff. */
export function charging(...prices: string[]): string[] {
  return [
    ...prices.map((one) => `economy.${one.replace(': ', '=')}`),
    `aggregate.today={ ${prices.join()} }`,
  ];
}

export function runCoop(data: string, sections = TABLE, ...set: string[]) {
  return simulateAggregate(loadCoop(data, sections, ...set));
}

/** Returns members with distinct incomes, whose use and size of requests rise with their income. */
export function sampleMembers(count: number) {
  return Array.from({ length: count }, (_, i) => {
    const rank = (i * 7919) % count;
    const income = Math.round(600 * Math.exp((2.2 * rank) / count)) + rank;
    const requests = Math.round((income / 12) * Math.exp(1.3 * Math.sin(i * 12.9898)));
    return {
      income,
      requests,
      input: requests * (500 + (((rank * 700) / count) | 0)) + i,
      output: requests * 90,
    };
  });
}

export function csvOfMembers(members: ReturnType<typeof sampleMembers>): string {
  const rows = members.map(({ requests, input, output, income }) => [requests, input, output, income].join());
  return ['requests,input_tokens,output_tokens,income', ...rows].join('\n');
}
