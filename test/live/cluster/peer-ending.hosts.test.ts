import { expect } from 'chai';
import { cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';

describe('R5.2-7: `cluster peer --end`', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  let france: Cluster;
  let paris: Host, lyon: Host, madrid: Host;
  let item: string;
  after(() => hosts.close());

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index');
    lyon = await hosts.init('lyon', 'bridge');
    madrid = await hosts.init('madrid', 'gateway,index,bridge');
    france = await hosts.form('france', [paris, lyon], { operators: 2, threshold: 2 });
    await peer({ ...france, hosts: [lyon] }, await hosts.form('spain', [madrid]), '--import', 'all');
    await eventually('the gateway knows the peering', async () => (await listAt(paris)).includes('in force'));
  });

  const listAt = async ({ folder }: Host): Promise<string> =>
    (await must('cluster', 'peer', '--folder', folder)).out;
  const end = (operator: number) =>
    cli('cluster', 'peer', 'spain', '--end', '--yes', '--key', france.keys[operator]!, ...paris.gateway);

  it('does not report success while a signature is missing', async () => {
    const { code, output } = await end(0);
    item = /Signed (\S+)\./.exec(output)![1]!;
    expect([code, output.includes('Nothing has ended yet')], output).to.deep.equal([75, true]);
    expect(await listAt(paris)).to.contain('spain: in force');
  });

  it('ends the peering at home at once, and exits with 75 while the partner is down', async () => {
    await madrid.stop();
    const signed = await cli(
      'cluster',
      'sign',
      '--approve',
      item,
      '--yes',
      '--key',
      france.keys[1]!,
      ...paris.gateway,
    );
    expect(await listAt(lyon)).to.contain('spain: ended');
    for (const { code, output } of [signed, await end(1)])
      expect([code, output.includes('Not confirmed by spain')], output).to.deep.equal([75, true]);
  });

  it('succeeds once the partner has stored the end, although no bridge runs', async () => {
    await lyon.stop();
    await madrid.start().until(true);
    const { code, output } = await end(0);
    expect([code, output.includes('spain has confirmed')], output).to.deep.equal([0, true]);
    await madrid.stop('SIGKILL');
    await paris.stop();
    await madrid.start().until(true);
    expect(await listAt(madrid)).to.contain('france: ended');
  });
});
