/**
 * Follows the operator's guide command by command, on three hosts with separate networks, folders and keys. `step` takes
 * the guide's next command. The test itself only carries lines of text between the machines, causes faults, and checks.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { SAFEGUARDED_TRACKS } from '../../core/governance/rules/safeguards.ts';
import { LiveIds, readIdentity } from '../../live/base/identity.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import { eventually } from '../live/hosts.ts';
import type { RouteCheck } from './pilot/call-routes.ts';
import { contains, isTls, readStreams } from './pilot/capture.ts';
import { issueCertificate } from './pilot/certificate.ts';
import { Guide } from './pilot/guide.ts';
import { Machines, ROOT, type Job } from './pilot/machines.ts';
import { Member } from './pilot/member.ts';
import { hasOllama, startOllama } from './pilot/model-server.ts';
import { LETTER } from './pilot/year.ts';

const HOSTS = { paris: 'Host A', lyon: 'Host B', berlin: 'Host C', gpu: 'Host C' };
type NodeName = keyof typeof HOSTS;
type Variables = Record<string, string>;

describe("the operator's guide @ollama", function () {
  this.timeout(300_000).bail(true);
  const guide = new Guide();
  const nodes = new Map<NodeName, Job>();
  const starts = new Map<NodeName, () => unknown>();
  let CERTS: string;
  let vic: Member | null = null;
  let machines: Machines;
  let tcpdump: Job | null = null;
  /** Text that must never cross the network in the clear. */
  const secrets: Variables = {};
  /** Commands of the guide that the test repeats later. */
  let chat: Command, ask: Command, whereIsDiary: Command;

  type Command = ReturnType<typeof take>;
  function take(hint: string, variables?: Variables) {
    const { machine, line } = guide.next(hint);
    const run = (code = 0) => machines.run(machine, line, variables, code);
    return Object.assign(run, { quoted: /'(.*)'/.exec(line)?.[1] ?? '' });
  }
  const step = (hint: string, variables?: Variables) => take(hint, variables)();
  async function steps(...hints: string[]): Promise<void> {
    for (const hint of hints) await step(hint);
  }
  const printed = async (hint: string) => (await step(hint)).out.trim();
  /** Repeats a command until its output matches, for effects that take a few seconds to spread. */
  const until = (command: Command, pattern: RegExp, code = 0) =>
    eventually(`${pattern}`, async () => void expect((await command(code)).output).to.match(pattern));

  /** The control for a refusal: Berlin does serve the model to a request that accepts its level. */
  const askAtLevel = (level: string) =>
    machines.run(
      'Uma',
      `watershed ask hello --model europe/chat --region eu --max-tokens 5 --min-trust ${level}`,
    );

  const logged = (name: NodeName, text: string) =>
    eventually(`${name} logs ${text}`, () => nodes.get(name)!.output.includes(text));
  async function startNode(name: NodeName, variables?: Variables): Promise<void> {
    const { machine, line } = guide.next(`node start ./${name}`);
    const start = () => nodes.set(name, machines.start(machine, line, variables));
    starts.set(name, start);
    start();
    await logged(name, '"msg"');
  }
  /** Starts a new node, and returns the text that it prints for people to pass on. */
  async function createNode(name: NodeName, variables: Variables) {
    await startNode(name, variables);
    await logged(name, '=verified');
    const { output } = nodes.get(name)!;
    return {
      fingerprint: /cluster sign --approve ([\w-]+)/.exec(output)![1]!,
      gateway: /watershed-gateway:\S+/.exec(output)?.[0] ?? '',
    };
  }
  const folderOf = (name: NodeName) => machines.path(HOSTS[name], name);
  function hasOnDisk(name: NodeName, text: string): boolean {
    const entries = readdirSync(folderOf(name), { recursive: true, withFileTypes: true });
    return entries.some(
      (one) => one.isFile() && contains(readFileSync(join(one.parentPath, one.name)), text),
    );
  }

  async function checkRoutes(areRemoved: boolean): Promise<void> {
    const targets = (['paris', 'lyon'] as const).map((name, i) => ({
      address: machines.network.localise(`192.0.2.${i + 1}`),
      ports: { peers: 7400, users: 7443, metrics: 7490 },
      id: readIdentity(folderOf(name)).id,
      ca: join(CERTS, 'fullchain.pem'),
    }));
    const keys = { operator: machines.path('Cy', 'my-key'), node: folderOf('berlin') };
    const CHECK = JSON.stringify({ targets, ...keys, areRemoved } satisfies RouteCheck);
    const line = 'cd "$ROOT" && node --import tsx/esm test/real/pilot/call-routes.ts "$CHECK"';
    await machines.run('Stranger', line, { ROOT, CHECK });
  }

  before(async function () {
    if (!hasOllama()) return this.skip();
    machines = new Machines();
    CERTS = await issueCertificate(machines);
    await startOllama(machines);
    const { fallback, capture } = machines.network;
    if (fallback !== null)
      console.log(`    No network namespaces, so the hosts use loopback addresses: ${fallback}`);
    if (spawnSync('tcpdump', ['--version']).error !== undefined) return;
    const options = '--immediate-mode --packet-buffered --buffer-size 65536 -w -';
    const job = machines.spawn('Wire', [
      'sh',
      '-c',
      `exec tcpdump ${options} "$@" > all.pcap`,
      '-',
      ...capture,
    ]);
    const isListening = () => job.output.includes('listening on');
    while (!isListening() && (await Promise.race([job.ended, sleep(100, null)])) === null);
    if (isListening()) tcpdump = job;
    else if (fallback === null) throw new Error(job.output);
  });
  after(async () => {
    await vic?.close();
    await machines?.close();
  });
  afterEach(function () {
    if (this.currentTest?.state !== 'failed') return;
    for (const [name, { output }] of nodes)
      console.log(`${name}:\n${output.split('\n').slice(-12).join('\n')}`);
  });

  let link: string;
  it('starts one host and invites a member in five commands', async () => {
    const before = guide.remaining.length;
    const key = await step('cluster key');
    expect(key.output).to.contain(guide.remaining[0]!.line).and.contain('watershed node start');
    await step('export');
    const { fingerprint: PARIS } = await createNode('paris', { ANN: key.out.trim(), CERTS });
    expect(nodes.get('paris')!.output, 'the admission is explicit').not.to.contain('"msg":"ready"');
    expect((await step('cluster sign', { PARIS })).output).to.contain('watershed ledger invite');
    const { out, output } = await step('ledger invite');
    expect(output).not.to.contain('warning');
    expect(before - guide.remaining.length).to.equal(5);
    link = out.trim();
  });

  it("answers the member's first chat, and stores a file @browser", async function () {
    vic = await Member.open(this, machines);
    await vic.join(link);
    expect(await vic.chat('europe/assistant')).to.contain('europe/paris');
    await vic.upload('letter.txt', LETTER);
  });

  for (const name of ['lyon', 'berlin'] as const)
    it(`adds ${name} in three commands`, async () => {
      const before = guide.remaining.length;
      const { fingerprint } = await createNode(name, { LINE: await printed('cluster invite'), CERTS });
      expect(nodes.get(name)!.output, 'the admission is explicit').not.to.contain('"msg":"ready"');
      await step('cluster sign', { [name.toUpperCase()]: fingerprint });
      expect(before - guide.remaining.length).to.equal(3);
      await logged(name, '"msg":"ready"');
    });

  it('sets a tariff, and grows to three operators under a charter with the default rules', async () => {
    const { output: hint } = await step('ledger tariff');
    const waivers = /--rule .*/.exec(guide.remaining[0]!.line)![0];
    expect(hint).to.contain('watershed cluster sign --approve charter').and.contain(waivers);
    expect((await step('--approve charter')).output).to.match(/charter is in force[^]*watershed cluster key/);
    for (const name of ['Bo', 'Cy']) {
      const file = `${name.toLowerCase()}.json`;
      await steps('cluster key', 'export');
      expect(await printed(`apply ${file}`)).to.contain('propose');
      cpSync(machines.path(name, file), machines.path('Ann', file));
    }
    const fingerprint = fingerprintOf(readIdentity(machines.path('Bo', 'my-key')).id);
    expect(await printed('propose'))
      .to.contain(`key of Bo: ${fingerprint}`)
      .and.contain('watershed vote');
    expect((await step('vote')).output).to.contain('watershed decisions');
    await until(take('decisions'), /passed +Admit Bo and Cy/);
    const renewals = [take('renewal'), take('renewal')];
    const status = take('node status');
    await until(status, /note: New partners refuse to peer/);
    for (const renew of renewals) await renew();
    await until(status, /No problems(?![^]*refuse to peer)/);

    await machines.run('Cy', 'watershed decisions --export log.json');
    const json = JSON.parse(readFileSync(machines.path('Cy', 'log.json'), 'utf8'));
    const { rules, electorate } = new DecisionLog(json, new LiveIds([]), 'log.json').archive!.chain;
    expect(rules.tracks).to.deep.equal(SAFEGUARDED_TRACKS);
    expect([electorate.length, rules.threshold]).to.deep.equal([3, 2]);
  });

  it('reports that members cannot reach a model until its node is promoted', async () => {
    cpSync(join(ROOT, 'test/tiny-models/tiny-chat'), machines.path('Ann', 'chat-model'), { recursive: true });
    await steps('model publish', 'model pull');
    const promote = take('trust attest berlin');
    const status = take('node status');
    await until(status, /trust attest europe\/berlin/, 2);
    await promote();
    await until(status, /No problems/);
    await steps('renewal', 'renewal');
  });

  it("keeps the first member's account and file, and serves him the new model @browser", async function () {
    if (vic === null) return this.skip();
    expect(await eventually('the chat', () => vic!.chat('europe/chat'))).to.contain('europe/berlin');
    expect(await vic.download()).to.equal(LETTER);
    await vic.close();
    vic = null;
  });

  it('peers with a second cluster', async () => {
    cpSync(join(ROOT, 'test/tiny-models/tiny-chat'), machines.path('Host C', 'chat-model'), {
      recursive: true,
    });
    const DORA = await printed('cluster key');
    const { fingerprint: FINGERPRINT, gateway } = await createNode('gpu', { DORA });
    await step('--save-gateway', { GATEWAY: gateway });
    await step('export');
    await step('cluster sign', { FINGERPRINT });
    await logged('gpu', '"msg":"ready"');
    const LINE = await printed('cluster peer --invite');
    const CODE = /Signed (\S+)\./.exec((await step('cluster peer', { LINE })).output)![1]!;
    await step('cluster sign', { CODE });
    await until(take('cluster sign', { CODE }), /Signed/);
    await until(take('cluster peer'), /lab: in force/);
  });

  it('restarts a node with the command that created it, and keeps its log in JSON', async () => {
    const { id } = readIdentity(folderOf('berlin'));
    const first = nodes.get('berlin')!;
    await first.stop('SIGTERM');
    for (const line of first.out.trim().split('\n')) expect(JSON.parse(line)).to.have.property('msg');
    starts.get('berlin')!();
    await logged('berlin', '"msg":"ready"');
    expect(nodes.get('berlin')!.output).to.contain(id).and.contain('already applied');
  });

  it('streams a chat from the other cluster to the openai client, and bills it once', async () => {
    await step('export');
    await step('ledger subscribe', { UMA: await printed('pod key') });
    await steps('key create', 'export');
    secrets['API key'] = (await machines.run('Uma', 'echo "$OPENAI_API_KEY"')).out.trim();
    symlinkSync(join(ROOT, 'node_modules'), machines.path('Uma', 'node_modules'));
    writeFileSync(machines.path('Uma', 'chat.mjs'), guide.program);
    // The partner's models arrive a few seconds after the peering. Looking one up costs nothing, unlike a repeated chat.
    const PROGRAM = "import OpenAI from 'openai'; await new OpenAI().models.retrieve('lab/chat');";
    await eventually('the imported model', () =>
      machines.run('Uma', 'node --input-type=module -e "$PROGRAM"', { PROGRAM }),
    );
    chat = take('chat.mjs');
    const { out, output } = await chat();
    expect(output).to.contain('Computed in lab.');
    // A stream delivers the answer in pieces, so the search must not depend on all of it.
    Object.assign(secrets, { prompt: chat.quoted, answer: /[\w ]{16}/.exec(out)![0] });
    expect((await step('receipts --fetch')).output).to.contain('europe has recorded 1 answer.');
    const bill = (await step('bill')).out;
    const items = [...bill.matchAll(/UTC +(\d+) tokens/g)].map(([, tokens]) => Number(tokens));
    expect(items, bill).to.have.length(1);
    expect(bill).to.contain('bill matches');
    const settle = take('ledger settle');
    // If the other bridge carried the request, its record arrives about a second later.
    await eventually("lab's charge", async () => {
      const used = /used ([\d.]+) EUR/.exec((await settle()).out)![1];
      expect(Number(used)).to.be.closeTo((items[0]! * 0.002) / 1_000, 1e-9);
    });
  });

  it('answers on the command line', async () => {
    ask = take('ask');
    secrets['question'] = ask.quoted;
    await until(ask, /computed in europe/);
  });

  it('keeps a pod in its region', async () => {
    for (const pod of ['diary', 'recipes']) {
      await step(`pod create ${pod}`);
      const write = take(`pod write ${pod}`);
      secrets[pod] = write.quoted;
      await write();
    }
    whereIsDiary = take('pod where diary');
    await until(take('pod where recipes'), /(1 version[^]*){3}/);
    expect((await whereIsDiary()).output).to.match(/berlin +eu\/de +nothing/);
    const holders = (text: string) => [...nodes.keys()].filter((name) => hasOnDisk(name, text));
    expect(holders(secrets['recipes']!)).to.deep.equal(['paris', 'lyon', 'berlin']);
    expect(holders(secrets['diary']!)).to.deep.equal(['paris', 'lyon']);
  });

  it('backs up a host, and erases a pod afterwards', async () => {
    writeFileSync(machines.path('Host B', 'passphrase.txt'), 'a passphrase for the pilot\n');
    mkdirSync(machines.path('Host B', 'backups'));
    await steps('export ARCHIVE', 'node backup', 'node verify-backup', 'pod delete');
    await until(take('pod certificate'), /deleted from every pod host/);
    for (const name of nodes.keys()) expect(hasOnDisk(name, secrets['recipes']!), name).to.equal(false);
  });

  it('serves the pod and the API key after the loss of a host', async () => {
    await nodes.get('lyon')!.stop('SIGKILL');
    rmSync(folderOf('lyon'), { recursive: true });
    expect(await printed('pod read diary')).to.equal(secrets['diary']);
    await until(take('node status'), /lyon/, 1);
    await chat();
  });

  it('restores the host, which serves the pod but not the erased one', async () => {
    await step('node restore');
    expect(hasOnDisk('lyon', secrets['recipes']!), 'the backup predates the deletion').to.equal(true);
    await startNode('lyon');
    await logged('lyon', '"msg":"ready"');
    await until(take('node status'), /No problems/);
    await eventually('the erasure', () => !hasOnDisk('lyon', secrets['recipes']!));
    await until(whereIsDiary, /lyon +eu\/fr +1 version/);
    expect(hasOnDisk('berlin', secrets['diary']!)).to.equal(false);
  });

  it('upgrades a node by draining and restarting it, while another serves the pod', async () => {
    expect(await nodes.get('paris')!.stop('SIGTERM')).to.equal(0);
    const LINE = (await machines.run('Host B', 'watershed cluster invite ./lyon --client')).out;
    const read = 'watershed pod read diary --gateway "$LINE"';
    expect((await machines.run('Uma', read, { LINE })).out.trim()).to.equal(secrets['diary']);
    await startNode('paris');
    await logged('paris', '"msg":"ready"');
    await until(take('node status'), /No problems/);
  });

  it('sends no personal request to a demoted node', async () => {
    await until(ask, /computed in europe/);
    await step('trust revoke berlin');
    expect((await step('trust show')).output).to.match(/berlin +experimental/);
    const served = () => nodes.get('paris')!.output.split('"server":"europe/berlin"').length;
    const before = served();
    for (let i = 0; i < 3; i++) expect((await ask(1)).output).to.match(/trust/i);
    expect(served()).to.equal(before);
    await askAtLevel('experimental');
  });

  it('revokes a model', async () => {
    await step('model revoke');
    const isRefused = ({ message }: Error) => message.includes('NO_CAPABLE_NODE');
    await eventually('the refusal', () => askAtLevel('experimental').then(() => false, isRefused));
    await until(take('model versions'), /revoked/);
  });

  it('refuses a revoked API key', async () => {
    await chat();
    await step('key revoke');
    expect((await chat(1)).output)
      .to.contain('AuthenticationError')
      .and.contain('401');
  });

  it('removes an operator and a node', async () => {
    await checkRoutes(false);
    await steps('propose', 'vote', 'vote');
    await until(take('decisions'), /passed +Remove Cy[^]*permanent/);
    await steps('renewal', 'renewal');
    await steps('--remove-node', 'vote', 'vote');
    await until(take('decisions'), /passed +Remove berlin/);
  });

  it('replaces a self-signed certificate, and then the saved gateway that pins it', async () => {
    await step('install', { CERTS });
    await step('sed');
    await step('kill', { PID: String(nodes.get('gpu')!.child.pid) });
    await logged('gpu', '"msg":"reloaded"');
    const GATEWAY = await printed('--client');
    expect((await machines.run('Dora', 'watershed cluster sign', {}, 1)).output).to.contain('not match');
    await step('--save-gateway', { GATEWAY });
    await machines.run('Dora', 'watershed cluster sign');
    expect(guide.remaining).to.deep.equal([]);
  });

  it('refuses a stranger, the removed operator and the removed node on every route that is not public', async () => {
    await checkRoutes(true);
  });

  it('tells the owner of the removed node', async () => {
    const status = () => machines.run('Host C', 'watershed node status ./berlin', {}, 2);
    // The node loses its majority a few seconds before it can tell why.
    await eventually('the status', async () => (await status()).output.includes('removed'), 90_000);
  });

  it('has sent no prompt, answer, API key or pod content in the clear', async function () {
    if (tcpdump === null) return this.skip();
    const { localise } = machines.network;
    const file = machines.path('Wire', 'all.pcap');
    function search() {
      const streams = readStreams(file);
      const haystack = Buffer.concat([readFileSync(file), ...streams.map(({ bytes }) => bytes)]);
      const found = Object.keys(secrets).filter((name) => contains(haystack, secrets[name]!));
      return { streams, found, plain: streams.filter((one) => !isTls(one)).map(({ to }) => to) };
    }
    const { streams, ...clean } = search();
    expect(clean).to.deep.equal({ found: [], plain: [] });
    const ports = ['1:7400', '1:7443', '2:7400', '2:7443', '3:7400', '3:7401', '3:7444'];
    expect(streams.map(({ to }) => to)).to.include.members(ports.map((end) => localise(`192.0.2.${end}`)));

    // The control: one host sends the same text to another without TLS, and both checks must notice.
    const TEXT = JSON.stringify(secrets);
    await machines.run('Host B', 'printf %s "$TEXT" > /dev/tcp/192.0.2.1/7443', { TEXT });
    await eventually('the control', () => search().plain.length > 0);
    expect(search().found).to.have.members(['API key', 'prompt', 'answer', 'question', 'diary', 'recipes']);
    await tcpdump.stop('SIGINT');
    expect(tcpdump.output).to.match(/^0 packets dropped by kernel/m);
  });
});
