import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { readCsv } from '../../../formats/csv/csv.ts';
import { readAggregateRun } from '../../../viz/study/aggregate-reader.ts';
import { TOWN } from '../../sim/aggregate/support.ts';
import { itLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));

describe('aggregate mode on the command line', function () {
  this.timeout(120_000);
  let folder: string;
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const simulate = (seed: number) => simulateAggregate(loadScenario(join(folder, 'town.yaml'), { seed }));

  function watershed(line: string) {
    const options = { cwd: folder, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, [CLI, ...line.split(' ')], options);
    expect(status, stderr).to.equal(0);
    return stdout;
  }

  function column(file: string, name: string) {
    const { columns, rows } = readCsv(readFileSync(join(folder, file), 'utf8'));
    expect(columns).to.include(name);
    return rows.map(({ cells }) => cells[columns.indexOf(name)]);
  }

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-aggregate-'));
    write('outages.csv', 'start,end,target\n2024-03-05 09:00,2024-03-08 10:00,town/gpu\n');
    const outages = 'outages: [{ file: outages.csv, start: "2024-01-01 00:00" }]';
    write('town.yaml', `${TOWN}${outages}\naggregate: { churn: { name: dissatisfaction } }\n`);
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it("stores a members' vote, and applies an extension's rule to it", async () => {
    const root = join(CLI, '../..');
    cpSync(join(root, 'examples/assembly/metering.yaml'), join(folder, 'town.yaml'));
    cpSync(join(root, 'examples/quadratic-voting/quadratic.ts'), join(folder, 'quadratic.ts'));
    watershed('run town.yaml --out plain');
    const { assembly } = await readAggregateRun(join(folder, 'plain'));
    expect(assembly![0]).to.include(simulate(1).assembly![0]);
    watershed('run town.yaml --extension quadratic.ts --set governance.rule=quadratic --out ruled');
    // Voters split 100 credits between two tariffs, so they cast fewer than 10 votes on the first.
    const [plain, ruled] = ['plain', 'ruled'].map((run) => Number(column(`${run}/votes.csv`, 'yes')[0]));
    expect(ruled / plain).to.be.within(3, 7);
  });

  itLong('loses the requests of a logged outage, and reruns the resolved scenario without the log', () => {
    const { months, digest } = simulate(1);
    // The outage lasts 73 of the third month's 730 hours.
    expect(months[2].answered / months[2].sent).to.be.closeTo(0.9, 0.001);
    write('town.json', watershed('resolve town.yaml'));
    rmSync(join(folder, 'outages.csv'));
    expect(watershed('run town.json --quiet')).to.equal(`pass ${digest}\n`);
  });

  it('zooms into a scenario whose data is outside its folder', () => {
    mkdirSync(join(folder, 'inner'));
    const text = readFileSync(join(folder, 'town.yaml'), 'utf8');
    write('inner/town.yaml', text.replace('outages.csv', '../outages.csv'));
    watershed('zoom inner/town.yaml --month 3 --at 5d --out hour.yaml --allow-outside-data');
    expect(loadScenario(join(folder, 'hour.yaml')).faults.map(({ kind }) => kind)).to.include('crash');
  });

  itLong('gives the same results with --seeds as in single runs', () => {
    watershed('run town.yaml --seeds 1..2 --jobs 1 --out study');
    expect(column('study/runs.csv', 'digest')).to.deep.equal(
      [1, 2].map((seed) => `x${simulate(seed).digest}`),
    );
  });

  itLong("varies a behaviour's parameter in a design", () => {
    write('rows.csv', 'aggregate.churn.base,duration (y)\n0.01,1\n0.05,1.5\n');
    watershed('sweep town.yaml --design rows.csv --seeds 1..2 --jobs 1 --out study');
    const churn = column('study/measures.csv', 'monthly_churn_pct').map(Number);
    expect(churn).to.have.length(4);
    [1, 1, 5, 5].forEach((base, i) => expect(churn[i]).to.be.closeTo(base, 1));
  });
});
