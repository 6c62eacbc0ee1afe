import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'chai';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

/** The tests share one cluster, and each builds on the one before. */
describe('the next steps that a sole operator is shown', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  const home = process.cwd();
  const ann = hosts.key('ann');
  let paris: Host;
  const run = (line: string) => cli(...line.split(' '), ...paris.gateway, '--key', ann);

  before(async () => {
    // Ledger commands write their files to the current folder.
    process.chdir(hosts.root);
    paris = await hosts.init('paris', 'gateway,index');
    const words = ['node', 'start', paris.folder, '--found', 'europe', '--operators', ann];
    paris.process = spawn(process.execPath, [paris.program, ...words], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    paris.process.stderr!.on('data', (data: Buffer) => (paris.log += data.toString()));
    await eventually('the hint', () => /--approve \S+\n/.test(paris.log), 100_000);
  });
  after(async () => {
    process.chdir(home);
    await hosts.close();
  });

  it('admit the founding node as verified, whichever command has founded the cluster', async () => {
    expect(paris.log).to.contain(`cluster sign --approve ${paris.fingerprint}=verified\n`);
    const other = await hosts.init('other', 'gateway');
    const { output } = await must('cluster', 'found', other.folder, '--name', 'lab', '--operators', ann);
    expect(output).to.contain(`--approve ${other.fingerprint}=verified`);
  });

  it('lead to a promotion, not to an invitation, while no gateway is verified', async () => {
    const { output } = await run(`cluster sign --approve ${paris.fingerprint}`);
    expect(output).to.contain('watershed trust attest paris --level verified');
    expect(output).not.to.contain('ledger invite');
  });

  it('warn of an invitation to a gateway that is not verified', async () => {
    await paris.until(true);
    await eventually('the warning', async () => {
      expect((await run('ledger invite Vic')).output).to.match(/warning: .*trust attest \S*paris/);
    });
  });

  it("state an admitted node's current level, and how to change it", async () => {
    const repeat = (level: string) => run(`cluster sign --approve ${paris.fingerprint}=${level}`);
    const { code, output } = await repeat('verified');
    expect(code).to.equal(1);
    expect(output).to.contain('paris is already admitted, with the trust level peer');
    expect(output).to.contain('watershed trust attest paris --level verified');
    expect((await run('trust attest paris --level verified')).code).to.equal(0);
    expect((await repeat('experimental')).output).to.match(/trust level verified.*trust revoke paris/);
    expect((await run('ledger invite Uma')).output).not.to.contain('trust attest');
  });

  it('state the waits of a default charter', async () => {
    const { output } = await run(`charter ${join(hosts.root, 'draft.json')}`);
    expect(output).to.contain('a further operator needs a vote of 7d, and then cannot vote for 30d');
  });

  it("lead from the tariff to the guide's charter, and then to restoring the waits", async () => {
    const { output } = await run('ledger tariff --fixed 3.50EUR');
    expect(output).to.match(/7d.*30d/);
    const [command] = /cluster sign --approve charter( \\)?( --rule \S+)*/.exec(output)!;
    const signed = (await run(command.replace(' \\', ''))).output;
    expect(signed).to.contain('The charter is in force').and.not.contain('a further operator needs');
    expect(signed).to.contain('--rule membership.endsEarly=no --rule membership.probation=30d');
  });

  it('name the track that can decide a proposal', async () => {
    const { code, output } = await run('propose X --rule membership.probation=1d --track emergency');
    expect(code).to.equal(1);
    expect(output).to.match(/track emergency cannot decide .*1d.*; the track membership can/);
  });
});
