import { join } from 'node:path';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { itLong } from '../../support/long.ts';
import { admit, cli, eventually, Hosts, must, type Host } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

describe('R6.1-14: a backup from before the other hosts and operators were admitted', function () {
  this.timeout(240_000).bail(true);
  const hosts = new Hosts();
  let pilot: RestoredHost;
  let keys: string[];
  let lyon: Host;
  let berlin: Host;
  after(() => hosts.close());

  const untilWhole = (): Promise<unknown> =>
    eventually(
      'the other hosts',
      async () => {
        const { output } = await pilot.operate(keys[0], 'trust', 'show');
        expect(output).to.contain('lyon').and.contain('berlin').and.not.contain('not a member');
        const { problems } = await statusOf(pilot.host.folder);
        expect(problems, JSON.stringify(problems)).to.deep.equal([]);
      },
      90_000,
    );

  async function expectLockAtLyon(member: string): Promise<void> {
    const id = await pilot.subscribe(hosts.key(member));
    await pilot.operate(keys[0], 'ledger', 'lock', id, '--reason', 'key stolen');
    await eventually('the lock', async () =>
      expect((await cli('account', '--owner', hosts.key(member), ...lyon.gateway)).output).to.contain(
        'key stolen',
      ),
    );
  }

  before(async () => {
    pilot = await RestoredHost.found(hosts, 'town', 1);
    keys = [pilot.keys[0], hosts.key('bo'), hosts.key('cy')];
    const [ann] = keys;
    await pilot.operate(ann, 'ledger', 'tariff', '--fixed', '0EUR');
    await pilot.backUp();
    lyon = await hosts.init('lyon', 'gateway,index,pod-host');
    berlin = await hosts.init('berlin', 'index,pod-host');
    for (const host of [lyon, berlin])
      await admit({ name: 'town', hosts: [pilot.host], keys: [ann], threshold: 1 }, host);
    const waived = ['--rule', 'membership.endsEarly=yes', '--rule', 'membership.probation=0s'];
    await pilot.operate(ann, 'cluster', 'sign', '--approve', 'charter', '--validator', 'town', ...waived);
    const admissions: string[] = [];
    for (const [i, { name }] of [lyon, berlin].entries()) {
      const file = join(hosts.root, `${name}.json`);
      await pilot.operate(keys[i + 1], 'apply', file, '--name', `At ${name}`, '--validator', name);
      admissions.push('--admit', file);
    }
    await pilot.operate(ann, 'propose', 'Admit', ...admissions);
    await pilot.operate(ann, 'vote', 'Admit', 'yes');
    for (const key of keys)
      await eventually('the admission', () => must('ledger', 'accounts', '--key', key, ...lyon.gateway));
  });

  it('catches up from the running hosts, and closes nothing', async () => {
    await pilot.restore();
    await untilWhole();
    expect(await pilot.readState()).to.equal(undefined);
    await expectLockAtLyon('uma');
  });

  itLong('rejoins hosts that return after the operators have opened the cluster', async () => {
    for (const host of [lyon, berlin]) await host.stop();
    await pilot.loseAndRestore();
    for (const key of keys) await pilot.operate(key, 'ledger', 'accounts');
    await pilot.untilOpen();
    for (const host of [lyon, berlin]) host.start();
    await untilWhole();
    await expectLockAtLyon('vic');
  });
});
