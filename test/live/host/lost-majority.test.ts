import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { cli, eventually, Hosts, must } from '../hosts.ts';
import { describeLong } from '../../support/long.ts';
import { resubmitAt } from '../support/reopen.ts';

describeLong('a pilot that has lost two of three hosts', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  it('serves owners, and confirms changes again after the order that status names', async () => {
    const nodes = [];
    for (const name of ['paris', 'lyon', 'nice'])
      nodes.push(await hosts.init(name, 'gateway,index,pod-host'));
    const [paris, ...lost] = nodes;
    const { keys } = await hosts.form('town', nodes);
    const asOwner = (...words: string[]) =>
      eventually(words.join(' '), () => must(...words, '--owner', keys[0], ...paris.gateway));
    const lacking = async () =>
      (await statusOf(paris.folder)).problems.filter(({ message }) => /have no majority, so/.test(message));
    const file = join(hosts.root, 'note.txt');
    writeFileSync(file, 'by the river');
    await asOwner('pod', 'create', 'note', '--home', 'eu/fr');
    await asOwner('pod', 'write', 'note', file);
    await asOwner('key', 'create', 'before', '--region', 'eu');
    for (const { folder } of nodes)
      await eventually('a safe stop', async () => (await statusOf(folder)).stop?.isSafe === true);

    await lost[1].stop('SIGKILL');
    await eventually('both warnings', async () =>
      expect((await statusOf(paris.folder)).problems.map(({ message }) => message).join(' '))
        .to.include('Without town/nice, the majority of pod hosts depends on town/lyon.')
        .and.include('Without town/nice, the majority of key hosts depends on town/lyon.'),
    );
    await lost[0].stop('SIGKILL');
    await eventually('both errors', async () =>
      expect((await lacking()).filter(({ remedy }) => /all these nodes/.test(remedy))).to.have.length(2),
    );
    for (const { message, remedy } of await lacking()) {
      expect(message).to.include('town/lyon').and.include('town/nice');
      expect(remedy).to.include('only the role `compute`');
      expect(remedy).to.match(/voids earlier grants or API keys.*: watershed node reset-majority \S+paris$/);
    }
    await asOwner('pod', 'read', 'note', '--out', `${file}.read`);
    expect(readFileSync(`${file}.read`, 'utf8')).to.equal('by the river');

    const preview = await cli('node', 'reset-majority', paris.folder);
    expect(preview.code).to.equal(1);
    expect(preview.output).to.match(/2 pod hosts[^]*2 key hosts[^]*Nothing has changed/);
    expect(await lacking()).to.have.length(2);
    await must('node', 'reset-majority', paris.folder, '--yes');
    await resubmitAt(paris, keys);
    await asOwner('pod', 'unshare', 'note');
    await asOwner('key', 'create', 'after', '--region', 'eu');
    expect(await lacking()).to.deep.equal([]);
  });
});
