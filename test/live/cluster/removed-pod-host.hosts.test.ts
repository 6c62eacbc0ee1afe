import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { readTrustReport } from '../../../live/client/trust-view.ts';
import { statusOf } from '../../../live/host/status.ts';
import { itLong } from '../../support/long.ts';
import { admit, cli, eventually, Hosts, must, type Ran } from '../hosts.ts';
import { resubmitAt } from '../support/reopen.ts';

// The lower id breaks ties between pod hosts, so only its removal costs their majority.
for (const breaksTies of [true, false])
  describe(`a cluster whose operator has removed the pod host with the ${breaksTies ? 'lower' : 'higher'} id`, function () {
    this.timeout(300_000);
    const hosts = new Hosts();
    after(() => hosts.close());

    (breaksTies ? it : itLong)(
      'R6.2-2: gives the owner a qualified certificate that names the host',
      async () => {
        const [low, high] = ['one', 'two']
          .map((name) => hosts.key(name))
          .sort((left, right) => readIdentity(left).id.localeCompare(readIdentity(right).id));
        renameSync(breaksTies ? high : low, join(hosts.root, 'gate'));
        renameSync(breaksTies ? low : high, join(hosts.root, 'doomed'));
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
        await eventually('a German pod', () =>
          must('pod', 'create', 'letters', '--home', 'eu/de', ...inGermany),
        );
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
        const expectWarnings = ({ output }: Ran): void => {
          expect(output, output)
            .to.contain('leaves no pod host in eu/de')
            .and.contain('may lose the contents of 1 pod that')
            .and.not.contain('key hosts');
          expect(/pod hosts without a majority, so sharing.* stop/.test(output), output).to.equal(breaksTies);
        };
        const removal = ['propose', 'Removal', '--remove-node', id, '--yes', ...operator];
        await eventually('the refusal', async () => {
          const refused = await cli(...removal);
          expectWarnings(refused);
          expect(refused.output).to.match(/Nothing was signed.*node leave.*--lose-data/);
          expect(refused.code).to.equal(1);
        });
        expect((await must('decisions', ...operator)).output).not.to.contain('Removal');
        // With --lose-data, only the remaining host is asked, and it learns of the pod in the background.
        await eventually("the remaining host's prediction", async () => {
          const { removal: effects } = await readTrustReport(gate.url, readIdentity(keys[0]!), [id]);
          expect(effects?.pods).to.have.length(1);
        });
        const proposed = await must(...removal, '--lose-data');
        expectWarnings(proposed);
        expect(proposed.output).to.contain('are given up').and.contain('the removal is permanent if');
        const { output: voted } = await eventually('voting', () =>
          must('vote', 'Removal', 'yes', '--yes', ...operator),
        );
        expect(voted).to.contain('leaves no pod host in eu/de');
        await eventually('the decision', async () =>
          /passed +Removal.*the removal is permanent/.test((await must('decisions', ...operator)).output),
        );
        await eventually(
          'the status of the removed host',
          async () => {
            const { output } = await cli('node', 'status', doomed.folder);
            expect(output, output).to.contain('keep its folder').and.not.contain('erase');
          },
          60_000,
        );
        await must('propose', 'Confirm', '--confirm', '1', '--yes', ...operator);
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
          expect(JSON.stringify(problems)).not.to.match(/key hosts|unconfirmed decision/);
          expect(JSON.stringify(problems).includes('The pod hosts have no majority')).to.equal(breaksTies);
          expect(notes.find(({ code }) => code === 'no-eligible-host')?.message).to.contain('1 pod');
        });
        await eventually('another API key', () => must('key', 'create', 'phone', ...owner));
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
        await resubmitAt(gate, cluster.keys);
        await eventually('the API key', async () =>
          expect((await must('key', 'list', ...owner)).output).to.match(/active.*laptop/),
        );
        const { output: placed } = await eventually('a policy that the removed host cannot confirm', () =>
          must('pod', 'policy', 'letters', '--allow', 'eu', ...owner),
        );
        expect(placed).to.contain('confirmed by every current pod host').and.to.contain('france/doomed');
      },
    );
  });
