import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { statusOf } from '../../../live/host/status.ts';
import { admit, cli, eventually, Hosts, must, type Ran } from '../hosts.ts';

describe('a cluster whose operator has removed a pod host', function () {
  this.timeout(300_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('R6.2-2: gives the owner a qualified certificate that names the host', async () => {
    const gate = await hosts.init('gate', 'gateway,index,pod-host');
    const doomed = await hosts.init('doomed', 'gateway,pod-host', '--region', 'eu/de');
    const cluster = await hosts.form('france', [gate, doomed], { operators: 1, threshold: 1 });
    const { keys } = cluster;
    const operator = ['--key', keys[0]!, ...gate.gateway];
    const owner = ['--owner', keys[0]!, ...gate.gateway];
    await eventually('the pod', () =>
      must('pod', 'create', 'diary', '--home', 'eu/fr', '--allow', 'eu', ...owner),
    );
    await eventually('a replica on each host', async () => {
      await must('pod', 'write', 'diary', gate.ca, ...owner);
      return /france\/doomed/.test((await must('pod', 'where', 'diary', ...owner)).output);
    });
    const inGermany = ['--owner', keys[0]!, ...doomed.gateway];
    await eventually('a German pod', () => must('pod', 'create', 'letters', '--home', 'eu/de', ...inGermany));
    await eventually('its contents', () => must('pod', 'write', 'letters', gate.ca, ...inGermany));
    await eventually('the note on its only replica', async () =>
      expect((await cli('node', 'status', doomed.folder)).output).to.contain(
        'note: This host has the only replica of 1 pod',
      ),
    );
    await eventually('an API key', () => must('key', 'create', 'laptop', ...owner));
    const charter = join(hosts.root, 'charter.json');
    await must('charter', charter, '--validator', 'gate', ...operator);
    await must('charter', charter, '--sign', ...operator);
    const { id } = readIdentity(doomed.folder);
    const expectWarnings = ({ output }: Ran): void =>
      void expect(output, output)
        .to.match(/removing france\/doomed leaves the key hosts without a majority.*node reset-majority/)
        .and.to.contain('leaves no pod host in eu/de')
        .and.to.contain('may lose the contents of 1 pod')
        .and.to.match(/first admit another host.*node leave/);
    // Repeating a proposal signs nothing new, but repeats the warnings.
    await eventually('the warnings', async () =>
      expectWarnings(await must('propose', 'Removal', '--remove-node', id, ...operator)),
    );
    const { output: voted } = await eventually('voting', () => must('vote', 'Removal', 'yes', ...operator));
    expect(voted).to.contain('leaves no pod host in eu/de');
    await eventually('the decision', async () =>
      /passed +Removal/.test((await must('decisions', ...operator)).output),
    );
    // The certificate is qualified only if the host does not confirm the deletion.
    await doomed.stop();
    const { output: printed } = await eventually('the deletion', () =>
      must('pod', 'delete', 'diary', ...owner),
    );
    expect(printed, printed).to.contain(
      'may still hold a copy: france/doomed qualified certificate by france/gate',
    );
    expect((await must('pod', 'list', ...owner)).output).to.contain(
      'diary  deleted from all but the former pod hosts',
    );

    await eventually('the predicted effects', async () => {
      const { problems, notes } = await statusOf(gate.folder);
      expect(JSON.stringify(problems)).to.contain('The key hosts have no majority');
      expect(notes.find(({ code }) => code === 'no-eligible-host')?.message).to.contain('1 pod');
    });
    await eventually('the explanation of the lost pod', async () => {
      const { code, output } = await cli('pod', 'read', 'letters', ...owner);
      expect(output).to.contain('no pod host has contents of letters').and.to.contain('Write it again');
      expect(output).not.to.contain('Try again later');
      expect(code).to.equal(75);
    });
    const { out: inventory } = await eventually('the inventory', () =>
      must('ledger', 'pods', readIdentity(keys[0]!).id, ...operator),
    );
    expect(inventory).to.match(/stored +0 /);

    const untrusted = await hosts.init('untrusted', 'pod-host', '--region', 'eu/de');
    await admit(cluster, untrusted, 'peer');
    await eventually('the new host', async () =>
      (await must('pod', 'hosts', ...operator)).output.includes('untrusted'),
    );
    const { notes } = await statusOf(gate.folder);
    expect(
      notes.map(({ code }) => code),
      'a host that may not store the pod',
    ).to.include('no-eligible-host');

    await must('node', 'reset-majority', gate.folder, '--yes');
    const { output: placed } = await eventually('a policy that the removed host cannot confirm', () =>
      must('pod', 'policy', 'letters', '--allow', 'eu', ...owner),
    );
    expect(placed).to.contain('confirmed by every current pod host').and.to.contain('france/doomed');
  });
});
