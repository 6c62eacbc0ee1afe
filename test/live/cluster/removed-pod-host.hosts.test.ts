import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { eventually, Hosts, must } from '../hosts.ts';

describe('a cluster whose operator has removed a pod host', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('R6.2-2: gives the owner a qualified certificate that names the host', async () => {
    const gate = await hosts.init('gate', 'gateway,index,pod-host');
    const doomed = await hosts.init('doomed', 'pod-host');
    const { keys } = await hosts.form('france', [gate, doomed], { operators: 1, threshold: 1 });
    const operator = ['--key', keys[0]!, ...gate.gateway];
    const owner = ['--owner', keys[0]!, ...gate.gateway];
    await eventually('the pod', () => must('pod', 'create', 'diary', '--home', 'eu/fr', ...owner));
    await eventually('a replica on each host', async () => {
      await must('pod', 'write', 'diary', gate.ca, ...owner);
      return /france\/doomed/.test((await must('pod', 'where', 'diary', ...owner)).output);
    });
    const charter = join(hosts.root, 'charter.json');
    await must('charter', charter, '--validator', 'gate', ...operator);
    await must('charter', charter, '--sign', ...operator);
    const { id } = readIdentity(doomed.folder);
    await eventually('proposing', () => must('propose', 'Removal', '--remove-node', id, ...operator));
    await eventually('voting', () => must('vote', 'Removal', 'yes', ...operator));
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
  });
});
