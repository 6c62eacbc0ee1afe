import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { connect } from '../../../live/index.ts';
import { cli, eventually, Hosts, must, type Host, type Ran } from '../hosts.ts';

/** The tests share one cluster, and each builds on the one before. */
describe('signing ledger entries and charters on the board', function () {
  this.timeout(180_000).bail(true);
  const hosts = new Hosts();
  const home = process.cwd();
  let paris: Host, lyon: Host, nice: Host;
  let ann: string, bo: string, cy: string;
  const as = (key: string, host = paris): string[] => [...host.gateway, '--key', key];
  const sign = (key: string, code: string, ...more: string[]) =>
    cli('cluster', 'sign', ...as(key), '--approve', code, ...more);
  const draft = async (...words: string[]) =>
    /--approve (\S+)/.exec((await must('ledger', ...words, ...as(ann))).out)![1]!;
  const ledger = async () => (await must('ledger', ...as(ann))).output;
  function check({ code, output }: Ran, expected: number, text: string): void {
    expect(output).to.contain(text);
    expect(code, output).to.equal(expected);
  }

  before(async () => {
    // Ledger commands write their files to the current folder.
    process.chdir(hosts.root);
    paris = await hosts.init('paris', 'gateway,index');
    lyon = await hosts.init('lyon', 'gateway,index');
    nice = await hosts.init('nice', 'compute', '--address', 'none');
    const { keys } = await hosts.form('france', [paris, lyon, nice], { operators: 3, threshold: 2 });
    [ann, bo, cy] = keys as [string, string, string];
  });
  after(async () => {
    process.chdir(home);
    await hosts.close();
  });
  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.log(hosts.problems());
  });

  let staleCharter: string, staleTariff: string;

  it('enters a tariff whose signatures arrive at different gateways', async () => {
    await eventually('all nodes answer', () => must('charter', 'charter.json', ...as(ann)));
    staleCharter = /^Signed (\S+)\./m.exec(
      (await must('cluster', 'sign', ...as(ann), '--approve', 'charter')).out,
    )![1]!;
    staleTariff = await draft('tariff', '--fixed', '1EUR');
    await must('ledger', 'tariff', '--fixed', '2EUR', '--out', 'stale.json', ...as(ann));
    const code = await draft('tariff', '--fixed', '7.77EUR');
    check(await sign(ann, code), 0, '1 more operator');
    expect(await ledger()).not.to.contain('7.77');
    const signed = await eventually('the draft reaches lyon', () =>
      must('cluster', 'sign', ...as(bo, lyon), '--approve', code),
    );
    expect(signed.output).to.contain('7.77 EUR').and.contain('in the ledger');
    await eventually('the tariff reaches paris', async () => (await ledger()).includes('7.77'));
  });

  it('refuses an earlier draft that would replace the tariff, on the board and in a file', async () => {
    check(await sign(bo, staleTariff), 1, 'would replace the tariff');
    check(await cli('ledger', 'sign', 'stale.json', ...as(bo)), 1, 'would replace the tariff');
  });

  it('refuses an earlier charter that would cancel the tariff, on the board and as a file', async () => {
    check(await sign(bo, staleCharter), 1, 'would cancel the tariff');
    check(await cli('charter', 'charter.json', '--sign', ...as(ann)), 1, 'would cancel the tariff');
    for (const key of [ann, bo, cy]) await must('charter', 'charter.json', '--sign', '--key', key);
    check(await cli('charter', 'charter.json', ...as(cy)), 1, 'would cancel the tariff');
    expect(await ledger()).to.contain('7.77');
  });

  it('refuses a charter until a tariff for a later date is reversed', async () => {
    const from = new Date(Date.now() + 90 * 86_400_000).toISOString().slice(0, 10);
    check(await sign(bo, await draft('tariff', '--fixed', '8EUR', '--from', from)), 0, 'in the ledger');
    const refused = await sign(ann, 'charter');
    check(refused, 1, 'reverse that tariff');
    const entry = /tariff (\w+); reverse/.exec(refused.output)![1]!;
    check(await sign(cy, await draft('reverse', entry)), 0, '8.00 EUR a month');
  });

  it('enters an expense only once, although it was drafted twice and signed as a file', async () => {
    const spend = ['spend', '4EUR', 'operations', '--to', 'City Power', '--on'];
    const day = new Date().toISOString().slice(0, 10);
    const code = await draft(...spend, `${day} 00:01`);
    const file = readdirSync('.').find((name) => name.startsWith('spending-'))!;
    const twin = await draft(...spend, `${day} 00:02`);
    await must('ledger', 'sign', file, ...as(bo));
    check(await sign(cy, code), 1, 'no pending item');
    check(await sign(cy, twin), 1, 'already entered');
  });

  it('adopts a charter with custom rules, of which one signature is given offline', async () => {
    check(await cli('cluster', 'sign', ...as(ann), '--ballot', '3d'), 64, 'add --approve charter');
    check(await sign(ann, 'charter', '--validator', 'paris'), 64, 'once per operator');
    check(await sign(ann, 'charter', '--ballot', '3d'), 0, '2 more operators');
    const refused = await sign(bo, 'charter');
    check(refused, 1, 'other rules or validators');
    const code = /--approve (\S+)/.exec(refused.output)![1]!;
    check(await sign(bo, code), 0, '1 more operator');
    const tariff = await draft('tariff', '--fixed', '7.80EUR');
    await must('cluster', 'sign', '--folder', paris.folder, '--export', 'waiting.json');
    await must('cluster', 'sign', 'waiting.json', '--key', cy, '--approve', code);
    await must('cluster', 'sign', 'waiting.json', '--folder', paris.folder);
    check(await sign(ann, 'charter'), 1, 'already has a charter');
    check(await sign(bo, tariff), 1, 'put it to a vote');
    expect(await ledger()).to.contain('7.77');
  });

  it('makes the first decision under that charter while a validator is down', async () => {
    await lyon.stop('SIGKILL');
    await must('propose', 'Five tries', '--set', 'retries=5', '--track', 'emergency', ...as(ann));
    for (const key of [ann, bo]) await must('vote', 'Five tries', 'yes', ...as(key));
    await eventually('the decision', () => must('decisions', '1', ...as(ann)), 90_000);
  });

  it('trusts only the certificate that a gateway invitation names, even with --ca', async () => {
    const line = (await must('cluster', 'invite', paris.folder, '--client')).out.trim();
    const wrong = line.replace(/:[\w-]+@/, `:${'A'.repeat(43)}@`);
    check(
      await cli('decisions', '--gateway', wrong, '--ca', paris.ca, '--key', ann),
      1,
      'does not match the invitation',
    );
    check(await cli('cluster', 'certificate', '--gateway', wrong), 1, 'does not match the invitation');
    const wrapped = `"${line.slice(0, 40)}\r\n ${line.slice(40)}"`;
    await must('decisions', '--gateway', wrapped, '--ca', lyon.ca, '--key', ann);
    const { out } = await must('cluster', 'certificate', '--gateway', line);
    expect(out.replace(/\s/g, '')).to.equal(readFileSync(paris.ca, 'utf8').replace(/\s/g, ''));
    expect((await (await connect({ gateway: line, key: ann })).members())[0]!.id).to.equal(paris.id);
    expect(await connect({ gateway: line.slice(0, 50), key: ann }).catch(String)).to.contain('whole line');
  });

  it('prints the certificate of a saved gateway', async () => {
    const line = (await must('cluster', 'invite', paris.folder, '--client')).out.trim();
    const key = join(hosts.root, 'with-gateway');
    await must('cluster', 'key', key, '--save-gateway', line);
    const { out } = await must('cluster', 'certificate', '--key', key);
    expect(out.replace(/\s/g, '')).to.equal(readFileSync(paris.ca, 'utf8').replace(/\s/g, ''));
  });

  it('creates no folder if `node start` gets a damaged invitation or a misplaced option', () => {
    const folder = join(hosts.root, 'metz');
    const start = [paris.program, 'node', 'start', folder, '--region', 'eu', '--address', 'none'];
    const run = (...words: string[]) =>
      spawnSync(process.execPath, [...start, ...words], { encoding: 'utf8', timeout: 60_000 }).stderr;
    expect(run('--join', 'watershed-join:abc')).to.contain('incomplete or mistyped');
    expect(run('--threshold', '2')).to.contain('only for use with --found');
    expect(existsSync(folder)).to.equal(false);
  });
});
