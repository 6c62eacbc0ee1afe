import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { expectReplays, makeFolder, metricsWhen, removeFolder } from '../support/pilot.ts';
import { AT_HOME } from '../../support/pods.ts';
import { readSettings } from '../../../live/folder/settings.ts';
import { describeLong } from '../../support/long.ts';

describeLong('a live federation that restarts in the same folder', function () {
  this.timeout(120_000);
  const scenario = loadScenario(
    fileURLToPath(new URL('../../../scenarios/pods-at-home.yaml', import.meta.url)),
  );
  const folder = makeFolder();
  let federation: Federation;

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function start(): Promise<void> {
    federation = await startFederation(scenario, { folder });
    const { nodes } = federation;
    const members = await metricsWhen(nodes, 'members', ({ alive }) => alive === 3, 15_000);
    expect(members.map(({ alive }) => alive)).to.deep.equal([3, 3, 3]);
    const directories = await metricsWhen(nodes, 'directory_size', (size) => size[''] === 3, 15_000);
    expect(directories.map((size) => size[''])).to.deep.equal([3, 3, 3]);
  }

  const ann = (): PodOwner =>
    new PodOwner(openIdentity(join(folder, 'people', 'ann')), federation.gatewayUrls);

  async function write(version: number, text: string): Promise<void> {
    const owner = ann();
    const policy = owner.signPolicy(1, version, 'eu/fr', AT_HOME);
    await owner.setPolicy(policy);
    const seen = version === 1 ? undefined : (await owner.look(1)).vector;
    await owner.write(policy, Buffer.from(text), seen);
  }

  async function read(): Promise<string[]> {
    const { versions } = await ann().read(1);
    return versions.map(({ bytes }) => Buffer.from(bytes).toString());
  }

  it('R5.1-1: reconnects after a clean shutdown, with its pods intact', async () => {
    await start();
    await write(1, 'By the river.');
    const urls = federation.nodes.map(({ url }) => url);
    await federation.stop();
    await start();
    expect(
      federation.nodes.map(({ url }) => url),
      'the nodes keep their URLs',
    ).to.deep.equal(urls);
    expect(await read()).to.deep.equal(['By the river.']);
  });

  it('R5.1-1: reconnects after all nodes were killed, with its pods intact', async () => {
    await write(2, 'By the sea.');
    await Promise.all(federation.nodes.map(({ name }) => federation.kill(name)));
    await federation.stop();
    // Occupy the old ports, so that the addresses that the nodes have stored are stale.
    const others = federation.nodes
      .map((node) => readSettings(node.folder))
      .flatMap(({ users, address }) => [users!, address!])
      .map(({ port }) => createServer((socket) => socket.destroy()).listen(port, '127.0.0.1'));
    await start();
    for (const other of others) other.close();
    expect(await read()).to.deep.equal(['By the sea.']);
    await federation.stop();
    expectReplays(federation);
  });
});
