/** The time to read and run a table of members, at two sizes. */
import { simulateAggregate } from '../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import { cpuSecondsOf, rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const SMALL = 20_000;
const LARGE = 200_000;

const scenarioOf = (rows: number): string => `
scenario: members
fidelity: aggregate
duration: 1y
include: [regions.yaml]
models: { chat: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [chat], trust: verified, slots: ${rows / 1_000} }
clusters:
  town: { region: eu/fr, nodes: { door: 1, gpu: 16 } }
economy:
  tariffs: { metered: { from: 6mo, fixed: 2EUR, blocks: [{ price: 0.004EUR }] } }
governance: { assembly: { limitsRises: false } }
members: [{ file: members.csv }]
`;

/** Returns a table as a German spreadsheet saves it, with ids, names, decimal commas and a currency. */
function tableOf(rows: number): Uint8Array {
  const lines = Array.from({ length: rows }, (_, i) => {
    const requests = (i * 7_919) % 1_500;
    const income = `${800 + requests + ((i * 104_729) % 3_000)},50 €`;
    const group = i % 50 === 0 ? 'Écoles' : 'Ménages';
    return [
      `M-${i}`,
      `Name ${i}`,
      group,
      requests,
      requests * (600 + (i % 700)),
      requests * 150,
      income,
    ].join(';');
  });
  return Buffer.from(['id;name;group;requests;input_tokens;output_tokens;income', ...lines].join('\r\n'));
}

function time(rows: number): Record<'read' | 'run', number> {
  const table = tableOf(rows);
  let simulate = (): unknown => null;
  const read = cpuSecondsOf(() => {
    const scenario = loadScenarioText(scenarioOf(rows), 'members.yaml', { readData: () => table });
    simulate = () => {
      const { verdict, months, assembly } = simulateAggregate(scenario);
      if (verdict !== 'pass' || months[0].subscribers !== rows || assembly!.length === 0)
        throw new Error('the run did not pass, or its members did not vote');
    };
  });
  return { read, run: cpuSecondsOf(simulate) };
}

export function measure(): BenchmarkResults {
  // The first run includes compilation, which would flatter the ratio.
  const [, small, large] = [SMALL, SMALL, LARGE].map(time);
  return {
    '20,000 rows, reading, CPU s': rounded(small.read),
    '20,000 rows, a year with a vote, CPU s': rounded(small.run),
    '200,000 rows, reading, CPU s': rounded(large.read),
    '200,000 rows, a year with a vote, CPU s': rounded(large.run),
    'ratio of the totals': rounded((large.read + large.run) / (small.read + small.run), 1),
  };
}
