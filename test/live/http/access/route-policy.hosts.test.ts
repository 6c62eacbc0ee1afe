import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../../live/base/identity.ts';
import { eventually, Hosts, must, type Host } from '../../hosts.ts';
import { routesClosedTo, routeCalls, type Caller } from '../../support/route-calls.ts';

describe('the route policy in a cluster of three nodes', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  let gate: Host;
  let doomed: Host;
  let keys: string[];
  const { call, expectRefused, close } = routeCalls(() => gate);
  const asOperator = (i = 0) => ['--key', keys[i]!, ...gate.gateway];

  before(async () => {
    gate = await hosts.init('gate', 'gateway,index,bridge,pod-host');
    const third = await hosts.init('third', 'index');
    doomed = await hosts.init('doomed', 'index,bridge');
    ({ keys } = await hosts.form('france', [gate, third, doomed], { operators: 3, threshold: 2 }));
  });
  after(async () => {
    close();
    await hosts.close();
  });

  it('limits a member to its routes', async () => {
    await expectRefused({ tlsKey: readIdentity(doomed.folder) }, 403, routesClosedTo('member'));
  });

  it('refuses a removed operator and a removed node', async () => {
    const operator = readIdentity(keys[2]!);
    const node = readIdentity(doomed.folder);
    const isServed = async (caller: Caller) => (await call('GET /v1/decisions', caller)).status === 200;
    expect([await isServed({ signer: operator }), await isServed({ tlsKey: node })]).to.deep.equal([
      true,
      true,
    ]);
    const charter = join(hosts.root, 'charter.json');
    const validators = ['gate', 'third', 'doomed'].flatMap((name) => ['--validator', name]);
    await must('charter', charter, ...validators, ...asOperator());
    for (const i of [0, 1, 2]) await must('charter', charter, '--sign', ...asOperator(i));
    const changes = ['--remove', '3', '--remove-node', node.id, '--track', 'emergency'];
    await eventually('proposing', () => must('propose', 'Removals', ...changes, ...asOperator()));
    for (const i of [1, 0])
      await eventually('voting', () => must('vote', 'Removals', 'yes', ...asOperator(i)));
    await eventually(
      'the removals',
      async () => !(await isServed({ signer: operator })) && !(await isServed({ tlsKey: node })),
    );
    for (const identity of [operator, node]) {
      await expectRefused({ signer: identity }, 403);
      await expectRefused({ tlsKey: identity }, 403);
    }
  });

  it('drops the removed bridge from the cluster record with a renewal', async () => {
    const isListed = () => {
      const { record } = JSON.parse(readFileSync(join(gate.folder, 'documents.json'), 'utf8'));
      return JSON.stringify(record).includes(doomed.id);
    };
    expect(isListed()).to.equal(true);
    for (const i of [0, 1])
      await eventually('signing', () => must('cluster', 'sign', '--approve', 'renewal', ...asOperator(i)));
    await eventually('the new record', () => !isListed());
  });
});
