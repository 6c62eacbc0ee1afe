/** Follows docs/guides/home-networks.md behind real NAT. It takes about five minutes, mostly waiting for the uplinks. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { errorsOf } from '../live/homes/chats.ts';
import { damageChunks, hashChunks, hashFiles, writeModel, writePhotos } from '../live/homes/files.ts';
import { canBuildHomes, isInstalled, ROUND_TRIP_MS } from '../live/homes/network.ts';
import { HomePilot, NO_HAIRPIN, PATIENCE_MS, stepsOf } from '../live/homes/pilot.ts';
import { eventually } from '../live/hosts.ts';
import { describeLong } from '../support/long.ts';

const MODEL_BYTES = 14e6;

describeLong('the guide to home networks', function () {
  this.timeout(900_000).bail(true);
  let pilot: HomePilot;
  const atUma = (path: string): string => pilot.machines.path('Uma', path);
  const chunksAt = (host: string) => hashChunks(pilot.folderOf(host));
  const until = (what: string, check: () => unknown) => eventually(what, check, PATIENCE_MS);

  /** Waits until the three pod hosts have the same chunks. The server may also have a model's. */
  const waitForReplicas = () =>
    until('three replicas', async () => {
      await sleep(2_000);
      expect(chunksAt('Attic')).to.eql(chunksAt('Cellar'));
      expect(chunksAt('Server')).to.include(chunksAt('Attic'));
    });

  before(function () {
    if (!canBuildHomes()) this.skip();
    pilot = new HomePilot();
  });
  after(() => pilot?.machines.close());
  afterEach(function () {
    if (this.currentTest?.state !== 'failed') return;
    for (const [host, { output }] of pilot.nodes)
      console.log(`${host}:\n${output.split('\n').slice(-15).join('\n')}`);
  });

  it('forms a cluster of a server, two forwarded ports and an outbound-only node', () => pilot.start());

  it('answers every chat while photos are uploaded, a model is copied and a replica is repaired', async () => {
    const [publish, pull] = stepsOf('Copy a model');
    const [upload, ...downloadAndCompare] = stepsOf('Store photos');
    const weights = writeModel(pilot.machines.path('Ann', 'my-model'), MODEL_BYTES);
    const chats = await pilot.chatDuring(['Uma', 'Vic'], async () => {
      writePhotos(atUma('Photos/old'), [4e6, 4e6, 6e6]);
      await Promise.all([pilot.run(publish), pilot.run(upload)]);
      await waitForReplicas();
      writePhotos(atUma('Photos/new'), [0, 9e3, 3e5, 1e6, 2e6, 3e6, 4e6, 4e6, 4e6, 5e6, 12e6]);
      // The server's repair and Uma's download can get intact chunks only through the homes' uplinks.
      const chunks = damageChunks(pilot.folderOf('Server'));
      await Promise.all([
        pilot.run(upload),
        pilot.run(pull),
        pilot.machines.run('Uma', 'watershed pod download-folder Photos/old copy/old'),
      ]);
      await until('the repair', () => expect(chunksAt('Server')).to.include(chunks));
      for (const step of downloadAndCompare) await pilot.run(step);
      await waitForReplicas();
    });
    expect(errorsOf(chats), errorsOf(chats).join('\n')).to.eql([]);
    expect(chats.length).to.be.above(200);
    expect(Math.min(...chats.map(({ firstTokenMs }) => firstTokenMs!))).to.be.at.least(2 * ROUND_TRIP_MS);
    expect(hashFiles(atUma('copy'))).to.eql(hashFiles(atUma('Photos')));
    expect(pilot.network.countBytes('Desktop').sent).to.be.above(MODEL_BYTES);
    await until('the unpacked model', () =>
      expect(Object.values(hashFiles(pilot.folderOf('Server')))).to.include(weights),
    );
  });

  it('warns of the router that has no hairpin NAT', async () => {
    const [{ machine, line }] = stepsOf('Check the cluster');
    expect((await pilot.machines.run(machine, line, {}, 1)).out).to.match(NO_HAIRPIN);
  });

  it('recovers after a router has dropped its NAT entries', async () => {
    pilot.network.dropNatEntries('Desktop');
    await pilot.waitUntilHealthy();
  });

  it('moves to a WireGuard hub, and then loses no chat when the routers drop their NAT entries', async function () {
    if (!isInstalled('wg')) this.skip();
    await pilot.moveToWireGuard();
    writePhotos(atUma('Photos/tunnel'), [2e6, 4e6, 6e6]);
    const chats = await pilot.chatDuring(['Vic'], async () => {
      for (const host of ['Attic', 'Desktop']) pilot.network.dropNatEntries(host);
      await pilot.follow('Store photos');
      await waitForReplicas();
    });
    expect(errorsOf(chats), errorsOf(chats).join('\n')).to.eql([]);
    await until('paths between the homes', () =>
      pilot.machines.run('Cellar', 'watershed node status ./cellar'),
    );
  });
});
