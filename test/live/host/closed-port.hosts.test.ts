import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { freePort } from '../../support/free-port.ts';
import { approve, eventually, Hosts, must } from '../hosts.ts';

describe('the status of an applicant whose port is not forwarded', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('asks for signatures until the operators have signed, and then names the port', async () => {
    const server = await hosts.init('server', 'gateway,index');
    const inner = await freePort();
    const home = await hosts.init('home', 'pod-host', '--listen', `127.0.0.1:${inner}`);
    const errors = async (): Promise<string> =>
      (await statusOf(home.folder)).problems
        .flatMap(({ severity, message, remedy }) => (severity === 'error' ? [message, remedy] : []))
        .join(' ');
    const cluster = await hosts.form('town', [server]);
    await must('node', 'join', home.folder, (await must('cluster', 'invite', server.folder)).out);
    await home.start().until(false);
    expect(await errors()).to.contain('cluster sign');

    await approve(cluster, home.fingerprint);
    await eventually('the join fails', () => home.log.includes('cannot join'));
    expect(await errors())
      .to.contain(`cannot connect to it at 127.0.0.1:${home.ports.peers}`)
      .and.contain(`TCP port ${home.ports.peers} on the router to port ${inner}`)
      .and.not.match(/cluster sign|address: none/);

    await home.stop();
    expect(await errors())
      .to.contain('has not joined')
      .and.not.contain('cluster sign');
  });
});
