/** A cooperative with a table of members, whose bills a test can calculate by itself. */
import { range } from 'd3-array';
import { loadScenarioText } from '../../../sim/run/load.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';

export interface Row {
  readonly group: string;
  /** Thousands of tokens a month. */
  readonly use: number;
  readonly income: number;
}

/** Text that only the table's names, ids and unused columns contain. */
export const SECRETS = ['Zebulon', 'acct-77', 'DE893704', 'Bankverbindung'];

/** 100 members whose use rises with their income. The only clinic uses most. */
export const ROWS: readonly Row[] = range(100).map((i) => ({
  group: i === 99 ? 'clinic' : i % 4 === 0 ? 'shops' : 'homes',
  use: i === 99 ? 1_777 : 10 * (i + 1) + 1,
  income: 1_000 + 97 * ((i * 37) % 100),
}));

export function tableOf(rows: readonly Row[], hasIncomes = true): string {
  const lines = rows.map(({ group, use, income }, i) =>
    [
      `Zebulon ${i}`,
      `acct-77${i}`,
      group,
      use,
      800 * use,
      200 * use,
      `DE893704${i}`,
      ...(hasIncomes ? [income] : []),
    ].join(),
  );
  return [
    `name,id,group,requests,input_tokens,output_tokens,Bankverbindung${hasIncomes ? ',income' : ''}`,
    ...lines,
    '',
  ].join('\n');
}

/** Nobody responds to prices, so a bill is 10 EUR today, and 4 EUR plus a cent for each 1,000 tokens under `metered`. */
export const COOPERATIVE = `
scenario: cooperative
fidelity: aggregate
duration: 6mo
include: [regions.yaml]
models: { chat: { memory: 1GB, reads: 8000, writes: 600 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 2GB, models: [chat], trust: verified, slots: 8, queue: 8 }
clusters: { town: { region: eu/fr, nodes: { door: 1, gpu: 2 } } }
parameters: { lifelineRequests: 0 }
economy:
  fixed: 10EUR
  blocks: [{ price: 0EUR }]
  lifeline: 0
  prepaid: 0
  people: { spends: 100%, worth: 1EUR }
  tariffs:
    metered: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.01EUR }] }
governance: { assembly: { turnout: 100%, limitsRises: false } }
aggregate: { use: { name: constant-elasticity, elasticity: 0 }, churn: none }
members: [{ file: members.csv }]
explore:
  seeds: 2
  controls:
    fee: { label: Fee, about: The monthly charge., set: economy.tariffs.metered.fixed, values: [4EUR, 9EUR] }
`;

export const meteredBill = ({ use }: Row): number => 4 + use / 100;

/** Returns the cooperative with other tariffs in place of `metered`. */
export function withTariffs(...tariffs: string[]): string {
  return COOPERATIVE.replace(/explore:[^]*/, '').replace(/metered: .*/, tariffs.join('\n    '));
}

/** Returns the scenario with the default response to prices, and answers that are worth little. */
export function withResponse(text: string): string {
  return text.replace(/use: \{.*?\}, /, '').replace('worth: 1EUR', 'worth: 0.05EUR');
}

export function loadCooperative(text = COOPERATIVE, rows: readonly Row[] | string = ROWS): ResolvedScenario {
  const table = typeof rows === 'string' ? rows : tableOf(rows);
  return loadScenarioText(text, 'cooperative.yaml', { readData: () => table });
}
