/** One live cluster charges another for requests. Each payment must appear exactly once in both ledgers. */
import { execFile } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { RECORDS_FILE } from '../../../live/devices/stored-format.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { askUntil, makeFolder, removeFolder, until } from '../../live/support/pilot.ts';
import { describeLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const MODEL = 'watershed/hashed-ngrams-v1';
const LIBRARIES = ['regions.yaml', 'models-pilot.yaml'];
const SCENARIO = `
scenario: two
about: Two clusters, of which one has no computer.
duration: 10min
include: [${LIBRARIES}]
templates:
  door: { types: [gateway, index], trust: verified }
  bridge: { types: [bridge], trust: verified }
  helper: { types: [compute], gpuMemory: 2GB, models: [${MODEL}], trust: verified }
clusters:
  france: { region: eu/fr, exports: all, nodes: { door: 1, bridge: 2, helper: 1 } }
  germany: { region: eu/de, nodes: { door: 1, bridge: 1 } }
peerings:
  - { between: [france, germany], price: 1000EUR }
parameters: { billingDay: 30s, billingMonth: 30s }
`;

describeLong('watershed ledger settle', function () {
  this.timeout(300_000);
  const folder = makeFolder();
  let federation: Federation;

  before(async () => {
    for (const name of LIBRARIES)
      copyFileSync(new URL(`../../../scenarios/${name}`, import.meta.url), join(folder, name));
    writeFileSync(join(folder, 'two.yaml'), SCENARIO);
    federation = await startFederation(loadScenario(join(folder, 'two.yaml')), {
      folder: join(folder, 'live'),
    });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  const ledger = (line: string): Promise<string> =>
    new Promise((resolve) => {
      const args = [CLI, 'ledger', ...line.split(' '), '--federation', 'live'];
      execFile(process.execPath, args, { cwd: folder }, (_, out, err) => resolve(out + err));
    });
  const says = (line: string, what: RegExp): Promise<boolean> =>
    until(async () => what.test(await ledger(line)), 120_000);
  const nodeOf = (name: string) => federation.nodes.find((node) => node.name.startsWith(name))!;

  it('R2-9: records a payment once in both ledgers and on the dashboard, even with a bridge down', async () => {
    for (const cluster of ['france', 'germany'])
      expect(await ledger(`--node ${cluster} tariff --fixed 3EUR`)).to.contain(`Entered in ${cluster}`);
    const body = JSON.stringify({ model: MODEL, text: 'Where does the water go?', regions: ['eu'] });
    const question = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const isServed = async (): Promise<boolean> =>
      (await fetch(`${nodeOf('germany/door').url}/v1/ask`, question)).ok;
    expect(await until(isServed, 60_000), 'served').to.equal(true);
    expect(await says('settle', /owes \d/), 'owed').to.equal(true);
    const [debt] = JSON.parse(await ledger('settle --json')).debts;
    expect(debt.cluster).to.equal('germany');
    expect(debt.outstandingMicros).to.be.above(0);
    const listEntries = async (cluster: string): Promise<{ id: string; micros: number }[]> =>
      JSON.parse(await ledger(`settle --entries --json --node ${cluster}`)).debts[0].entries;
    const [entry] = await listEntries('france');
    expect(entry).to.include({ micros: debt.outstandingMicros, state: 'settled', isGiven: true });
    expect((await listEntries('germany'))[0]).to.include({ id: entry!.id, isGiven: false });
    expect(await ledger('settle --entries')).to.match(new RegExp(`Statement 1.*\n +${entry!.id} +served`));

    expect(await ledger('settle germany 0.5EUR --reference 31')).to.contain('0.50 EUR received from');
    expect(await ledger('settle germany 0.5EUR --reference 31')).to.contain('is already entered');
    expect(await says('--node france', /settlement germany +0\.00 +0\.50 +-0\.50/)).to.equal(true);
    expect(await says('--node germany', /settlement france +0\.50 +0\.00 +0\.50/)).to.equal(true);
    await ledger(`--csv books.csv --node ${nodeOf('france/door').url}`);
    expect(readFileSync(join(folder, 'books.csv'), 'utf8')).to.match(/,31,cash,0\.5,,EUR,/);
    const { money } = await federation.source.readMoney();
    const cashOf = (cluster: string): unknown => money.findLast((one) => one.cluster === cluster)!.cashMicros;
    expect(['france', 'germany'].map(cashOf)).to.deep.equal([500_000, -500_000]);

    await ledger('settle germany 0.3EUR --reference wrong');
    expect(await ledger('settle germany 0.3EUR --reverse')).to.contain('0.30 EUR reversed from');
    expect(await ledger('settle germany 0.3EUR --reverse')).to.contain('already entered');

    process.kill(nodeOf('france/bridge').pid!, 'SIGKILL');
    expect(await ledger('settle germany 0.25EUR --reference 32')).to.contain('0.25 EUR received from');
    expect(await says('--node germany', /settlement france +1\.05 +0\.30/)).to.equal(true);
    expect(await says('--node france', /settlement germany +0\.30 +1\.05 +-0\.75/)).to.equal(true);
  });

  it('resubmits a payment from the key folder after every bridge has lost it', async () => {
    const scenario = loadScenario(join(folder, 'two.yaml'));
    const files = federation.nodes
      .filter(({ types }) => types.includes('bridge'))
      .map((bridge) => join(bridge.folder, RECORDS_FILE));
    await federation.stop();
    const backups = files.map((file) => readFileSync(file));
    federation = await startFederation(scenario, { folder: join(folder, 'live') });
    expect(await says('settle germany 0.1EUR --reference 33', /received from/)).to.equal(true);
    await federation.stop();
    files.forEach((file, i) => writeFileSync(file, backups[i]!));
    federation = await startFederation(scenario, { folder: join(folder, 'live') });

    expect(await says('settle', /paid last at .* \(33\)/)).to.equal(true);
    expect(await says('--node germany', /settlement france +1\.15 +0\.30/)).to.equal(true);
  });

  it('keeps the charge for an answer that came just before the federation stopped', async () => {
    const scenario = loadScenario(join(folder, 'two.yaml'));
    await federation.stop();
    removeFolder(join(folder, 'live'));
    federation = await startFederation(scenario, { folder: join(folder, 'live') });
    const question = { model: MODEL, text: 'water', regions: ['eu'] };
    const { body } = await askUntil(nodeOf('germany/door').url, question, ({ status }) => status === 200);
    await federation.stop();
    federation = await startFederation(scenario, { folder: join(folder, 'live') });

    const micros = body['tokens'].context * 1_000_000;
    for (const [cluster, side] of [
      ['france', 'givenMicros'],
      ['germany', 'takenMicros'],
    ]) {
      const isKept = async (): Promise<boolean> => {
        const [{ running, disputed, statements }] = JSON.parse(
          await ledger(`settle --json --node ${cluster}`),
        ).debts;
        return [running, disputed, ...statements].reduce((sum, one) => sum + one[side], 0) === micros;
      };
      expect(await until(isKept, 30_000), cluster).to.equal(true);
    }
  });
});
