/** Large files and their details, between this checkout and the clients and nodes of earlier releases. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Pilot } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_1, RELEASE_0_2, RELEASE_0_3, RELEASE_0_4 } from '../compat/release.ts';
import { startFederation, type Federation } from '../../live/pilot/federation.ts';
import { hashFiles, writePhotos } from '../live/homes/files.ts';
import { pilotNode, pilotOf } from '../live/support/pilot.ts';

const TEXT = 'By the river.\n';

describe('files in pods across releases', function () {
  this.timeout(300_000);
  let pilot: Pilot;
  let federation: Federation | undefined;

  beforeEach(() => {
    pilot = new Pilot();
    writeFileSync(join(pilot.cwd, 'page.txt'), TEXT);
    writeFileSync(join(pilot.cwd, 'photo.jpg'), Buffer.alloc(5_500_000, TEXT));
  });

  afterEach(async () => {
    await federation?.stop();
    federation = undefined;
    await pilot.close();
  });

  it('earlier clients use a small file that has details, and are told that a large one is too large', async () => {
    const node = pilotNode('france/paris', 'eu/fr', ['gateway', 'pod-host', 'index']);
    federation = await startFederation(pilotOf([node]), { folder: join(pilot.cwd, 'federation') });
    const at = `--at ${federation.gatewayUrls[0]} --owner user`;
    // Every release can read the list of pods that the earliest one wrote.
    for (const pod of ['page', 'photo'])
      await RELEASE_0_1.must(`pod create ${pod} --home eu/fr ${at}`, pilot);
    await CURRENT.must(`pod write page page.txt ${at}`, pilot);
    await CURRENT.must(`pod write photo photo.jpg ${at}`, pilot);
    for (const release of [RELEASE_0_1, RELEASE_0_2, RELEASE_0_3]) {
      expect((await release.must(`pod read page ${at}`, pilot)).out).to.equal(TEXT);
      await release.must(`pod write page page.txt ${at}`, pilot);
      const { code, output } = await release.run(`pod read photo ${at}`, pilot);
      expect([code, output.includes('5500000 bytes, which is too large')], output).to.deep.equal([1, true]);
    }
  });

  it('this client uploads and downloads a folder at a node of 0.4.0', async () => {
    const node = await pilot.init(RELEASE_0_4, 'paris', '--region eu/fr --roles gateway,index,pod-host');
    await pilot.found(node, 'europe');
    await pilot.openAccount(RELEASE_0_4, node);
    writePhotos(join(pilot.cwd, 'Photos/2024'), [0, 1e3, 2e6, 5e6]);
    await CURRENT.must('pod upload-folder Photos --home eu/fr', pilot.at(node));
    await CURRENT.must('pod download-folder Photos copy', pilot.at(node));
    expect(hashFiles(join(pilot.cwd, 'copy'))).to.eql(hashFiles(join(pilot.cwd, 'Photos')));
  });

  it('this client uses small files at a node of 0.3.0, and says what needs an upgrade', async () => {
    const node = await pilot.init(
      RELEASE_0_3,
      'paris',
      '--region eu/fr --roles gateway,index,pod-host --pod-storage 100MB',
    );
    await pilot.found(node, 'europe');
    await pilot.openAccount(RELEASE_0_3, node);
    const must = (line: string) => CURRENT.must(line, pilot.at(node));
    await must('pod create page --home eu/fr');
    expect((await must('pod write page page.txt')).output).to.include('name, type and date were not stored');
    const { out, output } = await must('pod read page');
    expect([out, output.includes('may lack the latest write')]).to.deep.equal([TEXT, true]);
    expect((await must('cluster sign --folder paris')).output).to.include('extends no promotion');
    await must('pod export page');
    await RELEASE_0_3.must('pod show page.pod.zip', pilot.at(node));
    const refused = await CURRENT.run('pod write page photo.jpg', pilot.at(node));
    expect(
      [refused.code, refused.output.includes('above 4 MiB need an upgrade of paris')],
      refused.output,
    ).to.deep.equal([1, true]);
  });
});
