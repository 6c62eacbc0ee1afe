/** `cluster export --members`: a pilot's month, simulated, gives every member's real charge. */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { HOUR_US } from '../../../core/kernel/time.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { AggregateSimulation } from '../../../sim/aggregate/simulation.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { blocksOf, followGuide, readBoardData } from '../../docs/tariff-vote-guide.ts';
import { describeLong } from '../../support/long.ts';
import { cli, eventually, Hosts, must } from '../hosts.ts';
import { AgedGateway } from '../support/aged-gateway.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, withLongTimeouts } from '../support/pilot.ts';

const WAIT_MS = 180_000;
const ascending = (left: number, right: number): number => left - right;

/** Returns each member's bill in the scenario's first month, after checking that the run charges their sum. */
function simulateBills(file: string): number[] {
  const simulation = new AggregateSimulation(loadScenario(file));
  const [{ subscribers, tariff }] = simulation.clusters;
  const bills: number[] = [];
  subscribers.forecastEach(tariff, (micros) => bills.push(micros));
  const [{ charged }] = simulation.step();
  expect(Math.round(charged * 1e6)).to.equal(bills.reduce((sum, micros) => sum + micros));
  return bills.sort(ascending);
}

/** Returns a length of the billing month, counted from 1970, at which the current month has over a day left. */
function monthWithTimeLeft(): number {
  const nowUs = Date.now() * 1_000;
  const lengthsUs = Array.from({ length: 100 }, (_, hours) => (700 + hours) * HOUR_US);
  return lengthsUs.find((us) => nowUs % us < us - 24 * HOUR_US)!;
}

describe("the export of a pilot's members", function () {
  this.timeout(600_000);
  const folder = makeFolder();
  const members = [
    { name: 'Annabel', prepaid: 0, requests: 9 },
    { name: 'Benedict', prepaid: 15, requests: 6 },
    { name: 'Cordelia', prepaid: 20_000, requests: 0 },
    { name: 'Dimitri', prepaid: 0, requests: 1 },
    { name: 'Eleanor', prepaid: 20_000, requests: 3 },
  ].map((one) => ({ ...one, key: join(folder, one.name), id: openIdentity(join(folder, one.name)).id }));
  const operator = ['--federation', folder];
  const file = join(folder, 'coop.yaml');
  const table = join(folder, 'coop-members.csv');
  const exportMembers = (...more: string[]) =>
    cli('cluster', 'export', file, '--members', ...more, ...operator);
  let federation: Federation;

  before(async () => {
    // Two gateways store each account, so no single one of the three is sure to have all.
    const nodes = ['one', 'two', 'three'].map((name, i) =>
      pilotNode(
        `france/${name}`,
        'eu/fr',
        i === 0 ? ['gateway', 'index', 'compute'] : ['gateway'],
        i === 0 ? ['near'] : [],
      ),
    );
    const pilot = withLongTimeouts(pilotOf(nodes));
    const parameters = { ...pilot.parameters, lifelineRequests: 2, billingMonthUs: monthWithTimeLeft() };
    federation = await startFederation({ ...pilot, parameters }, { folder });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  it('is refused before the first tariff', async () => {
    const { code, output } = await exportMembers();
    expect([code, existsSync(file)], output).to.deep.equal([1, false]);
    expect(output).to.contain('no tariff is in force');
  });

  it("simulates to each member's real charge, and identifies nobody", async () => {
    const prices = '--fixed 3.50EUR --lifeline 2 --block 30=0.41EUR --block 0.97EUR'.split(' ');
    await eventually('a tariff', () => must('ledger', 'tariff', ...prices, ...operator), WAIT_MS);
    for (const { id, name, prepaid } of members) {
      await must('ledger', 'subscribe', id, '--prepaid', String(prepaid), ...operator);
      await must('ledger', 'name', id, name, ...operator);
    }
    const real: number[] = [];
    for (const { key, requests } of members) {
      const member = ['--owner', key, '--federation', folder];
      await eventually('the account', () => must('account', ...member), WAIT_MS);
      for (let i = 0; i < requests; i++) {
        const words = ['ask', `Secret${' river'.repeat(3 * i + 1)}?`, '--model', 'near', '--region', 'eu'];
        await eventually('an answer', () => must(...words, ...member), WAIT_MS);
      }
    }
    // A record takes a moment to reach both gateways, so the bills and the export are read again until they agree.
    const { output } = await eventually(
      'the simulated bills',
      async () => {
        real.length = 0;
        for (const { key } of members) {
          await must('receipts', '--fetch', '--owner', key, '--federation', folder);
          real.push(
            JSON.parse((await must('bill', '--json', '--owner', key, '--federation', folder)).out)
              .billedMicros,
          );
        }
        const ran = await exportMembers('--force');
        expect(ran.code, ran.output).to.equal(0);
        expect(simulateBills(file)).to.deep.equal(real.toSorted(ascending));
        return ran;
      },
      WAIT_MS,
    );
    expect(new Set(real).size, 'the heavy users pay different charges').to.be.at.least(3);
    expect(output).to.contain('5 members').and.to.contain('personal data').and.to.contain('covers only');

    const rows = readFileSync(table, 'utf8').trim().split('\n').slice(1);
    expect(rows.join('')).to.match(/^[\d,]+$/);
    const requests = rows.map((row) => Number(row.split(',')[1]));
    expect(requests).to.deep.equal(requests.toSorted(ascending));
    expect(statSync(table).mode & 0o077).to.equal(0);
    const scenario = readFileSync(file, 'utf8');
    expect(scenario).to.contain('personal data');
    for (const secret of ['Secret', ...members.flatMap(({ name, id }) => [name, id.slice(0, 8)])])
      expect(scenario).not.to.contain(secret);
    const run = await must('run', file, '--json', '--out', join(folder, 'run'));
    expect(JSON.parse(run.out).warnings).to.deep.equal([]);
  });

  it("leads to a board's page by the commands of the guide", () => {
    const guide = join(folder, 'guide');
    mkdirSync(guide);
    followGuide('watershed', guide, (line) => line.replace(/--gateway .*/, operator.join(' ')));
    const [tariffs, governance] = blocksOf('yml');
    const exported = readFileSync(join(guide, 'pilot.yaml'), 'utf8');
    writeFileSync(
      join(guide, 'coop.yaml'),
      `${exported.replace('  # tariffs:\n', tariffs!.replace(/^(?=.)/gm, '  '))}\n${governance}`,
    );
    const [run] = followGuide('npx watershed', guide);
    expect(run).to.contain('Equal revenue');
    expect(readBoardData(guide)).to.contain('metered');
  });

  it('refuses a month without bills, and an existing file', async () => {
    expect((await exportMembers('--force', '--month', '3')).output).to.contain('expected a month from');
    expect((await exportMembers()).output).to.contain('already exists');
  });

  it('says what is missing, also in the scenario, while a gateway is down', async () => {
    await federation.kill('france/three');
    const { code, output } = await exportMembers('--force');
    expect(code, output).to.equal(75);
    expect(output).to.match(/The table may lack requests: .*three/);
    expect(loadScenario(file).about).to.match(/The table may lack requests: .*three/);
  });
});

describeLong('the export of a pilot with a year of bills', function () {
  this.timeout(600_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('takes a calendar month that has ended, and simulates to the bills in the ledger', async () => {
    const gateway = await AgedGateway.create(hosts, 'town', {
      records: 60_000,
      accounts: 3,
      signedAccounts: 0,
    });
    await gateway.start();
    const file = join(hosts.root, 'coop.yaml');
    const operator = ['--key', hosts.key('town-1'), ...gateway.host.gateway];
    const words = ['cluster', 'export', file, '--members', '--force', ...operator];
    let ran = await cli(...words);
    // The gateway marks its bills until it has caught up.
    if (ran.code === 75) ran = await eventually('a complete export', () => must(...words), WAIT_MS);
    const { code, output } = ran;
    expect(code, output).to.equal(0);
    expect(output).not.to.contain('covers only');
    const [, year, month] = / in (\d{4})-(\d\d)\./.exec(output)!.map(Number);
    const number = 12 * (year! - 1970) + month! - 1;
    type Ledger = { bills: { about: string; entries: { micros: number }[] }[] };
    const { bills } = await gateway.read<Ledger>('/v1/ledger');
    const real = bills
      .filter(({ about }) => about.endsWith(` ${number}`))
      .map(({ entries }) => entries[0]!.micros);
    expect(new Set(real).size).to.equal(3);
    expect(simulateBills(file)).to.deep.equal(real.sort(ascending));
  });
});
