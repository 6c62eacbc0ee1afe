import { expect } from 'chai';
import { execFile, execFileSync, execSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { KINDS } from '../../core/node/protocol.ts';
import { eventually, Hosts, must } from '../live/hosts.ts';
import { writeModel } from '../live/support/model-cluster.ts';

const HOME = fileURLToPath(new URL('../..', import.meta.url));

describe('the package', function () {
  this.timeout(180_000);
  let project: string;

  before(() => {
    project = mkdtempSync(join(tmpdir(), 'watershed-package-'));
    // Pack the existing build, which other tests may be using. install.real.ts covers the lifecycle scripts.
    const pack = ['pack', '--silent', '--ignore-scripts', '--pack-destination', project];
    execFileSync('npm', pack, { cwd: HOME, stdio: 'pipe' });
    writeFileSync(join(project, 'package.json'), '{ "name": "somebody", "type": "module", "private": true }');
    const [withoutOnnx] = /^npm install --omit=optional.*/m.exec(
      readFileSync(join(HOME, 'README.md'), 'utf8'),
    )!;
    execSync(`${withoutOnnx} --prefer-offline --no-audit --no-fund`, { cwd: project, stdio: 'pipe' });
  });
  after(() => rmSync(project, { recursive: true, force: true }));

  it('includes a command that runs the bundled scenarios', () => {
    const scenario = 'pilot-three-clusters';
    const output = execFileSync('npx', ['--no-install', 'watershed', 'run', scenario, '--json'], {
      cwd: project,
    });
    expect(JSON.parse(output.toString())).to.include({ scenario: 'pilot-three-clusters', verdict: 'pass' });
  });

  it("writes the schema that the tutorial's editor line names", () => {
    const tutorial = readFileSync(join(HOME, 'docs/tutorial.md'), 'utf8');
    execSync(`npx --no-install ${/watershed schema[^`]*/.exec(tutorial)![0]}`, { cwd: project });
    const [, path] = /^# yaml-language-server: \$schema=(.*)/m.exec(tutorial)!;
    expect(JSON.parse(readFileSync(join(project, path), 'utf8')).properties).to.have.property('clusters');
  });

  it('says that extensions need the full installation', () => {
    const extension = 'node_modules/watershed/examples/extensions/cautious.ts';
    const words = ['--no-install', 'watershed', 'validate', 'chat', '--extension', extension];
    const { status, stderr } = spawnSync('npx', words, { cwd: project, encoding: 'utf8' });
    expect(status, stderr).to.equal(64);
    expect(stderr).to.match(/without\s+--omit=optional/);
  });

  it('names the package to install for distributed runs', () => {
    const words = ['--no-install', 'watershed', 'worker', '--redis', 'redis://nowhere.invalid'];
    const { status, stderr } = spawnSync('npx', words, { cwd: project, encoding: 'utf8' });
    expect(status).to.equal(64);
    expect(stderr.replace(/\s+/g, ' ')).to.match(
      /^distributed runs need bullmq, .*`npm install bullmq ioredis`/,
    );
  });

  it('has types that compile strictly, and that know the bodies of all messages', () => {
    const program = `
      import type { Watcher } from 'watershed';
      export * as live from 'watershed/live';
      type Envelope = Parameters<Required<Watcher>['onSent']>[1];
      export const kinds: Envelope['kind'][] = [${KINDS.flatMap((entry) => entry?.kind ?? []).join()}];
    `;
    writeFileSync(join(project, 'types.ts'), program);
    const words = ['--strict', '--module', 'nodenext', '--target', 'es2023', '--types', 'node', 'types.ts'];
    const { status, stdout } = spawnSync(join(HOME, 'node_modules/.bin/tsc'), words, {
      cwd: project,
      encoding: 'utf8',
    });
    expect(status, stdout).to.equal(0);
  });

  it('includes the dashboard', () => {
    const page = join(project, 'node_modules/watershed/dist/viz/page/index.html');
    expect(readFileSync(page, 'utf8')).to.match(/<title>/);
  });

  it('lets a tester write a property in a few lines', () => {
    const program = `
      import { checkProperty, loadScenario } from 'watershed';
      const scenario = loadScenario('node_modules/watershed/scenarios/pilot-three-clusters.yaml');
      const everyRequestEnds = ({ world }) => world.users.open === 0;
      const neverRefused = ({ world }) => world.users.requests.every(({ refused }) => refused === null);
      checkProperty(scenario, everyRequestEnds, { runs: 4 });
      try {
        checkProperty(scenario, neverRefused, { runs: 30 });
      } catch (error) {
        console.log(error.message);
      }
    `;
    writeFileSync(join(project, 'property.js'), program);
    const output = execFileSync(process.execPath, ['property.js'], { cwd: project }).toString();
    expect(output).to.match(
      /^pilot-three-clusters fails under seed \d+: the property is false\nsmallest storm/,
    );
  });

  it('exports watershed/live, which works against a TLS cluster', async () => {
    const hosts = new Hosts();
    try {
      const front = await hosts.init('front', 'gateway,index,bridge');
      const worker = await hosts.init('worker', 'compute', '--address', 'none');
      const [key] = (await hosts.form('france', [front, worker])).keys;
      const model = join(project, 'model.onnx');
      writeModel(model, 2e6);
      await eventually('publishing', () =>
        must('model', 'publish', model, '--name', 'my/model', '--key', key, ...front.gateway),
      );
      const program = `
        import { readFileSync } from 'node:fs';
        import { connect, connectNode, DiscoveryRefused, NodeNotRunning } from 'watershed/live';
        import type { ClusterDiscovery, ModelSync, NodeManifest } from 'watershed/live';
        const [gateway, ca, key, folder] = process.argv.slice(2);
        const client = await connect({ gateway, key, ca: readFileSync(ca) });
        const node = await connectNode(folder);
        const [discovery, sync, manifest]: [ClusterDiscovery, ModelSync, NodeManifest] = [node, node, node.manifest];
        const question = { model: 'my/model', text: 'Where is the river?', minTrust: 'verified' } as const;
        await sync.pullModel('my/model');
        let reply = null;
        for (let tries = 0; reply === null; tries++) {
          await new Promise((resolve) => setTimeout(resolve, 300));
          reply = await client.ask(question).catch((error) => (tries < 100 ? null : Promise.reject(error)));
        }
        const seen = {
          servedBy: reply.servedBy,
          isEmbedding: 'embedding' in reply.answer,
          members: (await client.members()).map(({ id }) => id),
          clusters: (await client.discoverClusters()).map(({ name }) => name),
          manifest: [manifest.type, manifest.trustLevel, manifest.capabilities.compute.gpuMemory],
          version: (await sync.checkVersion('my/model')).installedVersion,
          isRefused: await discovery.announceCapabilities(['bridge']).catch((error) => error instanceof DiscoveryRefused),
          isAbsent: await connectNode('.').catch((error) => error instanceof NodeNotRunning),
        };
        await discovery.leaveCluster('france');
        const whileOut = await discovery.announceCapabilities(['compute']).catch(({ code }) => code);
        await discovery.joinCluster('france', manifest);
        await discovery.announceCapabilities(['compute']);
        console.log(JSON.stringify({ ...seen, whileOut }));
      `;
      writeFileSync(join(project, 'live.ts'), program);
      const types = ['--typeRoots', join(HOME, 'node_modules/@types'), '--types', 'node'];
      const tsc = [...types, '--strict', '--module', 'nodenext', '--target', 'es2023', 'live.ts'];
      const compiled = spawnSync(join(HOME, 'node_modules/.bin/tsc'), tsc, {
        cwd: project,
        encoding: 'utf8',
      });
      expect(compiled.status, compiled.stdout).to.equal(0);
      const words = ['live.js', front.url, front.ca, key, worker.folder];
      const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: project });
      expect(JSON.parse(stdout)).to.deep.equal({
        servedBy: 'france/worker',
        isEmbedding: true,
        members: [front.id, worker.id],
        clusters: ['france'],
        manifest: [['compute'], 'verified', 4],
        version: 1,
        isRefused: true,
        isAbsent: true,
        whileOut: 'NOT_ADMITTED',
      });
    } finally {
      await hosts.close();
    }
  });

  it('can be imported', () => {
    const program = `
      import { loadScenario, simulate, summarize } from 'watershed';
      const simulation = simulate(loadScenario('node_modules/watershed/scenarios/pilot-three-clusters.yaml'));
      const { verdict, reasons } = simulation.verdict();
      console.log(summarize(simulation.world, verdict, reasons, 1).requests.total);
    `;
    writeFileSync(join(project, 'program.js'), program);
    const output = execFileSync(process.execPath, ['program.js'], { cwd: project });
    expect(Number(output.toString())).to.be.greaterThan(100);
  });
});
