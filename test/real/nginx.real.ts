/** A gateway behind real nginx on loopback, with deploy/nginx.conf and with nginx's usual settings. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { pino } from 'pino';
import { parse, stringify } from 'yaml';
import { clientFetch, readReply, trustCertificates } from '../../live/base/http-client.ts';
import { loadCertificate } from '../../live/http/access/user-certificate.ts';
import { usersSchema } from '../../live/node/users-config.ts';
import { cli, eventually, Hosts, must, type Host } from '../live/hosts.ts';
import { writeModel } from '../live/support/model-cluster.ts';
import { answer, delta, events, ScriptedServer } from '../live/upstream/scripted-server.ts';
import { startBrowser } from '../viz/support/browser.ts';
import { freePort } from '../support/free-port.ts';

const SHIPPED = readFileSync(new URL('../../deploy/nginx.conf', import.meta.url), 'utf8');
const USUAL = SHIPPED.replace(/client_max_body_size.*/, '').replace('$http_host', '$host');

describe('a gateway behind nginx', function () {
  this.timeout(120_000);
  if (spawnSync('nginx', ['-v']).status !== 0) {
    it('needs nginx', function () {
      this.skip();
    });
    return;
  }
  let hosts: Hosts, host: Host, upstream: ScriptedServer, nginx: ChildProcess | undefined;
  let key: string, shipped: string, usual: string;

  const file = (name: string): string => join(hosts.root, name);
  const through = (url: string): string[] => ['--gateway', url, '--ca', file('fullchain.pem')];
  const pod = (url: string, ...words: string[]) => cli('pod', ...words, '--owner', key, ...through(url));
  const publish = (url: string, name: string) =>
    cli('model', 'publish', file('model.onnx'), '--name', name, '--key', key, ...through(url));

  /** Gives the node the `users` section from the file's opening comment. */
  function configure(more: object = {}): void {
    const path = join(host.folder, 'node.yaml');
    const users = { ...parse(/^# +users: (.*)/m.exec(SHIPPED)![1]!), port: host.ports.users, ...more };
    const upstreams = [{ model: 'a/chat', url: upstream.url }];
    writeFileSync(path, stringify({ ...parse(readFileSync(path, 'utf8')), users, upstreams }));
  }

  before(async () => {
    hosts = new Hosts();
    upstream = await ScriptedServer.start();
    host = await hosts.init('all', 'gateway,index,compute,pod-host');
    configure();
    key = (await hosts.form('france', [host])).keys[0]!;
    [shipped, usual] = [`https://127.0.0.1:${await freePort()}`, `https://127.0.0.1:${await freePort()}`];
    const { pem } = loadCertificate(hosts.root, usersSchema.parse({}), pino({ enabled: false }));
    writeFileSync(file('fullchain.pem'), pem.cert);
    writeFileSync(file('privkey.pem'), pem.key);
    const serverOf = (text: string, url: string): string =>
      text
        .replace(/(listen .*;\s*)+/, `listen ${new URL(url).host} ssl;`)
        .replace('127.0.0.1:7443', `127.0.0.1:${host.ports.users}`)
        .replaceAll('/etc/ssl/watershed', hosts.root);
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (kind) => `${kind}_temp_path ${kind};`,
    );
    const http = ['access_log off;', ...temporary, serverOf(SHIPPED, shipped), serverOf(USUAL, usual)].join(
      '\n',
    );
    writeFileSync(
      file('nginx.conf'),
      `daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {} http { ${http} }`,
    );
    nginx = spawn('nginx', ['-p', hosts.root, '-c', file('nginx.conf')], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await once(nginx, 'spawn');
    trustCertificates(pem.cert, shipped);
    await eventually('nginx', async () => (await clientFetch(`${shipped}/v1/health`, {})).ok);
    writeModel(file('model.onnx'), 5e6);
    writeFileSync(file('content'), randomBytes(4e6));
  });
  after(async () => {
    nginx?.kill('SIGKILL');
    await Promise.all([hosts.close(), upstream.stop()]);
  });

  it('accepts a large model and a large pod', async () => {
    for (const step of [
      () => publish(shipped, 'a/model'),
      () => pod(shipped, 'create', 'diary', '--home', 'eu/fr'),
      () => pod(shipped, 'write', 'diary', file('content')),
      () => pod(shipped, 'read', 'diary', '--out', file('copy')),
    ]) {
      const { code, output } = await step();
      expect(code, output).to.equal(0);
    }
    expect(readFileSync(file('copy')).equals(readFileSync(file('content')))).to.equal(true);
  });

  it('streams an answer while it is generated, and counts refused keys', async () => {
    const chat = (token: string) =>
      clientFetch(`${shipped}/openai/v1/chat/completions`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ model: 'a/chat', stream: true, messages: [{ role: 'user', content: 'Hi' }] }),
      });
    let finish = (): void => undefined;
    upstream.script = (response, received) => {
      response.write(events(delta({ content: 'Rivers' })));
      finish = () => void answer(' meander')(response, received);
    };
    const token = (
      await must('key', 'create', 'k', '--rate', '1', '--owner', key, ...through(shipped))
    ).out.trim();
    const text = await readReply((await chat(token)).body, 1e6, (piece) => {
      if (Buffer.from(piece).includes('Rivers')) finish();
    });
    expect(text.toString()).to.match(/Rivers[^]* meander[^]*\[DONE\]/);
    expect([(await chat(token)).status, (await chat(token.slice(0, -1))).status]).to.deep.equal([429, 401]);
    const metrics = await (await fetch(`http://127.0.0.1:${host.ports.metrics}/metrics`)).text();
    for (const reason of ['rate', 'unknown'])
      expect(metrics).to.contain(`key_refusals_total{reason="${reason}"} 1`);
  });

  it('serves the dashboard, and needs users.origins only if nginx drops the port @browser', async function () {
    const chromium = await startBrowser(this);
    try {
      const page = await chromium.browser.newPage({ ignoreHTTPSErrors: true });
      const logIn = async (url: string): Promise<void> => {
        await page.goto('about:blank');
        await page.goto((await must('cluster', 'dashboard', '--key', key, ...through(url))).out.trim());
      };
      await logIn(shipped);
      await page.waitForSelector('[data-test="view-ask"]');
      await logIn(usual);
      await page.getByText(`if ${usual} is this node's proxy, add it to users.origins`).waitFor();
      configure({ origins: [usual] });
      host.process!.kill('SIGHUP');
      await eventually('the reload', () => host.log.includes('reloaded'));
      await logIn(usual);
      await page.waitForSelector('[data-test="view-ask"]');
    } finally {
      await chromium.close();
    }
  });

  it("explains nginx's default size limit", async () => {
    writeModel(file('model.onnx'), 3e6);
    for (const { code, output } of [
      await publish(usual, 'a/other'),
      await pod(usual, 'write', 'diary', file('content')),
    ]) {
      expect(code, output).not.to.equal(0);
      expect(output)
        .to.match(/HTTP 413[^]*client_max_body_size/)
        .and.not.match(/<html>|safe to repeat/);
    }
  });

  it('explains that nginx cannot reach a stopped node', async () => {
    await host.stop();
    for (const { output } of [await publish(shipped, 'a/other'), await pod(shipped, 'read', 'diary')])
      expect(output).to.contain('HTTP 502').and.not.contain('<html>');
  });
});
