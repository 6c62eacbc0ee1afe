import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { admit, cli, eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';
import { embedWithKey } from '../support/embedding.ts';

const MODEL = 'town/embed';

describe('a node whose folder is copied', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  let town: Cluster;
  let first: Host;
  let second: Host;
  let copy: Host;
  let apiKey = '';
  const asOwner = (...words: string[]) =>
    eventually(words.join(' '), () => must(...words, ...first.gateway, '--owner', town.keys[0]));
  const problemsAt = async ({ folder }: Host) =>
    (await statusOf(folder)).problems.map(({ message }) => message).join('\n');
  const answers = (host: Host, status: number) =>
    eventually(`${host.name} answers`, async () =>
      expect(await embedWithKey(host, apiKey, MODEL)).to.equal(status),
    );
  const isListed = ({ ports }: Host) =>
    eventually('the member table', async () => {
      const [member] = (await statusOf(first.folder)).members;
      expect(member).to.include({ state: 'alive', address: `https://127.0.0.1:${ports.peers}` });
    });

  after(() => hosts.close());

  it('keeps its API keys after a confirmed move', async () => {
    first = await hosts.init('first', 'gateway,index,compute', '--model', `${MODEL}=built-in`);
    town = await hosts.form('town', [first]);
    apiKey = (await asOwner('key', 'create', 'old', '--rate', '6000')).out.trim();
    await first.stop();
    cpSync(first.folder, `${first.folder}-moved`, { recursive: true });
    first.folder += '-moved';
    await must('node', 'confirm-move', first.folder, '--yes');
    await first.start().until(true);
    await answers(first, 200);
    expect(await problemsAt(first)).not.to.include('API key');
  });

  it('keeps working beside its clone, which every node reports', async () => {
    second = await hosts.init('second', 'gateway,index');
    await admit(town, second);
    await second.stop();
    copy = await hosts.init('copy', 'gateway,index');
    const settings = readFileSync(join(copy.folder, 'node.yaml'));
    rmSync(copy.folder, { recursive: true });
    cpSync(second.folder, copy.folder, { recursive: true });
    writeFileSync(join(copy.folder, 'node.yaml'), settings);
    // Both now start with the same incarnation.
    await answers(second.start(), 200);
    copy.start();
    for (const host of [first, second, copy])
      await eventually(`${host.name} reports the clone`, async () =>
        expect(await problemsAt(host)).to.include(
          `the one at https://127.0.0.1:${copy.ports.peers} is refused`,
        ),
      );
    await isListed(second);
    await answers(second, 200);
  });

  it('is replaced by the outdated copy at its new address once it has crashed', async () => {
    await second.stop('SIGKILL');
    await isListed(copy);
    await answers(copy, 200);
  });

  it('leaves with --force although no other node can take its data', async () => {
    await must('node', 'leave', copy.folder);
    const { code, output } = await cli('node', 'leave', first.folder, '--force');
    expect(output).to.match(/has left .* no other node has taken over: - API keys/);
    expect(code).to.equal(1);
    await first.until(false);
  });
});
