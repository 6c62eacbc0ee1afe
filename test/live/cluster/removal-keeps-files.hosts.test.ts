import { join } from 'node:path';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { itLong } from '../../support/long.ts';
import { admit, cli, eventually, Hosts, must, type Cluster, type Host, type Ran } from '../hosts.ts';

describe('the removal of pod hosts that have the last replicas', function () {
  this.timeout(240_000).bail(true);
  const hosts = new Hosts();
  let cluster: Cluster;
  let paris: Host, berlin: Host, bonn: Host;
  after(() => hosts.close());

  const asOperator = (...words: string[]): Promise<Ran> =>
    cli(...words, '--key', cluster.keys[0], ...paris.gateway);
  const asOwner = (at: Host, ...words: string[]): Promise<Ran> =>
    eventually(words.join(' '), () => must(...words, '--owner', cluster.keys[0], ...at.gateway));
  const remove = (title: string, ...words: string[]): Promise<Ran> =>
    asOperator('propose', title, '--yes', '--remove-node', ...words);
  const expectRefusal = ({ code, output }: Ran): void => {
    expect(output).to.contain('may lose the contents of 1 pod that').and.contain('--lose-data');
    expect(code).to.equal(1);
  };
  const expectSuccess = ({ code, output }: Ran): void => void expect(code, output).to.equal(0);

  async function pass(title: string): Promise<void> {
    expectSuccess(await asOperator('vote', title, 'yes', '--yes'));
    await eventually(title, async () =>
      expect((await asOperator('decisions')).output).to.match(new RegExp(`passed +${title}`)),
    );
  }

  itLong('R8.2-13: is refused until the file has moved, and ignores a pod without contents', async () => {
    paris = await hosts.init('paris', 'gateway,index,pod-host');
    berlin = await hosts.init('berlin', 'gateway,pod-host', '--region', 'eu/de');
    cluster = await hosts.form('town', [paris, await hosts.init('lyon', 'pod-host'), berlin]);
    const rules = ['--rule', 'membership.endsEarly=yes'];
    expectSuccess(
      await asOperator('cluster', 'sign', '--approve', 'charter', '--validator', 'paris', ...rules),
    );
    for (const pod of ['letters', 'empty']) await asOwner(berlin, 'pod', 'create', pod, '--home', 'eu/de');
    await asOwner(berlin, 'pod', 'write', 'letters', paris.ca);
    expectRefusal(await remove('Berlin', 'berlin'));

    bonn = await hosts.init('bonn', 'gateway,pod-host', '--region', 'eu/de');
    await admit(cluster, bonn);
    await eventually('the move', async () => expectSuccess(await remove('Berlin', 'berlin')));
    expect((await asOwner(paris, 'pod', 'where', 'letters')).output).to.match(/bonn +eu\/de +1 version/);
  });

  itLong('counts the hosts of one proposal, and those of open proposals, together', async () => {
    expectRefusal(await remove('Both', 'berlin', '--remove-node', 'bonn'));
    const second = await remove('Bonn', 'bonn');
    expectRefusal(second);
    expect(second.output).to.match(/the open removal of \S*berlin/);
    expectSuccess(await asOperator('vote', 'Berlin', 'no'));
    expectSuccess(await remove('Other', 'bonn'));
    expectSuccess(await asOperator('vote', 'Other', 'no'));
    expectSuccess(await remove('Second try', 'berlin'));
    await pass('Second try');
    await berlin.stop();
    await eventually("berlin's retirement", async () =>
      expect((await remove('Bonn', 'bonn')).output).not.to.contain('without a majority'),
    );
  });

  itLong('knows the files of a dead host, whose loss the command in the status names', async () => {
    await bonn.stop('SIGKILL');
    const command = await eventually('the status', async () => {
      const remedies = (await statusOf(paris.folder)).problems.map(({ remedy }) => remedy);
      const advice = /gives up the files.*: watershed (propose .*)$/m.exec(remedies.join('\n'));
      return advice?.[1] ?? expect.fail(remedies.join('\n'));
    });
    expectRefusal(await remove('Bonn', 'bonn'));
    expectSuccess(await asOperator(...command.split(' '), '--yes'));
    await pass('Remove');
  });

  itLong('is undone by a readmission, which brings the file back', async () => {
    expectSuccess(await asOperator('propose', 'Return', '--readmit-node', 'bonn'));
    await pass('Return');
    await bonn.start().until(true);
    await asOwner(bonn, 'pod', 'read', 'letters', '--out', join(hosts.root, 'letters.txt'));
  });
});
