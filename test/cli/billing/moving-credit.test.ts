/** Guards against moving a member's credit by mistake, in a cluster with two gateways and two signers. */
import { expect } from 'chai';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { cli, eventually, Hosts, must, type Host } from '../../live/hosts.ts';

describe("moving a member's credit", function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  const home = process.cwd();
  let paris: Host;
  let lyon: Host;

  const keyOf = (operator: number): string[] => ['--key', hosts.key(`town-${operator}`)];
  const as = (operator: number): string[] => [...keyOf(operator), ...paris.gateway];
  const ledger = (...words: string[]) => eventually(words[0], () => must('ledger', ...words, ...as(1)));

  async function enrol(name: string): Promise<string> {
    const { id } = ephemeralIdentity();
    await ledger('subscribe', id);
    await ledger('name', id, name);
    return id.slice(0, 8);
  }

  before(async () => {
    process.chdir(hosts.root);
    paris = await hosts.init('paris', 'gateway,index');
    lyon = await hosts.init('lyon', 'gateway');
    await hosts.form('town', [paris, lyon], { operators: 2, threshold: 2 });
    await ledger('tariff', '--fixed', '3.50EUR', '--out', 'tariff.json');
    await must('ledger', 'sign', 'tariff.json', ...as(2));
  });
  after(async () => {
    process.chdir(home);
    await hosts.close();
  });

  it('refuses a replacement whose name only contains the old one, or has another remark', async () => {
    for (const names of [
      ['Uma', 'Uma Rao'],
      ['Bo (Paris)', 'Bo (Lyon)'],
    ]) {
      for (const name of names) await enrol(name);
      await ledger('accounts');
      const { code, output } = await cli('ledger', 'replace', ...names, '--yes', ...as(1));
      expect(output).to.contain('different members');
      expect(code).to.equal(1);
    }
  });

  it('refuses a replacement by an unnamed account that has received a payment', async () => {
    await enrol('Ida');
    const { id } = ephemeralIdentity();
    await ledger('subscribe', id);
    await ledger('pay', id, '13EUR');
    const { code, output } = await cli('ledger', 'replace', 'Ida', id, '--yes', ...as(1));
    expect(output).to.contain('different members');
    expect(code).to.equal(1);
  });

  it('says that reopening a replaced account does not move its name back', async () => {
    const old = await enrol('Wen');
    await enrol('Wen (new)');
    const { output } = await ledger('replace', 'Wen', 'Wen (new)');
    expect(output).to.contain('does not move the name or any credit back').and.not.contain('To undo it');
    await ledger('reverse', /ledger reverse (\w+)/.exec(output)![1]);
    expect((await ledger('accounts')).output).to.match(new RegExp(`- +${old} +open`));
  });

  it('warns of a transfer to a closed account', async () => {
    await ledger('pay', await enrol('Jo'), '5EUR');
    await ledger('subscribe', await enrol('Kai'), '--end');
    expect((await ledger('transfer', 'Jo', 'Kai', '1EUR')).output).to.contain('(Kai) is closed');
  });

  it('is not promised by the verdict that a gateway is safe to stop', async () => {
    const status = await eventually('the verdict', async () => {
      const { output } = await cli('node', 'status', lyon.folder);
      expect(output).to.contain('Safe to stop: yes.');
      return output;
    });
    expect(status).to.match(/No stored pod .* Services may still stop.* refunds need every gateway/);
  });

  it('refuses a co-signature while a gateway is silent, and warns where it cannot check', async () => {
    await ledger('pay', await enrol('Vic'), '50EUR');
    const draft = (await ledger('refund', 'Vic')).output;
    const approve = /--approve \S+/.exec(draft)![0].split(' ');
    await must('cluster', 'sign', '--export', 'board.json', ...as(1));
    await lyon.stop('SIGKILL');
    await eventually('the gap', async () => (await cli('ledger', 'refund', 'Vic', ...as(1))).code === 75);
    for (const words of [['cluster', 'sign', ...approve], /ledger sign \S+/.exec(draft)![0].split(' ')]) {
      const { code, output } = await cli(...words, ...as(2));
      expect(output).to.contain('no credit was moved');
      expect(code).to.equal(75);
    }
    for (const words of [
      ['board.json', ...approve],
      ['--folder', 'paris', ...approve],
      ['board.json', '--folder', 'paris'],
    ])
      expect((await must('cluster', 'sign', ...words, ...keyOf(2))).output).to.contain(
        'balance is unchecked',
      );
  });
});
