import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

describe('pod hosts that leave one after the other', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  const podsAt = async ({ folder }: Host) => (await statusOf(folder)).pods;

  it('R6.1-9: wait for a second host that is down, and warn when one replica remains', async () => {
    const gate = await hosts.init('gate', 'gateway,index,pod-host');
    const lyon = await hosts.init('lyon', 'pod-host');
    const metz = await hosts.init('metz', 'pod-host');
    const { keys } = await hosts.form('france', [gate, lyon, metz], { operators: 1, threshold: 1 });
    const owner = ['--owner', keys[0]!, ...gate.gateway];
    await eventually('the pod', () => must('pod', 'create', 'diary', '--home', 'eu/fr', ...owner));
    await eventually('the write', () => must('pod', 'write', 'diary', gate.ca, ...owner));
    for (const host of [gate, lyon, metz])
      await eventually('a replica', async () => (await podsAt(host))?.held === 1);

    await metz.stop();
    const leaving = cli('node', 'leave', lyon.folder);
    await eventually('the reason', async () =>
      expect((await cli('node', 'status', lyon.folder)).output).to.include(
        'hand over 1 pod, and waits for france/metz',
      ),
    );
    metz.start();
    const { code, output } = await leaving;
    expect(code, output).to.equal(0);
    expect(output).not.to.include('only one replica');
    expect((await must('node', 'leave', metz.folder)).output).to.include('left 1 pod with only one replica');
  });
});
