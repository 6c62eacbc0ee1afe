import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import { checkUserPort } from '../../../live/http/access/user-listener.ts';
import type { LiveConfig } from '../../../live/node/config.ts';
import { itLong } from '../../support/long.ts';
import { admit, cli, eventually, Hosts, type Cluster, type Host } from '../hosts.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';

/** The tests share one cluster, and each builds on the one before. */
describe("the advice on a pilot's first day", function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  const home = process.cwd();
  let server: ScriptedServer;
  let paris: Host;
  let cluster: Cluster;
  const runAs = (key: string, line: string) => cli(...line.split(' '), ...paris.gateway, '--key', key);
  const run = (line: string) => runAs(cluster.keys[0]!, line);

  before(async () => {
    // Ledger commands and `apply` write their files to the current folder.
    process.chdir(hosts.root);
    server = await ScriptedServer.start();
    server.onProbe = (response) => response.end(JSON.stringify({ data: [{ id: 'smollm2:135m' }] }));
    const model = ['--model', `europe/assistant=${server.url}`, '--upstream-model', 'smolm2'];
    paris = await hosts.init('paris', 'gateway,index,compute', ...model);
    cluster = await hosts.form('europe', [paris.start()]);
  });
  after(async () => {
    process.chdir(home);
    await hosts.close();
    await server.stop();
  });

  it('notes a model name that the upstream does not list', async () => {
    await eventually('the first probe', async () => {
      const { output } = await cli('node', 'status', paris.folder);
      expect(output).to.contain('europe/assistant: up');
      expect(output).to.match(/note: .* does not list "smolm2".* "smollm2:135m"/);
    });
  });

  it('suggests a tariff with an invitation, until there is one', async () => {
    const { output } = await run('ledger invite Vic');
    expect((await run('ledger tariff --fixed 3.50EUR')).code).to.equal(0);
    expect(output).to.contain('watershed ledger tariff');
    expect((await run('ledger invite Uma')).output).not.to.contain('ledger tariff');
  });

  it('does not tell a sole host that others have its records', async () => {
    const { output } = await cli('node', 'status', paris.folder);
    expect(output).to.contain('no usage record exists only here').and.not.contain('other gateways');
    expect(output).to.match(/Safe to stop: yes.* only node/);
  });

  it('does not say that no node answers if its certificate is rejected', () => {
    // This process already trusts the certificate.
    const words = ['cluster', 'sign', '--gateway', paris.url, '--key', cluster.keys[0]!];
    const { stderr } = spawnSync(process.execPath, [paris.program, ...words], { encoding: 'utf8' });
    expect(stderr).to.contain(`cannot trust the server at ${paris.url}`);
  });

  it('names the file that sets a taken user port', async () => {
    const holder = createServer().listen(0, '127.0.0.1');
    await once(holder, 'listening');
    const users = { host: '127.0.0.1', port: (holder.address() as AddressInfo).port };
    const message = await checkUserPort({ users } as LiveConfig).catch(String);
    holder.close();
    expect(message).to.contain('users.port in node.yaml');
  });

  describe('for co-founders', () => {
    const keys = { Bo: join(hosts.root, 'bo'), Cy: join(hosts.root, 'cy') };

    itLong('accepts applications without accounts, and chooses a free validator for each', async () => {
      for (const name of ['lyon', 'berlin']) await admit(cluster, (await hosts.init(name, 'index')).start());
      const waived = '--rule membership.endsEarly=yes --rule membership.probation=0s';
      await eventually('the charter', async () => {
        const { output } = await run(`cluster sign --approve charter --validator paris ${waived}`);
        expect(output).to.contain('in force');
      });
      for (const [name, key] of Object.entries(keys)) {
        await runAs(key, `apply ${name}.json --name ${name} --validator lyon`);
        await runAs(key, `apply ${name}-free.json --name ${name}`);
      }
      const tooMany = await run('propose Free --admit Bo-free.json --admit Cy-free.json --threshold 4');
      expect(tooMany.output).to.contain('requires 4 signatures, but leaves only 3');
    });

    itLong('gives a working command if two applicants have the same validator', async () => {
      const remedy = /Cy must apply again.* watershed (apply NEW_FILE --name Cy --validator \w+)/;
      const together = await run('propose Both --admit Bo.json --admit Cy.json');
      expect(together.output).to.match(remedy);
      expect((await runAs(keys.Cy, 'apply Cy.json --name Cy')).output).to.contain('delete it');

      await run('propose Bo --admit Bo.json');
      await run('vote Bo yes');
      const later = await eventually("Bo's admission", async () => {
        const ran = await run('propose Cy --admit Cy.json');
        expect(ran.output).to.contain("Bo's validator");
        return ran;
      });
      expect([together.code, later.code]).to.deep.equal([64, 1]);
      await runAs(keys.Cy, remedy.exec(later.output)![1]!.replace('NEW_FILE', 'again.json'));
      expect((await run('propose Cy --admit again.json')).code).to.equal(0);
    });
  });
});
