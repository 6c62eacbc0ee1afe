import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { eventually, Hosts, must, type Host } from '../hosts.ts';

describe('R6.1-14: the decision log in a key folder', function () {
  this.timeout(120_000);
  let hosts: Hosts;
  before(() => void (hosts = new Hosts()));
  after(() => hosts.close());

  it('reaches a node that was off during the vote, while the validator is lost', async () => {
    const a = await hosts.init('a', 'gateway,index');
    const b = await hosts.init('b', 'gateway,index');
    const [key] = (await hosts.form('town', [a, b])).keys;
    const via = (host: Host): string[] => ['--key', key!, ...host.gateway];
    const charter = join(hosts.root, 'charter.json');
    await eventually('the draft', () =>
      must('charter', charter, '--ballot', '8s', '--validator', 'a', ...via(a)),
    );
    await must('charter', charter, '--sign', ...via(a));
    await b.stop('SIGKILL');
    await eventually('the proposal', () => must('propose', 'Retries', '--set', 'retries=5', ...via(a)));
    await must('vote', 'Retries', 'yes', ...via(a));
    await eventually('the count', async () =>
      /passed +Retries/.test((await must('decisions', ...via(a))).out),
    );
    await a.stop('SIGKILL');

    await b.start().until(true);
    const { out } = await eventually('the listing', () => must('decisions', ...via(b)));
    expect(out).to.match(/passed +Retries/);
    expect(statSync(join(key!, 'signed')).mode & 0o777).to.equal(0o700);
  });
});
