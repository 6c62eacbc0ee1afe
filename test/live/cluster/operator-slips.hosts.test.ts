import { join } from 'node:path';
import { expect } from 'chai';
import { cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';

const DOWN = 'https://127.0.0.1:1';

describe('the commands of an operator of a peered cluster', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  let town: Cluster, lab: Cluster;
  let door: Host;
  let byAnn: string[];
  after(() => hosts.close());

  before(async () => {
    door = await hosts.init('door', 'gateway,index,bridge,pod-host');
    town = await hosts.form('town', [door]);
    lab = await hosts.form('lab', [await hosts.init('gpu', 'gateway,index,bridge')]);
    await peer(town, lab, '--import', 'lab/chta', '--price', '2EUR');
    byAnn = ['--key', town.keys[0], ...door.gateway];
  });

  it('use the first gateway of a list that answers', async () => {
    const options = ['--key', town.keys[0], '--gateway', `${DOWN},${door.url}`, '--ca', door.ca];
    for (const words of [
      ['cluster', 'sign'],
      ['cluster', 'invite'],
      ['cluster', 'peer'],
      ['cluster', 'peer', '--invite'],
      ['cluster', 'dashboard'],
      ['cluster', 'export', join(hosts.root, 'town.yaml')],
      ['pod', 'hosts'],
    ]) {
      const { code, output } = await cli(...words, ...options);
      expect(code, `${words.join(' ')}: ${output}`).to.equal(0);
    }
  });

  it('name a missing key folder, which may have held the gateway', async () => {
    for (const line of ['ledger settle', 'decisions', 'cluster sign']) {
      const { code, output } = await cli(...line.split(' '), '--key', join(hosts.root, 'elsewhere'));
      expect(output, line).to.contain('there is no key in');
      expect(code).to.equal(64);
    }
  });

  it('say that `model list` ignores a name in --node', async () => {
    expect((await must('model', 'list', '--node', 'nosuch', ...byAnn)).output).to.contain('has no effect');
    for (const options of [byAnn, ['--node', door.folder]])
      expect((await must('model', 'list', ...options)).output).not.to.contain('has no effect');
  });

  it('lead from a mistyped import to new terms', async () => {
    await eventually('the remedy', async () => {
      const { output } = await cli('node', 'status', door.folder);
      expect(output).to.match(/lab does not offer it now.*watershed cluster peer lab --import/);
    });
  });

  it('warn both clusters if new terms drop the price', async () => {
    const warning = /warning: .*lab's models .*free of charge, instead of 2.00 EUR/;
    const offer = (...words: string[]) =>
      must('cluster', 'peer', 'lab', '--import', 'all', ...words, ...byAnn);
    expect((await offer('--price', '2EUR')).output).not.to.contain('warning');
    expect((await offer()).output).to.match(warning);
    await eventually('the offer', async () => {
      const { output } = await must('cluster', 'sign', '--key', lab.keys[0], ...lab.hosts[0].gateway);
      expect(output).to.match(warning);
    });
  });

  it('warn of a change of price', async () => {
    const { output } = await must('cluster', 'peer', 'lab', '--import', 'all', '--price', '3EUR', ...byAnn);
    expect(output).to.match(/warning: .*lab's price from 2.00 EUR to 3.00 EUR/);
    expect(output).not.to.contain("town's price");
  });

  it('mark the debts at a restarted bridge until it has compared them with the partner', async () => {
    const readMark = async () =>
      JSON.parse((await must('ledger', 'settle', '--json', ...byAnn)).out).incomplete;
    await Promise.all([door.stop(), lab.hosts[0].stop()]);
    await door.start().until(true);
    await eventually('the mark', async () =>
      /has not yet compared its records with lab/.test(await readMark()),
    );
    await lab.hosts[0].start().until(true);
    await eventually('its end', async () => (await readMark()) === null);
  });
});
