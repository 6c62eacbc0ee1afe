/** Only two gateways store an account, but a member may know only a third. */
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { cli, eventually, Hosts, must, type Host } from '../../live/hosts.ts';

describe("a member's account in a cluster with three gateways", function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('can be read through each of them', async () => {
    const gateways: Host[] = [];
    for (const name of ['paris', 'lyon', 'metz']) gateways.push(await hosts.init(name, 'gateway,index'));
    const { keys } = await hosts.form('town', gateways);
    const operator = ['--key', keys[0]!, ...gateways[0]!.gateway];
    const member = hosts.key('uma');
    await eventually('a tariff', () => must('ledger', 'tariff', '--fixed', '3.50EUR', ...operator));
    await must('ledger', 'subscribe', readIdentity(member).id, ...operator);
    for (const { name, gateway } of gateways) {
      const options = ['--owner', member, ...gateway];
      await eventually(`the account at ${name}`, () => must('account', ...options));
      expect((await must('bill', ...options)).out).to.include(readIdentity(member).id.slice(0, 8));
      expect((await cli('receipts', '--fetch', ...options)).code).to.equal(0);
    }
  });
});
