/** A `node start` process during an upgrade of its package. */
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { clientFetch } from '../../../live/base/http-client.ts';
import { BOOT_FILE, STORED_FORMAT } from '../../../live/devices/stored-format.ts';
import { cli, eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';
import { writeModel } from '../support/model-cluster.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const MODEL = 'club/embed';

describe('a node whose package is upgraded', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  const installed = join(hosts.root, 'package');
  let hall: Host;
  let club: Cluster;

  before(async () => {
    for (const name of ['cli/watershed.js', 'dist', 'scenarios', 'package.json'])
      cpSync(join(ROOT, name), join(installed, name), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'));
    const model = join(hosts.root, 'model.onnx');
    writeModel(model, 1);
    hall = await hosts.init('hall', 'gateway,index,compute', '--member-page', '--model', `${MODEL}=${model}`);
    hall.program = join(installed, 'cli/watershed.js');
    club = await hosts.form('club', [hall]);
    hall.trust();
    // No file of the running release is left.
    rmSync(join(installed, 'dist'), { recursive: true });
    writeFileSync(join(installed, 'package.json'), '{ "version": "99.0.0", "type": "module" }');
  });
  after(() => hosts.close());

  async function expectServed(path: string, file: string, headers = {}): Promise<void> {
    const response = await clientFetch(`${hall.url}${path}`, {
      headers: { ...headers, 'accept-encoding': 'identity' },
    });
    expect(response.status, path).to.equal(200);
    expect((await response.text()) === readFileSync(join(ROOT, 'dist', file), 'utf8'), path).to.equal(true);
  }

  it('keeps serving its own member page', () => expectServed('/member/main.js', 'member/main.js'));

  it('keeps serving its own dashboard', async () => {
    const { out } = await eventually('a login link', () =>
      must('cluster', 'dashboard', ...hall.gateway, '--key', club.keys[0]!),
    );
    const login = await clientFetch(`${hall.url}/dashboard/session`, {
      method: 'POST',
      headers: { 'content-type': 'text/plain' },
      body: new URL(out.trim()).hash.slice(1),
    });
    const headers = { cookie: login.headers.get('set-cookie')!.split(';')[0]! };
    await expectServed('/dashboard/', 'viz/page/index.html', headers);
    for (const name of readdirSync(join(ROOT, 'dist/viz/page')).filter((one) => one.startsWith('main.')))
      await expectServed(`/dashboard/${name}`, `viz/page/${name}`, headers);
  });

  it('asks for a restart instead of loading a model with the other release', async () => {
    const { code, output } = await cli('node', 'update-model', hall.folder, MODEL);
    expect(code).not.to.equal(0);
    expect(output.replace(/\s+/g, ' ')).to.contain('package has been replaced; restart the node');
  });

  for (const port of ['peers', 'users', 'metrics'] as const)
    it(`keeps its stored format if the first start cannot bind the ${port} port`, async () => {
      await hall.stop();
      const path = join(hall.folder, BOOT_FILE);
      const earlier = JSON.stringify({ format: STORED_FORMAT - 1, boots: 1 });
      writeFileSync(path, earlier);
      rmSync(join(hall.folder, 'spare'), { recursive: true, force: true });
      const occupant = createServer().listen(hall.ports[port], '127.0.0.1');
      await once(occupant, 'listening');
      hall.program = join(ROOT, 'cli/watershed.js');
      const [code] = await once(hall.start().process!, 'close').finally(() => occupant.close());
      expect([code, readFileSync(path, 'utf8')]).to.deep.equal([69, earlier]);
      expect(hall.log).to.match(new RegExp(`cannot listen.*:${hall.ports[port]}`));
    });
});
