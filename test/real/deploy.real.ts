/** The files in deploy/, checked by the tools that read them and against a running node. No image is built. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { parse } from 'yaml';
import { readSettings } from '../../live/folder/settings.ts';
import { eventually, Hosts, must } from '../live/hosts.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const read = (name: string) => readFileSync(join(ROOT, 'deploy', name), 'utf8');

/** Runs a tool in the repository, expects success, and returns both streams. */
function run([command, ...words]: string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(command!, words, { cwd: ROOT, input, encoding: 'utf8' });
  expect(status, stdout + stderr).to.equal(0);
  return stdout + stderr;
}

const has = (command: string, ...words: string[]) => spawnSync(command, words).status === 0;

describe('the deployment files', function () {
  this.timeout(100_000);
  let hosts: Hosts;
  before(() => (hosts = new Hosts()));
  after(() => hosts.close());

  /** Runs the `node init` line of a file's opening comment in another folder, and returns the node's settings. */
  async function initAsIn(name: string) {
    const [, folder, options] = /^#.* node init (\S+) (.*)$/m.exec(read(name))!;
    const own = join(hosts.root, `node-of-${name}`);
    await must('node', 'init', own, ...options!.split(' '));
    return { folder: folder!, ...readSettings(own) };
  }

  it('have alert rules that pass their unit tests in promtool', function () {
    if (!has('promtool', '--version')) this.skip();
    expect(run(['promtool', 'check', 'config', 'deploy/prometheus.yaml'])).to.match(/\d+ rules found/);
    run(['promtool', 'check', 'rules', 'deploy/alerts.yaml']);
    const files = ['test/real/alerts.test.yaml', 'test/real/slow-alerts.test.yaml'];
    run(['promtool', 'test', 'rules', ...files]);
    const tests = files.map((file) => readFileSync(join(ROOT, file), 'utf8')).join();
    for (const [, alert] of read('alerts.yaml').matchAll(/alert: (\w+)/g))
      expect(tests).to.contain(`"${alert}"`);
  });

  it('use only metrics that a node exports, in a format that promtool accepts', async function () {
    if (!has('promtool', '--version')) this.skip();
    const host = await hosts.init('all', 'gateway,index,bridge,compute,pod-host');
    await hosts.form('france', [host]);
    const text = await eventually('metrics', async () => {
      const scraped = await (await fetch(`http://127.0.0.1:${host.ports.metrics}/metrics`)).text();
      expect(scraped).to.contain('watershed_ready 1');
      return scraped;
    });
    run(['promtool', 'check', 'metrics'], text);
    expect(text).to.contain('watershed_questions_total{outcome="OVERLOADED"} 0');
    expect(text).to.contain('watershed_key_refusals_total{reason="unverified"} 0');
    const { groups } = parse(read('alerts.yaml')) as { groups: { rules: { expr: string }[] }[] };
    const expressions = groups.flatMap(({ rules }) => rules.map(({ expr }) => expr.replace(/\{.*?\}/g, '')));
    // Prometheus itself provides `up`. All other metric names, and no keywords, contain an underscore.
    const used = new Set(expressions.join(' ').match(/\b[a-z]+_\w+\b(?!\()/g));
    expect(used.size).to.be.above(10);
    for (const name of used) expect(text).to.contain(`# TYPE ${name} `);
  });

  it('have a Compose file that publishes the ports on which the node listens', async function () {
    const compose = [['docker', 'compose'], ['docker-compose']].find(([command, ...words]) =>
      // Version 1 calls itself `docker-compose version`.
      /^Docker Compose version/.test(
        spawnSync(command!, [...words, 'version'], { encoding: 'utf8' }).stdout ?? '',
      ),
    );
    if (compose === undefined) this.skip();
    const { services } = parse(run([...compose, '-f', 'deploy/compose.yaml', '--profile', '*', 'config']));
    const { folder, address, users, metrics, drainTimeout } = await initAsIn('compose.yaml');
    const { build, stop_grace_period: grace } = services.watershed;
    const { ports, networks } = services.network;
    expect(networks.default.aliases).to.deep.equal(['watershed']);
    for (const name of ['watershed', 'ollama'])
      expect(services[name].network_mode).to.equal('service:network');
    const [, modelOptions] = /^# +(--model .*)$/m.exec(read('compose.yaml'))!;
    const { folder: withOllama } = await hosts.init('with-ollama', 'compute', ...modelOptions!.split(' '));
    expect(new URL(readSettings(withOllama).upstreams[0]!.url).host).to.equal(
      services.ollama.environment.OLLAMA_HOST,
    );
    expect(ports.map(({ target }: { target: number }) => target)).to.deep.equal([
      address!.port,
      users!.port,
      metrics!.port,
    ]);
    expect([ports[2].host_ip, metrics!.host]).to.deep.equal(['127.0.0.1', '0.0.0.0']);
    // Compose prints a duration such as 10m10s.
    const [, minutes = 0, seconds = 0] = /^(?:(\d+)m)?(?:(\d+)s)?$/.exec(grace)!;
    expect(60 * Number(minutes) + Number(seconds)).to.be.above(drainTimeout / 1e6 + 5);
    expect(readFileSync(join(build.context, build.dockerfile), 'utf8')).to.contain(
      `CMD ["node", "start", "${folder}"]`,
    );
    expect(read('prometheus.yaml')).to.contain(`watershed:${metrics!.port}`);
    for (const [, path] of read('Dockerfile').matchAll(/ \/opt\/watershed\/([\w/.]+)(?= )/g))
      expect(existsSync(join(ROOT, path!)), path).to.equal(true);
  });
});
