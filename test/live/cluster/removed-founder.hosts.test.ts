import { join } from 'node:path';
import { expect } from 'chai';
import { approve, cli, eventually, Hosts, must } from '../hosts.ts';

describe('a founder who was voted out of a cluster', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('can neither offer nor accept a peering, although one signature is enough', async () => {
    const paris = await hosts.init('paris', 'gateway,index,bridge');
    const lyon = await hosts.init('lyon', 'index');
    const madrid = await hosts.init('madrid', 'gateway,index,bridge');
    const france = await hosts.form('france', [paris, lyon], { operators: 2, threshold: 1 });
    const spain = await hosts.form('spain', [madrid]);
    const [ann, cy] = france.keys.map((key) => ['--key', key]);
    const charter = join(hosts.root, 'charter.json');
    await eventually('the charter', () =>
      must('charter', charter, '--validator', 'paris', '--validator', 'lyon', ...ann, ...paris.gateway),
    );
    for (const key of [ann, cy]) await must('charter', charter, '--sign', ...key, ...paris.gateway);
    const byAnn = [...ann, ...paris.gateway];
    await eventually('proposing', () =>
      must('propose', 'Removal', '--remove', '2', '--track', 'emergency', ...byAnn),
    );
    for (const key of [ann, cy])
      await eventually('voting', () => must('vote', 'Removal', 'yes', ...key, ...paris.gateway));
    await eventually('the decision', async () =>
      /passed +Removal/.test((await must('decisions', ...byAnn)).output),
    );

    const [inParis, inMadrid] = [paris, madrid].map(({ folder }) => ['--folder', folder]);
    const invite = async (where: string[]) => (await must('cluster', 'peer', '--invite', ...where)).out;
    const offered = await cli(
      'cluster',
      'peer',
      await invite(inMadrid),
      '--import',
      'all',
      ...inParis,
      ...cy,
    );
    expect(offered.code, offered.output).to.not.equal(0);
    expect(offered.output).to.contain('does not belong to a current operator of france');

    const { out } = await must(
      'cluster',
      'peer',
      await invite(inParis),
      '--import',
      'all',
      ...inMadrid,
      '--key',
      spain.keys[0],
    );
    const code = /^Signed (\S+)\./m.exec(out)![1];
    await eventually('the offer arrives', async () =>
      (await cli('cluster', 'sign', ...inParis, ...ann)).out.includes(code),
    );
    const accepted = await cli('cluster', 'sign', '--approve', code, ...inParis, ...cy);
    expect(accepted.code, accepted.output).to.not.equal(0);
    expect(accepted.output).to.contain('does not belong to a current operator of france');
    const isPeered = async () =>
      (await must('cluster', 'peer', ...inMadrid)).out.includes('france: in force');
    expect(await isPeered()).to.equal(false);

    await approve(france, code);
    await eventually("the remaining operator's signature completes the peering", isPeered);
    const [listed] = JSON.parse((await must('cluster', 'peer', '--json', ...inMadrid)).out).peerings;
    expect(listed).to.include({ cluster: 'france', state: 'in force', offer: null });
    expect(listed.terms.left).to.have.keys('cluster', 'genesis', 'exports');
  });
});
