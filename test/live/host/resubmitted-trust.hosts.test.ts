import { join } from 'node:path';
import { expect } from 'chai';
import { approve, cli, eventually, Hosts, must, peer, type Cluster } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

describe('R6.1-14: rulings and peerings, when all hosts are restored', function () {
  this.timeout(180_000).bail(true);
  const hosts = new Hosts();
  let pilot: RestoredHost;
  let lyon: RestoredHost;
  let town: Cluster;
  let spain: Cluster;
  let ann: string;
  let bo: string;
  after(() => hosts.close());

  const showTrust = async (key: string): Promise<string> => (await pilot.operate(key, 'trust', 'show')).out;
  const showPeerings = async (): Promise<string> =>
    (await must('cluster', 'peer', '--folder', pilot.host.folder)).out;

  async function restoreAll(): Promise<void> {
    await lyon.host.stop('SIGKILL');
    await pilot.restore();
    await lyon.loseAndRestore();
    await eventually('the closure', async () => (await pilot.readState()) === 'closed');
  }

  before(async () => {
    const founders = [
      await hosts.init('paris', 'gateway,index,bridge'),
      await hosts.init('lyon', 'gateway,index'),
    ];
    town = await hosts.form('town', founders, { operators: 2, threshold: 1 });
    [pilot, lyon] = founders.map((host) => new RestoredHost(hosts.root, host, town.keys));
    [ann, bo] = town.keys;
    spain = await hosts.form('spain', [await hosts.init('madrid', 'gateway,index,bridge')]);
    await peer(town, spain, '--export', 'all');
    const charter = join(hosts.root, 'charter.json');
    await pilot.operate(ann, 'charter', charter, '--validator', 'lyon', '--validator', 'paris');
    for (const key of [ann, bo]) await pilot.operate(key, 'charter', charter, '--sign');
    await pilot.operate(bo, 'trust', 'attest', 'paris', '--level', 'community');
    for (const one of [pilot, lyon]) await one.backUp();
  });

  it('holds new terms and a promotion that only the first operator resubmits', async () => {
    const offer = await pilot.operate(
      ann,
      'cluster',
      'peer',
      'spain',
      '--export',
      'all',
      '--price',
      '0.005EUR',
    );
    await approve(spain, /^Signed (\S+)\./m.exec(offer.out)![1]);
    await pilot.operate(ann, 'trust', 'attest', 'paris', '--level', 'verified');
    await restoreAll();

    expect(await showTrust(ann)).to.match(/paris +community/);
    await pilot.host.stop('SIGKILL');
    await pilot.host.start().until(true);
    await eventually('the resubmission', async () => {
      await lyon.operate(bo, 'ledger', 'accounts');
      return (await pilot.readState()) === 'open';
    });
    await eventually('the terms', async () => expect(await showPeerings()).to.contain('0.005'));
    await eventually('the promotion', async () => expect(await showTrust(bo)).to.match(/paris +verified/));
  });

  it('ends a peering and demotes a node again before it opens', async () => {
    await spain.hosts[0].stop();
    const ending = await cli('cluster', 'peer', 'spain', '--end', '--key', ann, ...pilot.host.gateway);
    expect(ending.output).to.contain('Not confirmed');
    await pilot.operate(ann, 'trust', 'attest', 'lyon', '--level', 'community');
    await restoreAll();
    expect(await showPeerings()).to.contain('spain: in force');

    expect(await showTrust(ann)).to.match(/lyon +community/);
    expect(await showPeerings()).to.contain('spain: ended');
    expect(await pilot.readState()).to.equal('closed');
    await pilot.operate(bo, 'ledger', 'accounts');
    await pilot.untilOpen();
  });

  it('keeps both in force after their signer has been removed', async () => {
    await pilot.operate(bo, 'propose', 'Removal', '--remove', '1', '--track', 'emergency', '--yes');
    for (const key of [ann, bo]) await pilot.operate(key, 'vote', 'Removal', 'yes');
    await eventually('the decision', async () =>
      /passed +Removal/.test((await pilot.operate(bo, 'decisions')).out),
    );
    await restoreAll();

    await lyon.operate(bo, 'ledger', 'accounts');
    await pilot.untilOpen();
    expect(await showTrust(bo)).to.contain('lyon: limited to community');
    expect(await showPeerings()).to.contain('spain: ended');
    const { out: renewal } = await pilot.operate(bo, 'cluster', 'sign');
    expect(renewal).to.contain('spain stays ended').and.not.contain('must sign the peering');
  });
});
