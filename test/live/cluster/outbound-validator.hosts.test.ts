import { expect } from 'chai';
import { cli, eventually, Hosts, must } from '../hosts.ts';

describe('an applicant without an address', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('is admitted and becomes a validator in one command, but only if it runs', async () => {
    const server = await hosts.init('server', 'gateway,index');
    const home = await hosts.init('home', 'compute', '--address', 'none');
    const { keys } = await hosts.form('town', [server], { operators: 2, threshold: 2 });
    const [ann, bo] = keys.map((key) => [...server.gateway, '--key', key]) as [string[], string[]];
    await must('node', 'join', home.folder, (await must('cluster', 'invite', server.folder)).out);
    const sign = ['cluster', 'sign', '--approve', `${home.fingerprint},charter`];
    const whileStopped = await cli(...sign, ...ann);

    home.start();
    await eventually('the applicant polls', () => home.log.includes('waits for the signatures'));
    await must(...sign, ...ann);
    expect((await must(...sign, ...bo)).output).to.contain('The charter is in force');
    expect(whileStopped.code).to.equal(1);
    expect(whileStopped.output).to.contain('sign the charter after it has joined');

    // A decision needs both validators.
    await home.until(true);
    await must('propose', 'Five tries', '--set', 'retries=5', '--track', 'emergency', ...ann);
    for (const operator of [ann, bo]) await must('vote', 'Five tries', 'yes', ...operator);
    await eventually('the decision', () => must('decisions', '1', ...ann), 90_000);
  });
});
