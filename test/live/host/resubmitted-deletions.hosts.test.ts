import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { connect, type Client } from '../../../live/client/client.ts';
import { eventually, Hosts } from '../hosts.ts';
import { RestoredHost } from '../support/restored-host.ts';

const POLICY = {
  allowedRegions: [],
  requiredRegion: null,
  crossBorderAllowed: false,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};

describe("R6.1-14: a member's deletions and policies, when a sole host is restored", function () {
  this.timeout(180_000).bail(true);
  let hosts: Hosts;
  let pilot: RestoredHost;
  let laptop: string;
  /** A second device of the same member, which knows nothing of the laptop's changes. */
  let phone: string;
  let program: Client;
  /** The output of the laptop's first command after the restore. */
  let notices: string;

  function upload(device: string, files: Record<string, string>): Promise<unknown> {
    const folder = join(hosts.root, 'Photos');
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    return pilot.pod(device, 'upload-folder', folder, '--home', 'eu/fr', '--replace', '--force');
  }

  async function policyOf(name: string): Promise<unknown> {
    return JSON.parse((await pilot.pod(phone, 'policy', name, '--json')).out);
  }

  before(async () => {
    hosts = new Hosts();
    pilot = await RestoredHost.found(hosts, 'town', 1);
    laptop = hosts.key('laptop');
    const script = hosts.key('script');
    for (const key of [laptop, script]) await pilot.subscribe(key);
    await eventually('the upload', () =>
      upload(laptop, { gone: 'old', edited: 'old', same: 'old', kept: 'old' }),
    );
    const text = join(hosts.root, 'text');
    writeFileSync(text, 'by the river');
    const terms = { narrowed: ['--allow', 'us'], widened: [], overruled: [], held: ['--hold'] };
    for (const [name, options] of Object.entries(terms)) {
      await pilot.pod(laptop, 'create', name, '--home', 'eu/fr', ...options);
      await pilot.pod(laptop, 'write', name, text);
    }
    phone = pilot.copy(laptop, 'phone');
    program = await connect({ gateway: pilot.host.url, key: script, ca: readFileSync(pilot.host.ca) });
    await program.pods.write(program.pods.signPolicy(7, 1, 'eu/fr', POLICY), Buffer.from('secret'));
    await pilot.backUp();

    await upload(laptop, { recreated: 'old' });
    for (const name of ['gone', 'edited', 'same', 'recreated'])
      await pilot.pod(laptop, 'delete', `Photos/${name}`);
    await pilot.pod(laptop, 'policy', 'narrowed', '--no-allow');
    await pilot.pod(laptop, 'policy', 'widened', '--allow', 'us', '--days', '400');
    for (const days of ['500', '600']) await pilot.pod(laptop, 'policy', 'overruled', '--days', days);
    await pilot.pod(laptop, 'policy', 'held', '--no-hold');
    await pilot.pod(laptop, 'delete', 'held');
    await program.pods.remove(7);
    await pilot.loseAndRestore();
    await pilot.operate(pilot.keys[0]!, 'ledger', 'accounts');
    await pilot.untilOpen();

    await eventually('the upload', () => upload(phone, { edited: 'new', same: 'old', recreated: 'new' }));
    await pilot.pod(phone, 'policy', 'overruled', '--days', '700');
    notices = (await pilot.pod(laptop, 'where', 'Photos/kept')).output;
  });
  after(() => hosts.close());

  it('deletes a file again, but none that another device has uploaded since', async () => {
    const copy = join(hosts.root, 'copy');
    await pilot.pod(phone, 'download-folder', 'Photos', copy);
    const files = readdirSync(copy).map((name) => [name, readFileSync(join(copy, name), 'utf8')]);
    expect(Object.fromEntries(files)).to.deep.equal({
      edited: 'new',
      same: 'old',
      recreated: 'new',
      kept: 'old',
    });
    expect(notices).to.contain('Photos/edited stays').and.not.contain('Photos/gone');
  });

  it('deletes a pod whose legal hold the backup still has', async () => {
    expect((await pilot.tryPod(phone, 'read', 'held')).output).to.contain('deleted');
  });

  it('narrows the regions again', async () => {
    await pilot.pod(phone, 'list');
    expect(await policyOf('narrowed')).to.include({ crossBorderAllowed: false });
  });

  it('applies a retention period, but does not widen the regions, also with the next write', async () => {
    await pilot.pod(laptop, 'write', 'widened', join(hosts.root, 'text'));
    expect(await policyOf('widened')).to.nested.include({
      'retention.maxDays': 400,
      crossBorderAllowed: false,
    });
    expect(notices).to.match(/policy of widened is not the last that you set/);
  });

  it('leaves a policy that another device set after the restore, although its version is lower', async () => {
    await pilot.pod(laptop, 'write', 'overruled', join(hosts.root, 'text'));
    expect(await policyOf('overruled')).to.nested.include({ 'retention.maxDays': 700 });
  });

  it('resubmits once', async () => {
    expect((await pilot.pod(laptop, 'list')).output).not.to.contain('restored');
  });

  it('resubmits from a library client that was connected all the time', async () => {
    expect((await program.pods.list()).map(({ state }) => state)).to.deep.equal(['deleted']);
  });
});
