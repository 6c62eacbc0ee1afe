/** The service commands on real nodes, with real users and file systems. Only `systemctl` is a stand-in. */
import { spawn, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { expect } from 'chai';
import pino from 'pino';
import type { NodeStatus } from '../../../live/host/status.ts';
import { loadCertificate } from '../../../live/http/access/user-certificate.ts';
import { usersSchema } from '../../../live/node/users-config.ts';
import { Job, ROOT } from '../../real/pilot/machines.ts';
import { freePort } from '../../support/free-port.ts';
import { describeLong } from '../../support/long.ts';
import { eventually } from '../hosts.ts';
import { canHostServices, HOME, OPERATOR, ServiceHost } from './support/service-host.ts';

let host: ServiceHost;
const jobs: Job[] = [];

function useHost(): void {
  before(async function () {
    if (!canHostServices()) return this.skip();
    host = await ServiceHost.open();
  });
  after(async () => {
    await Promise.all(jobs.splice(0).map((job) => job.stop('SIGKILL')));
    if (canHostServices()) await host.close();
  });
}

function start(line: string, variables: Record<string, string> = {}): Job {
  const [program, ...words] = host.wordsOf(line);
  const env = { PATH: process.env['PATH'], ...variables };
  jobs.push(new Job(spawn(program!, words, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] })));
  return jobs.at(-1)!;
}

/** Returns the output on one line. */
async function run(line: string, code = 0): Promise<string> {
  const job = start(line);
  expect(await job.ended, job.output).to.equal(code);
  return job.output.replace(/\s+/g, ' ').trim();
}

async function statusOf(folder: string): Promise<NodeStatus> {
  const job = start(`sudo watershed node status ${folder} --json`);
  await job.ended;
  return JSON.parse(job.out) as NodeStatus;
}

async function startNode(line: string, variables?: Record<string, string>): Promise<Job> {
  const job = start(line, variables);
  await eventually('the node', () => void expect(job.output).to.contain('"msg":"ready"'));
  return job;
}

async function initNode(folder: string, options = ''): Promise<string> {
  const ports = `--address 127.0.0.1:${await freePort()} --metrics none`;
  return run(
    `watershed node init ${folder} --name paris --region eu/fr ${ports} ${options || '--users none --roles index'}`,
  );
}

function issueCertificate(number: number): { live: string; cert: string } {
  const folder = mkdtempSync(join(tmpdir(), 'certificate-'));
  const { cert, key } = loadCertificate(folder, usersSchema.parse({}), pino({ enabled: false })).pem;
  rmSync(folder, { recursive: true });
  return { live: host.renew(number, cert, key), cert };
}

/** Lists everything outside the node's folder that an installation creates. */
function listTraces(): string {
  return host.sudo(
    'find /etc /opt /var/lib -maxdepth 3 -name "watershed-*"; grep -h watershed- /etc/passwd /etc/group || true',
  );
}

const read = (path: string) => readFileSync(host.path(path), 'utf8');

describe('a pilot that becomes a service @root', function () {
  this.bail(true);
  useHost();
  let pilot: Job;
  let port: number;
  let apiKey: string;
  let settings: string;

  function embed(): Promise<string> {
    const request = `fetch('https://127.0.0.1:${port}/openai/v1/embeddings', {
      method: 'POST',
      headers: { authorization: 'Bearer ${apiKey}', 'content-type': 'application/json' },
      body: JSON.stringify({ model: 'europe/embed', input: 'river' }),
    }).then(({ status }) => console.log(status))`;
    return eventually('an answer', async () => {
      const output = await run(
        `NODE_EXTRA_CA_CERTS=/etc/letsencrypt/live/paris/fullchain.pem node -e "${request}"`,
      );
      expect(output).to.equal('200');
      return output;
    });
  }

  before(async () => {
    const { live } = issueCertificate(1);
    cpSync(join(ROOT, 'test/tiny-models/tiny-embed'), host.path(`${HOME}/embed`), { recursive: true });
    host.sudo(`chown -R ${OPERATOR} embed /etc/letsencrypt/archive`);
    port = await freePort();
    await run('watershed cluster key ./ann');
    pilot = await startNode(
      `watershed node start ./paris --name paris --region eu/fr --address 127.0.0.1:${await freePort()} \
        --users 127.0.0.1:${port} --metrics none --certificate ${live}/fullchain.pem --certificate-key ${live}/privkey.pem \
        --model europe/embed=./embed --default-regions eu --found europe --key ./ann`,
      { HTTPS_PROXY: 'http://a"b$c@127.0.0.1:9' },
    );
    const gateway = `--gateway https://127.0.0.1:${port} --ca ${live}/fullchain.pem`;
    const [id] = /[0-9a-f]{64}/.exec(await run('watershed pod key --owner ./uma'))!;
    await run(`watershed ledger subscribe ${id} --key ./ann ${gateway}`);
    apiKey = (await run(`watershed key create app --owner ./uma ${gateway} 2>/dev/null`)).split(' ')[0]!;
    await embed();
    settings = read(`${HOME}/paris/node.yaml`);
  });

  it('gives another user than root the command that works with sudo', async () => {
    const output = await run('watershed node install-service ./paris', 1);
    expect(output).to.match(/sudo .*watershed node install-service \.\/paris$/);
  });

  it('lists its changes, and makes none without a confirmation', async () => {
    const output = await run('sudo watershed node install-service ./paris', 1);
    expect(output).to.contain('Create the user watershed-paris');
    expect(output).to.contain(`Move ${HOME}/paris to /var/lib/watershed-paris/node`);
    expect(output).to.contain('Save HTTPS_PROXY in').and.not.contain('a"b');
    expect(listTraces()).to.equal('');
  });

  it('reads a node.yaml that an editor saved as UTF-16', async () => {
    const file = host.path(`${HOME}/paris/node.yaml`);
    writeFileSync(file, `\ufeff${settings}`, 'utf16le');
    const output = await run('sudo watershed node install-service ./paris', 1);
    writeFileSync(file, settings);
    expect(output).to.contain('Create the user watershed-paris');
  });

  it('keeps its API keys and its model on another file system, under its own user', async () => {
    await run('sudo watershed node install-service ./paris --yes');
    expect(await pilot.ended).to.equal(0);
    await embed();
    const { pid, problems, notes } = await statusOf('./paris');
    expect(problems).to.deep.equal([]);
    expect(notes.map(({ code }) => code)).not.to.include('restored');
    expect(host.sudo(`stat -c %U /proc/${pid}/task`)).to.equal('watershed-paris');
    expect(read('/etc/watershed-paris/environment')).to.equal('HTTPS_PROXY="http://a\\"b\\$c@127.0.0.1:9"\n');
    expect(host.enabledUnits).to.deep.equal(['watershed-paris.certificate.timer', 'watershed-paris.service']);
    await run('cat /etc/watershed-paris/privkey.pem || cat /etc/watershed-paris/environment', 1);
  });

  it('asks for sudo in each command that names its folder', async () => {
    for (const command of [
      'node status ./paris',
      'node start ./paris',
      'node backup ./paris ./paris.backup',
      'cluster sign --folder=./paris --key ./ann',
      'model list --node ./paris',
    ])
      expect(await run(`watershed ${command}`, 64), command).to.equal(
        './paris belongs to the service watershed-paris; run this command with sudo',
      );
  });

  it('has units that systemd accepts and rates as hardened', function () {
    if (spawnSync('systemd-analyze', ['--version']).status !== 0) this.skip();
    expect(host.sudo('systemd-analyze verify /etc/systemd/system/watershed-* 2>&1')).not.to.contain(
      'watershed',
    );
    host.sudo(
      'systemd-analyze security --offline=true --threshold=20 /etc/systemd/system/watershed-paris.service',
    );
  });

  it('serves a renewed certificate whose key only root can read', async () => {
    const { cert } = issueCertificate(2);
    host.fireTimers();
    // The signal only saves the wait for the node's next reload.
    host.sudo('systemctl reload watershed-paris');
    await eventually('the renewed certificate', async () => {
      const socket = connect({ host: '127.0.0.1', port, ca: cert });
      await once(socket, 'secureConnect');
      expect(socket.getPeerX509Certificate()!.serialNumber).to.equal(new X509Certificate(cert).serialNumber);
      socket.destroy();
    });
  });

  it('keeps its copies, and says so, while the originals do not match', async () => {
    const key = '/etc/letsencrypt/live/paris/privkey.pem';
    const copy = read('/etc/watershed-paris/privkey.pem');
    host.sudo(`openssl genpkey -algorithm ed25519 -out ${key}`);
    expect(() => host.fireTimers()).to.throw();
    expect(await run('sudo watershed node install-service ./paris --yes', 1)).to.contain(
      `${key} is not the key`,
    );
    expect(read('/etc/watershed-paris/privkey.pem')).to.equal(copy);
    const { problems } = await statusOf('./paris');
    expect(problems.map(({ message }) => message).join())
      .to.contain('cannot get renewals')
      .and.contain(key);
    host.sudo(`cat /etc/watershed-paris/privkey.pem > ${key}`);
  });

  it('refuses a second service for a copy of the node', async () => {
    host.sudo('mkdir twin && cp paris/key.pem paris/node.yaml twin');
    const output = await run('sudo watershed node install-service ./twin --yes', 1);
    expect(output).to.contain('watershed-paris already runs this node');
  });

  it('is backed up by root, which leaves no files in its folder', async () => {
    await run('sudo WATERSHED_PASSPHRASE=a-long-passphrase watershed node backup ./paris /srv/paris.backup');
    expect(host.sudo('find ./paris/ ! -user watershed-paris')).to.equal('');
  });

  it("is restored with the original paths, because another host lacks the service's copies", async () => {
    await run(
      'sudo WATERSHED_PASSPHRASE=a-long-passphrase watershed node restore /srv/paris.backup ./restored',
    );
    expect(read(`${HOME}/restored/node.yaml`)).to.equal(settings);
  });

  it('becomes the same pilot again', async () => {
    const output = await run('sudo watershed node uninstall-service ./paris --yes');
    expect(output).to.contain(`Start the node as ${OPERATOR} with: watershed node start ${HOME}/paris`);
    expect([listTraces(), ...host.enabledUnits]).to.deep.equal(['']);
    expect(read(`${HOME}/paris/node.yaml`)).to.equal(settings);
    host.sudo(`chown -R ${OPERATOR} /etc/letsencrypt/archive`);
    await startNode('watershed node start ./paris');
    await embed();
  });
});

describeLong('the service commands @root', () => {
  useHost();
  const install = (folder: string, code = 0) =>
    run(`sudo watershed node install-service ${folder} --yes`, code);
  const uninstall = (folder: string, code = 0) =>
    run(`sudo watershed node uninstall-service ${folder} --yes`, code);
  const startWaiting = async (folder: string, variables?: Record<string, string>) => {
    const job = start(`watershed node start ${folder}`, variables);
    await eventually('the node', async () => (await statusOf(folder)).state === 'waiting');
    return job;
  };
  afterEach(() => expect(listTraces()).to.equal(''));

  it('update an installed service, and keep its edited variables', async () => {
    await initNode('./twice');
    await install('./twice');
    writeFileSync(host.path('/etc/watershed-paris/environment'), 'HF_TOKEN=edited\n');
    host.sudo('touch .nvm/lib/node_modules/watershed/dist/upgraded');
    expect(await install('./twice')).to.contain('To update the service watershed-paris');
    expect(existsSync(host.path('/opt/watershed-paris/package/dist/upgraded'))).to.equal(true);
    expect(read('/etc/watershed-paris/environment')).to.equal('HF_TOKEN=edited\n');
    expect((await statusOf('./twice')).state).to.equal('waiting');
    host.sudo('systemctl stop watershed-paris');
    expect((await statusOf('./twice')).problems[0]!.remedy).to.contain(
      'sudo systemctl start watershed-paris',
    );
    await uninstall('./twice');
    expect(await uninstall('./twice')).to.contain('Nothing changed');
  });

  it('run two nodes of one name, and leave a reachable folder with an odd name in place', async () => {
    const odd = `'/srv/disk/100% "a" \${b} \\ é'`;
    host.sudo(`install -d -o ${OPERATOR} /srv/disk`);
    for (const folder of ['./first', odd]) {
      await initNode(folder);
      await install(folder);
    }
    const { id, state } = await statusOf(odd);
    expect(state).to.equal('waiting');
    expect(host.sudo(`stat -c '%F %U' ${odd}`)).to.equal(`directory watershed-paris-${id.slice(0, 8)}`);
    await uninstall(odd);
    expect(host.sudo(`stat -c %U ${odd}/key.pem`)).to.equal(OPERATOR);
    expect((await statusOf('./first')).state).to.equal('waiting');
    await uninstall('./first');
  });

  it("carry over upstreams' keys, a linked certificate and the files of a graph", async () => {
    const { live } = issueCertificate(1);
    cpSync(join(ROOT, 'test/tiny-models/tiny-embed'), host.path(`${HOME}/embed`), { recursive: true });
    const graph = host.sudo('find embed -name "*.onnx" | head -1');
    host.sudo(`chown -R ${OPERATOR} embed /etc/letsencrypt/archive`);
    await initNode('./keys', `--users 127.0.0.1:${await freePort()} --model europe/embed=./${graph}`);
    await run(`ln -s ${live} keys/tls; echo from-file >upstream.key; echo private >embed/diary.txt`);
    const url = `http://127.0.0.1:${await freePort()}/v1`;
    const file = `${HOME}/keys/node.yaml`;
    const text = read(file).replace(/# (certificateFile|keyFile): "?(\w+\.pem)"?/g, '$1: tls/$2').concat(`
upstreams:
  - { model: a, url: '${url}', apiKeyEnv: A_KEY }
  - { model: b, url: '${url}', apiKeyFile: ../upstream.key } # a comment
`);
    writeFileSync(host.path(file), text);
    expect(await install('./keys', 1)).to.contain('needs the variable A_KEY');
    await startWaiting('./keys', { A_KEY: 'from-variable' });
    await install('./keys');
    expect(host.sudo('/usr/sbin/runuser -u watershed-paris -- cat /etc/watershed-paris/b.key')).to.equal(
      'from-file',
    );
    expect(read('/etc/watershed-paris/environment')).to.equal('A_KEY="from-variable"\n');
    expect(read('/etc/systemd/system/watershed-paris.certificate.service')).to.contain(`${live}/privkey.pem`);
    expect(host.sudo('find /var/lib/watershed-paris/models -type f'))
      .to.contain('tokenizer.json')
      .and.not.contain('diary');
    await uninstall('./keys');
    expect(read(file)).to.equal(text);
  });

  it('leave the pilot running if the service cannot be prepared', async () => {
    await initNode('./unprepared');
    await startWaiting('./unprepared');
    host.sudo('mount -t tmpfs -o size=1m full /opt');
    const output = await install('./unprepared', 1).finally(() => host.sudo('umount /opt'));
    expect(output).to.match(/No space left.*was undone\. The node is still running/);
    expect((await statusOf('./unprepared')).state).to.equal('waiting');
  });

  it('give the pilot back if its folder does not fit', async () => {
    await initNode('./large');
    await run('head -c 2000000 /dev/zero >large/data');
    host.sudo('mount -t tmpfs -o size=1m,mode=755 full /var/lib');
    const output = await install('./large', 1).finally(() => host.sudo('umount /var/lib'));
    expect(output).to.match(/No space left.*was undone.*watershed node start/);
    await startWaiting('./large');
  });

  it('give the pilot back if the service ends as it starts', async () => {
    await initNode('./crashing');
    await run('echo damaged >crashing/documents.json');
    expect(await install('./crashing', 1)).to.match(/journalctl -u watershed-paris.*was undone/);
    expect(host.sudo("stat -c '%F %U' crashing")).to.equal(`directory ${OPERATOR}`);
  });

  it('name the way back if the undo fails too', async () => {
    await initNode('./stuck');
    host.setFailing('daemon-reload', true);
    expect(await install('./stuck', 1)).to.match(/could not be undone.*uninstall-service/);
    host.setFailing('daemon-reload', false);
    expect(await install('./stuck', 1)).to.match(/interrupted.*uninstall-service/);
    await uninstall('./stuck');
    await startWaiting('./stuck');
  });

  it("never replace what has taken the folder's former place", async () => {
    await initNode('./taken');
    await install('./taken');
    await run('rm taken; mkdir taken');
    expect(await uninstall('./taken', 1)).to.contain('move away what is there now');
    await run('rmdir taken');
    await uninstall('./taken');
    await startWaiting('./taken');
  });
});
