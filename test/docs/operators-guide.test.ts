/**
 * Follows the operator's guide to a service, and through 400 days. The nodes keep running while their clocks jump, and a member uses the
 * page in Chromium. Each runbook starts a day after its incident, when gossip has long forgotten a dead node.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { parse, stringify } from 'yaml';
import { canHostServices, OPERATOR, ServiceHost } from '../live/systemd/support/service-host.ts';
import { issueCertificate, renewCertificate } from '../real/pilot/certificate.ts';
import { Guide, OPERATORS_TEXT, RUNBOOKS, sectionOf } from '../real/pilot/guide.ts';
import { Machines, ROOT, type Job } from '../real/pilot/machines.ts';
import { Member } from '../real/pilot/member.ts';
import { hasOllama, startOllama } from '../real/pilot/model-server.ts';
import { LAST_DAY, LETTER, soon, Year } from '../real/pilot/year.ts';
import { describeLong } from '../support/long.ts';

const fingerprintOf = ({ output }: Job) => /fingerprint is ([\w-]+)/.exec(output)![1]!;
const gatewayOf = ({ output }: Job) => /watershed-gateway:\S+/.exec(output)![0];

/** Returns the command that a remedy quotes. */
function commandIn(remedy: string, start: string): string {
  const command = new RegExp(`watershed ${start}[^\`\n]*`).exec(remedy)?.[0];
  expect(command, remedy).to.be.a('string');
  return command!;
}

describeLong("a cooperative's first day @root @browser @ollama", function () {
  this.timeout(600_000).bail(true);
  const [firstSteps, serviceSteps] = ['Start with one host', 'Run it as a service'].map((heading) =>
    sectionOf(heading, OPERATORS_TEXT),
  );
  let machines: Machines;
  let host: ServiceHost;
  let vic: Member;
  const variables: Record<string, string> = {};

  /** On host A, only a line with `sudo` runs as root. */
  const start = (line: string) =>
    machines.spawn('Host A', host.wordsOf(machines.network.localise(line)), variables);

  async function onHost(line: string): Promise<string> {
    const job = start(line);
    expect(await job.ended, job.output).to.equal(0);
    return job.output;
  }

  async function expectServed(): Promise<void> {
    expect(await soon('the chat', () => vic.chat('europe/assistant'))).to.contain('europe/paris');
    await soon('the letter', () => vic.download());
  }

  function installCertificate(number: number): string {
    const read = (name: string) => readFileSync(machines.path('Authority', name), 'utf8');
    return host.renew(number, read('fullchain.pem'), read('privkey.pem'));
  }

  before(async function () {
    if (!hasOllama() || !canHostServices()) return this.skip();
    machines = new Machines();
    host = await ServiceHost.open();
    vic = await Member.open(this, machines);
    await issueCertificate(machines);
    variables['CERTS'] = installCertificate(1);
    host.sudo(`chown -R ${OPERATOR} /etc/letsencrypt/archive`);
    await startOllama(machines);
  });
  after(async () => {
    await vic?.close();
    await machines?.close();
    await host?.close();
  });

  it('six commands give a member a service that does not run as root', async () => {
    const [key, exported, node, sign, invite, ...others] = firstSteps!.steps.map(({ line }) => line);
    expect(others).to.deep.equal([]);
    variables['ANN'] = (await machines.run('Ann', key!)).out.trim();
    await machines.run('Ann', exported!);
    const pilot = start(node!);
    await soon('paris starts', () => void expect(pilot.output).to.contain('=verified'));
    await machines.run('Ann', sign!, { PARIS: fingerprintOf(pilot) });
    await vic.join((await machines.run('Ann', invite!)).out.trim());
    await soon('the upload', () => vic.upload('letter.txt', LETTER));

    const [install, status] = serviceSteps!.steps.map(({ line }) => line);
    await onHost(`${install} --yes`);
    expect(await pilot.ended).to.equal(0);
    await expectServed();
    await soon('the status', async () => void expect(await onHost(status!)).to.contain('No problems'));
    const user = host.sudo('stat -c %U "/proc/$(systemctl show --value watershed-paris)/task"');
    expect(user).to.equal('watershed-paris');
  });

  it('the service serves a renewed certificate without a command', async () => {
    await renewCertificate(machines);
    installCertificate(2);
    host.fireTimers();
    const served = 'openssl s_client -connect 192.0.2.1:7443 </dev/null | openssl x509';
    const renewed = readFileSync(machines.path('Authority', 'cert.pem'), 'utf8');
    await soon(
      'the renewal',
      async () => void expect((await machines.run('Ann', served)).out).to.equal(renewed),
    );
    await expectServed();
  });

  it("the guide's commands restart, back up, update and remove the service", async () => {
    await onHost('echo a passphrase for the pilot >passphrase.txt');
    for (const hint of ['restart', 'backup', 'install-service', 'uninstall-service']) {
      const line = new RegExp(`\\| \`(sudo [^\`]* ${hint} [^\`]*)\``).exec(serviceSteps!.text)![1]!;
      await onHost(line.replace('FILE', '/srv/paris.backup').replace(/-service .*/, '$& --yes'));
    }
    host.sudo(`chown -R ${OPERATOR} /etc/letsencrypt/archive`);
    start('watershed node start ./paris');
    await expectServed();
  });
});

describeLong("a cooperative's first 400 days @browser @ollama", function () {
  this.timeout(1_800_000).bail(true);
  let year: Year;
  const set = (name: string, value: string) => void (year.variables[name] = value.trim());
  const chat = () => year.vic.chat('europe/chat');
  const passed = (title: string) =>
    soon(title, async () => {
      expect((await year.run('Ann', 'watershed decisions')).output).to.match(new RegExp(`passed +${title}`));
    });

  async function propose(title: string, change: string): Promise<void> {
    await year.run('Ann', `watershed propose '${title}' ${change}`);
    for (const name of ['Ann', 'Bo']) await year.run(name, `watershed vote '${title}' yes`);
  }

  async function addNode(machine: string, name: string, options: string): Promise<void> {
    year.open('Add hosts');
    const [invite] = year.dropSteps();
    set('LINE', (await year.run(invite!.machine, invite!.line)).out);
    const job = await year.run(
      machine,
      `watershed node start ./${name} --name ${name} ${options} --join "$LINE"`,
    );
    const sign = 'watershed cluster sign --approve FINGERPRINT';
    await year.quoted('Ann', sign, { FINGERPRINT: `${fingerprintOf(job)}=verified` });
    await year.quoted('Bo', sign, { FINGERPRINT: fingerprintOf(job) });
    await soon(`${name} is ready`, () => job.output.includes('"msg":"ready"'));
  }

  before(async function () {
    if (!hasOllama()) return this.skip();
    year = new Year();
    year.vic = await Member.open(this, year.machines);
    await year.skip(0);
    const { machines } = year;
    set('CERTS', await issueCertificate(machines));
    await startOllama(machines);
    for (const machine of ['Ann', 'Host C'])
      cpSync(join(ROOT, 'test/tiny-models/tiny-chat'), machines.path(machine, 'chat-model'), {
        recursive: true,
      });
    symlinkSync(join(ROOT, 'node_modules'), machines.path('Uma', 'node_modules'));
    writeFileSync(machines.path('Uma', 'chat.mjs'), new Guide().program);
    writeFileSync(machines.path('Host B', 'passphrase.txt'), 'a passphrase for the pilot\n');
    mkdirSync(machines.path('Host B', 'backups'));
  });
  after(async () => {
    await year?.vic?.close();
    await year?.machines.close();
  });

  it('a member chats and stores a file on the first host', async () => {
    year.open('Start with one host');
    set('ANN', (await year.step('cluster key')).out);
    set('PARIS', fingerprintOf(await year.step('export', './paris')));
    await year.vic.join((await year.step('sign', 'ledger invite')).out.trim());
    expect(await year.vic.chat('europe/assistant')).to.contain('europe/paris');
    await soon('the upload', () => year.vic.upload('letter.txt', LETTER));
  });

  it('the pilot grows to three hosts and three operators, and publishes a model', async () => {
    year.open('Add hosts');
    for (const name of ['lyon', 'berlin']) {
      set('LINE', (await year.step('cluster invite')).out);
      const job = await year.step(`./${name}`);
      set(name.toUpperCase(), fingerprintOf(job));
      await year.step('sign');
      await soon(`${name} is ready`, () => job.output.includes('"msg":"ready"'));
    }
    year.open('Set prices');
    await year.step('tariff');
    year.open('Add operators');
    await year.step('charter');
    await year.step('cluster key', 'export', 'apply', 'cluster key', 'export', 'apply');
    cpSync(year.machines.path('Bo', 'bo.json'), year.machines.path('Ann', 'bo.json'));
    cpSync(year.machines.path('Cy', 'cy.json'), year.machines.path('Ann', 'cy.json'));
    await year.step('propose', 'vote');
    await year.until('decisions', /passed +Admit Bo and Cy/);
    await year.step('renewal', 'renewal');
    await year.until('node status', /No problems/);
    year.open('Publish a model');
    await year.step('publish', 'pull', 'attest');
    await year.until('node status', /No problems/);
    expect(await soon('the chat', chat)).to.contain('europe/berlin');
  });

  it('the cluster peers with another, and serves a member on the command line', async () => {
    year.open('Peer with another cluster');
    set('DORA', (await year.step('cluster key')).out);
    const gpu = await year.step('./gpu');
    set('GATEWAY', gatewayOf(gpu));
    set('FINGERPRINT', fingerprintOf(gpu));
    await year.step('--save-gateway', 'export', 'sign');
    await soon('gpu is ready', () => gpu.output.includes('"msg":"ready"'));
    set('LINE', (await year.step('--invite')).out);
    set('CODE', /Signed (\S+)\./.exec((await year.step('cluster peer')).output)![1]!);
    await year.step('sign');
    await year.until('sign', /Signed/);
    await year.until('cluster peer', /lab: in force/);

    year.open('Use the command line and the API');
    set('UMA', (await year.step('export', 'pod key')).out);
    await year.step('subscribe', 'key create', 'export');
    await year.until('chat.mjs', /Computed in lab/);
    await year.step(
      'receipts',
      'bill',
      'settle',
      'ask',
      'create',
      'write',
      'create',
      'write',
      'where',
      'where',
    );
    await year.expectHealthy();
  });

  it('a pod is erased after a backup', async () => {
    await year.liveUntil(10);
    year.open('Backup');
    await year.step('export', 'node backup', 'verify-backup');
    await year.skip(1);
    await year.expectServed();
    year.open('Erasure request');
    await year.step('pod delete');
    await year.until('pod certificate', /deleted from every pod host/);
  });

  it('a lost host is still reported a day later, and its backup restores it', async () => {
    await year.stop('lyon');
    rmSync(year.machines.path('Host B', 'lyon'), { recursive: true });
    await year.expectProblem('paris', /lyon/);
    await year.skip(1);
    await year.expectServed();
    year.open('Lost node');
    expect((await year.step('pod read')).out).to.contain('by the river');
    expect((await year.take('node status')(1)).output).to.match(/lyon[^]*replica/);
    year.open('Restore');
    await year.step('node restore', 'node start');
    await year.until('node status', /No problems/);
    await year.expectHealthy();
  });

  it('a stolen API key is revoked', async () => {
    await year.skip(1);
    await soon("the thief's request", () => year.run('Uma', 'node chat.mjs Hello'));
    year.open('Stolen API key');
    await year.step('key revoke');
    expect((await year.run('Uma', 'node chat.mjs Hello', 1)).output).to.contain('401');
  });

  for (const [name, model, cause] of [
    ['berlin', 'europe/chat', /europe\/chat.*berlin/],
    ['gpu', 'lab/chat', /lab\/chat.*\blab\b/],
  ] as const)
    it(`status explains why ${model} fails a day after ${name} died`, async () => {
      await year.stop(name);
      await year.skip(1);
      expect(await year.expectOutage(() => year.vic.chat(model), cause)).to.match(/Start|node status/);
      const { out } = await year.run('Host C', `watershed node status ./${name}`, 3);
      await year.run('Host C', commandIn(out, 'node start'));
      await year.expectHealthy();
    });

  it('status explains why reads fail after a long shutdown from which one host does not return', async () => {
    for (const name of ['paris', 'lyon', 'berlin']) await year.stop(name);
    await year.skip(35);
    await year.run('Host A', 'watershed node start ./paris');
    await year.run('Host C', 'watershed node start ./berlin');
    await year.skip(1);
    expect(await year.expectOutage(() => year.vic.download(), /quarantine.*lyon/)).to.match(/start/i);
    await year.run('Host B', 'watershed node start ./lyon');
    await year.expectHealthy();
  });

  it('a lost majority is reported, and returns with its hosts', async () => {
    for (const name of ['lyon', 'berlin']) await year.stop(name);
    await year.skip(1);
    year.open('Lost majority');
    await year.expectProblem('paris', /majority/);
    expect((await year.run('Host A', 'watershed node reset-majority ./paris', 1)).output).to.contain(
      'undone',
    );
    await year.run('Host B', 'watershed node start ./lyon');
    await year.run('Host C', 'watershed node start ./berlin');
    await year.expectHealthy();
  });

  it('a host with a full disk says so, and resumes without a restart', async () => {
    const pid = String(year.nodes.get('lyon')!.job.child.pid);
    // A limit on the size of files makes the node's writes fail.
    execFileSync('prlimit', ['--pid', pid, '--fsize=0:']);
    await year.skip(1);
    await year.expectServed();
    year.open('Full disk');
    expect(await year.expectProblem('lyon', /disk is full/)).to.contain('Free some space');
    execFileSync('prlimit', ['--pid', pid, '--fsize=unlimited:']);
    await soon('a write', () => year.run('Uma', 'echo More by the river. | watershed pod write diary'));
    await year.expectHealthy();
  });

  it('full pod storage is reported until the host is given more space', async () => {
    const file = year.machines.path('Host B', 'lyon', 'node.yaml');
    const original = readFileSync(file, 'utf8');
    const restartWith = async (text: string) => {
      await year.stop('lyon', 'SIGTERM');
      writeFileSync(file, text);
      await year.run('Host B', 'watershed node start ./lyon');
    };
    await year.run('Uma', 'watershed pod create large --home eu/fr');
    await year.run('Uma', 'head -c 900000 /dev/zero | watershed pod write large');
    await year.expectHealthy();
    const settings = parse(original);
    await restartWith(
      stringify({ ...settings, podStorage: { ...settings.podStorage, size: '1MB', maxPod: '1MB' } }),
    );
    year.open('Full pod storage');
    expect(await year.expectProblem('paris', /pod storage of.*lyon/)).to.contain('podStorage.size');
    await restartWith(original);
    await year.expectHealthy();
    await year.run('Uma', 'watershed pod delete large');
  });

  it('a cluster with too many files is reported until a vote raises the limit', async () => {
    await propose('Few files', '--set maxPods=2');
    await year.skip(8);
    await passed('Few files');
    year.open('Too many files');
    const remedy = await year.expectProblem('paris', /of at most/);
    await year.expectServed();
    await propose('Room', /--set maxPods=\d+/.exec(remedy)![0]);
    await year.skip(8);
    await passed('Room');
    await year.expectHealthy();
  });

  it('a damaged replica is repaired', async () => {
    const folder = year.machines.path('Host B', 'lyon', 'contents');
    const find = () =>
      readdirSync(folder, { recursive: true, withFileTypes: true })
        .flatMap((one) => (one.isFile() ? [join(one.parentPath, one.name)] : []))
        .find((file) => readFileSync(file).includes('More by the river.'));
    writeFileSync(find()!, 'Less by the river.\n');
    await year.skip(1);
    year.open('Damaged replica');
    await soon('the repair', () => find() !== undefined);
    await year.expectHealthy();
  });

  it('status names the host with a wrong clock', async () => {
    const errorsMs = { [year.machines.path('Host B')]: -600_000 };
    await year.skip(0, errorsMs);
    await year.skip(1, errorsMs);
    year.open('Wrong clock');
    expect(await year.expectProblem('paris', /clock of europe.lyon/)).to.contain('NTP');
    await year.skip(0);
    await year.expectHealthy();
    await year.quoted('Ann', 'watershed pod hosts');
  });

  it('a gateway returns a day after it was stopped for an upgrade', async () => {
    expect((await year.run('Host A', 'watershed node status ./paris')).out).to.contain('Safe to stop: yes');
    expect(await year.stop('paris', 'SIGTERM')).to.equal(0);
    await year.skip(1);
    await year.expectProblem('lyon', /paris/);
    year.open('Upgrade');
    await year.step('node start');
    await year.until('node status', /No problems/);
  });

  it('renewals keep the promoted node in service beyond day 180', async () => {
    await year.liveUntil(200);
    expect(year.renewalDays).to.have.length.within(1, 3);
  });

  it('a demotion survives a renewal, and the remedy that status gives restores chat', async () => {
    year.open('Suspect node');
    await year.step('trust revoke', 'trust show');
    await year.skip(1);
    await soon('the other model', () => year.vic.chat('lab/chat'));
    year.open('Routine work');
    await year.step('renewal', 'renewal');
    const remedy = await year.expectOutage(chat, /europe\/chat.*trust/);
    await year.run('Ann', commandIn(remedy, 'trust attest'));
    await year.expectHealthy();
  });

  it('a revoked model is reported until a new version is published', async () => {
    year.open('Bad model');
    await year.step('model revoke', 'model versions');
    await year.skip(1);
    expect(await year.expectOutage(chat, /europe\/chat.*revoked/)).to.contain('publish');
    await year.run(
      'Ann',
      'watershed model publish ./chat-model --name europe/chat --regions eu --node berlin',
    );
    await year.expectHealthy();
  });

  it("a stolen member key loses its account, but can still read the member's pods", async () => {
    await year.liveUntil(year.day + 1);
    year.open('Lost or stolen member key');
    const ask = 'watershed ask Hello --model europe/chat --region eu --max-tokens 5';
    await year.run('Uma', ask);
    await year.quoted('Ann', 'watershed ledger subscribe ID --end', { ID: '"$UMA"' });
    await soon('the refusal', () => year.run('Uma', ask, 1));
    expect((await year.run('Uma', 'watershed pod read diary')).out).to.contain('river');
    await year.run('Uma', 'watershed pod delete diary');
  });

  it('a node is replaced', async () => {
    const ports = '--address 192.0.2.2:7401 --users 192.0.2.2:7444 --metrics 192.0.2.2:7491';
    await addNode(
      'Host B',
      'nice',
      `--region eu/fr --roles gateway,index,bridge,pod-host --model europe/assistant --default-regions eu ${ports}`,
    );
    await year.skip(1);
    await year.expectServed();
    year.open('Replace a node');
    await year.quoted('Bo', 'watershed appoint NEW', { NEW: 'nice' });
    await soon('lyon leaves', () => year.quoted('Host B', 'watershed node leave DIR', { DIR: './lyon' }));
    await year.stop('lyon');
    year.open('Routine work');
    await year.step('renewal', 'renewal');
    await year.liveUntil(240);
  });

  it("an operator's lost key is replaced by vote", async () => {
    rmSync(year.machines.path('Cy', 'my-key'), { recursive: true });
    await year.liveUntil(year.day + 1);
    year.open('Lost operator key');
    const create = 'watershed cluster key ./my-key --save-gateway https://192.0.2.1:7443';
    set('NEW_KEY', (await year.run('Cy', create)).out);
    await propose('New key for Cy', '--replace-key "3=$NEW_KEY"');
    await year.skip(8);
    await passed('New key for Cy');
    await year.run('Cy', 'watershed appoint berlin');
    year.open('Routine work');
    await year.step('renewal', 'renewal');
    await year.liveUntil(300);
  });

  it('a node with a stolen key is removed by name a day after it was switched off', async () => {
    await year.run('Ann', 'export WATERSHED_GATEWAY=https://192.0.2.1:7443 WATERSHED_OWNER=./member-key');
    set('OWNER', (await year.run('Ann', 'watershed pod key')).out);
    await year.run('Ann', 'watershed ledger subscribe "$OWNER"');
    await soon('the pod', () => year.run('Ann', 'watershed pod create letters --home eu/de --allow eu'));
    await soon('the letters', () => year.run('Ann', 'echo From Berlin. | watershed pod write letters'));
    await soon('the policy', () => year.run('Ann', 'watershed pod policy letters --no-allow'));
    await soon('a sole replica on berlin', async () => {
      const { out } = await year.run('Ann', 'watershed pod where letters');
      expect(out.match(/^\S+(?=.* version)/gm)).to.deep.equal(['europe/berlin']);
    });
    await year.stop('berlin');
    await year.skip(1);
    await year.expectOutage(chat, /europe\/chat.*berlin/);
    await year.run('Ann', 'watershed trust revoke berlin');
    year.open('Stolen node key');
    expect((await year.take('--remove-node')(1)).output).to.match(/contents of 1\s+pod[^]*--lose-data/);
    await year.run('Ann', "watershed propose 'Remove berlin' --remove-node berlin --lose-data");
    await year.step('vote', 'vote');
    await year.until('decisions', /passed +Remove berlin/);

    await addNode('Host C', 'bonn', '--region eu/de --address 192.0.2.3 --roles index,compute,pod-host');
    await year.run('Cy', 'watershed appoint bonn');
    const advice = await year.expectOutage(chat, /europe\/chat: no node/);
    await year.run(
      'Ann',
      `${commandIn(advice, 'model publish')} ./chat-model --name europe/chat --regions eu --node bonn`,
    );
    await year.run('Host C', commandIn(advice, 'model pull').replace('DIR', './bonn'));
    await year.liveUntil(340);
  });

  it('a pod that only the removed node stored is shown without contents', async () => {
    year.open('Lost files');
    expect((await year.quoted('Ann', 'watershed ledger accounts')).out).to.contain('Vic');
    const { out } = await year.quoted('Ann', 'watershed ledger pods ACCOUNT', { ACCOUNT: '"$OWNER"' });
    expect(out).to.match(/stored +0 /);
    expect((await year.quoted('Ann', 'watershed pod list')).out).to.match(/letters.*no contents are stored/s);
  });

  it('an operator with a stolen key is removed', async () => {
    await year.liveUntil(year.day + 1);
    year.open('Stolen operator key');
    await year.step('propose', 'vote', 'vote');
    await year.until('decisions', /passed +Remove Cy/);
    await year.step('renewal', 'renewal');
  });

  it('members are served on day 400, and the removed key stays out', async () => {
    await year.liveUntil(LAST_DAY);
    await year.run('Ann', 'watershed ledger pay Vic 1EUR');
    expect((await year.run('Cy', 'watershed ledger pay Vic 1EUR', 1)).output).to.match(/operator/);
    expect((await year.run('Ann', 'watershed ledger accounts')).out).to.match(/Vic.*overdue/);
    expect([...year.followed]).to.include.members(RUNBOOKS);
  });
});
