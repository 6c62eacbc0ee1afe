import { expect } from 'chai';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadScenarioText, simulate } from '../../sim/index.ts';
import { parseChoice } from '../../sim/scenario/settings.ts';
import { commandsOf, valuesOf } from './study-pages.ts';

const load = (name: string) =>
  import(new URL(`../../examples/studies/residency/${name}`, import.meta.url).href);
const { COUNTRIES, deriveDay, splitMinutes } = await load('day.mjs');
const { buildScenario, peakWindow, spread } = await load('scenarios.mjs');

/** Three minutes with a request every four seconds. */
const TRACE = Array.from({ length: 45 }, (_, i) => {
  return `${new Date(4_000 * i).toISOString().slice(0, -1).replace('T', ' ')}0000,300,20`;
});
const MINUTES = splitMinutes(['TIMESTAMP,ContextTokens,GeneratedTokens', ...TRACE].join('\r\n'));

describe('the residency study', () => {
  it('derives a day that peaks in the local afternoon', () => {
    const rows: string[] = deriveDay(MINUTES, { name: 'japan', utc: 9 }).split('\n');
    const countAround = (hour: number) =>
      rows.filter((row) => Math.abs(parseFloat(row) / 3_600 - hour) < 1).length;
    expect(countAround(5)).to.be.closeTo(900, 80);
    expect(countAround(17)).to.be.closeTo(180, 50);
  });

  it("builds scenarios that accept the page's faults and confine requests by policy", () => {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-residency-'));
    try {
      for (const one of COUNTRIES) writeFileSync(join(folder, `${one.name}.csv`), deriveDay(MINUTES, one));
      const { path, values } = parseChoice(valuesOf(commandsOf('residency.md').at(-1)!, '--set')[0]);
      const regions = ['country', 'continent', 'anywhere'].map((policy, i) => {
        const text = JSON.stringify(
          buildScenario('peak', policy, spread(COUNTRIES, 7), peakWindow(COUNTRIES, 10)),
        );
        const settings = [{ path, value: values[i].value }];
        const scenario = loadScenarioText(text, join(folder, 'peak.yaml'), { settings });
        expect(scenario.nodes).to.have.length(6 + 7);
        expect(simulate(scenario, { fast: true }).summary().requests.ok).to.be.above(200);
        return scenario.workloads[0].asks[0].allowedRegions;
      });
      expect(regions).to.deep.equal([['eu/fr'], ['eu'], ['eu', 'americas', 'asia-pac']]);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
