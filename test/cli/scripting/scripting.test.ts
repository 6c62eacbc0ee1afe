/** What scripts rely on: JSON from a real node, and the exit codes when a server fails. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer, request, type IncomingMessage } from 'node:http';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createProgram } from '../../../cli/main.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { ADMIN_SOCKET } from '../../../live/folder/admin-socket.ts';
import { PUBLISHER_FOLDER } from '../../../live/pilot/layout.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { eventually } from '../../live/hosts.ts';
import { writeModel } from '../../live/support/model-cluster.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../live/support/pilot.ts';
import { freePort } from '../../support/free-port.ts';
import { COMMANDS, hasOption, listRunnable } from './command-table.ts';
import { runAtOnce, type Result } from './concurrent-cli.ts';
import { formatInvitation } from '../../../live/cluster/invitations.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIO = fileURLToPath(new URL('../../../scenarios/small-world.yaml', import.meta.url));

describe('commands in scripts', function () {
  this.timeout(240_000);
  const runnable = listRunnable(createProgram());
  const servers: Server[] = [];
  const sockets: Socket[] = [];
  let root = '';
  let home = '';
  let ann = '';
  let federation: Federation;

  /** Splits a line, and adds the gateway and the key if the command takes them. */
  function wordsOf(line: string, url = federation.nodes[0].url, folder = home): string[] {
    const words = line
      .trim()
      .split(/ +/)
      .map((word) => word.replace(/^~/, folder));
    const command = runnable.get(words.slice(0, 2).join(' ')) ?? runnable.get(words[0])!;
    if (!hasOption(command, '--gateway') || words.includes('--gateway')) return words;
    const key = hasOption(command, '--owner')
      ? ['--owner', join(folder, 'ann')]
      : ['--key', join(root, 'operators/france/1')];
    return [...words, '--gateway', url, ...(words.includes(key[0]) ? [] : key)];
  }

  async function run(line: string, url?: string): Promise<Result> {
    return (await runAtOnce([wordsOf(line, url)]))[0];
  }

  async function must(line: string, expected = 0): Promise<string> {
    const { code, out, err } = await run(line);
    expect(code, `${line}: ${out}${err}`).to.equal(expected);
    return out;
  }

  async function expectJson(line: string, fields: object, code = 0): Promise<void> {
    const out = await must(`${line} --json`, code);
    expect(JSON.parse(out), `${line}: ${out}`).to.deep.nested.include(fields);
  }

  async function listen(server: Server, path?: string): Promise<string> {
    servers.push(server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined))));
    await once(path === undefined ? server.listen(0, '127.0.0.1') : server.listen(path), 'listening');
    return path ?? `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  before(async () => {
    root = makeFolder();
    home = join(root, 'home');
    const node = pilotNode(
      'france/one',
      'eu/fr',
      ['gateway', 'index', 'bridge', 'compute', 'pod-host'],
      ['near'],
    );
    federation = await startFederation(pilotOf([node]), { folder: root });
    mkdirSync(home);
    ann = openIdentity(join(home, 'ann')).id;
    writeFileSync(join(home, 'bank.csv'), 'Date,Name,Amount\n2020-09-21,Ann,2.50\n');
    writeFileSync(
      join(home, 'agent.json'),
      JSON.stringify({
        proposal: 'Greets.',
        understood: true,
        authorise: 'execute',
        steps: [{ model: 'near', text: 'Hello' }],
      }),
    );
    writeModel(join(home, 'model.onnx'), 1e5);
    cpSync(SCENARIO, join(home, 'a.yaml'));
    cpSync(join(SCENARIO, '../canary.yaml'), join(home, 'b.yaml'));
    await must(`ledger subscribe ${ann}`);
    await must(`ledger name ${ann} Ann`);
    await eventually('the node is ready', () => must('pod list'));
  });

  after(async () => {
    for (const socket of sockets) socket.destroy();
    for (const server of servers) server.close();
    await federation?.stop();
    removeFolder(root);
  });

  it('print only JSON when there is nothing to list', async () => {
    for (const { path, server, output, line } of COMMANDS)
      if (server === 'gateway' && output === 'shows' && line.trim() === path)
        await eventually(line, async () => JSON.parse(await must(`${line} --json`)));
    await expectJson('pod list', { pods: [], isComplete: true });
    await expectJson('pod agents', { agents: [] });
    await expectJson('decisions', { charter: null, decisions: [], proposals: [] });
    await expectJson('cluster peer', { peerings: [] });
    await expectJson('ledger settle', { debts: [] });
    await expectJson('ledger', { tariffs: [] });
  });

  describe('with stored data', () => {
    before(async () => {
      await must('ledger tariff --fixed 3EUR');
      await must('ledger pay Ann 10EUR');
      await eventually('the key exists', () => must('key create laptop'));
      await eventually('the pod exists', () => must('pod create diary --home eu/fr'));
      await eventually('the pod is written', () => must('pod write diary ~/bank.csv'));
      await eventually('the pod is exported', () => must('pod export diary ~/diary.zip'));
      await eventually('the model answers', () => must('ask Hello --model near'));
      await must(`model publish ~/model.onnx --name my/model --no-test-load --key ~/../${PUBLISHER_FOLDER}`);
    });

    it('print only JSON, for every command that reads from a gateway', async () => {
      // simulate-proposal.test.ts has the load that `cluster simulate` needs.
      for (const { path, server, output, line } of COMMANDS)
        if (server === 'gateway' && output === 'shows' && path !== 'cluster simulate')
          JSON.parse(await must(`${line} --json`, path === 'pod certificate' ? 1 : 0));
    });

    it('report pods, models and money as data', async () => {
      await expectJson('pod list', { 'pods[0].name': 'diary', 'pods[0].state': 'active' });
      await expectJson('pod history diary', { 'versions[0].file.name': 'bank.csv' });
      await expectJson('pod where diary', { 'hosts[0].name': 'france/one', 'hosts[0].isReachable': true });
      await expectJson('pod policy diary', { homeRegion: 'eu/fr' });
      await expectJson('pod show ~/diary.zip --owner ~/ann', { owner: ann, sizeBytes: 37 });
      await must('pod create gone --home eu/fr');
      await eventually('the deletion', () => must('pod delete gone'));
      await expectJson('pod certificate gone', { state: 'certified', 'certificate.by': 'france/one' });
      await expectJson('model versions my/model', { 'versions[0].version': 1 });
      await expectJson('model check my/model', { stable: 1 });
      await expectJson('account', { account: ann, 'tariffs[0].fixedMicros': 3e6 });
      await eventually('the bill', () => expectJson('bill', { isVerified: true, differences: [] }));
      await expectJson('receipts --export ~/receipts.json', { missing: 0 });
      await expectJson('ledger reverse', { 'entries[2].document.payment.micros': 10e6 });
      await expectJson('ledger import ~/bank.csv', { isEntered: false, 'rows[0].micros': 2.5e6 });
    });

    it('report an outgoing bank row whose date is unreadable', async () => {
      writeFileSync(join(home, 'fees.csv'), 'Date,Name,Amount\nsoon,Bank,-1.00\n2020-09-21,Ann,2.50\n');
      await expectJson('ledger import ~/fees.csv', { 'rows[0].date': null, 'rows[0].micros': -1e6 });
    });

    it('report proposals and their votes as data', async () => {
      await must('charter ~/charter.json --ballot 1h --rule policy.discussion=0s');
      await must('charter ~/charter.json --sign');
      await must('propose Retries --set retries=5');
      await expectJson('decisions Retries', { title: 'Retries', 'changes[0].value': 5, votes: [] });
      await must('propose Ban --model-version my/model@1=off --track emergency');
      await must('vote Ban yes');
      await eventually('the decision', () => expectJson('settings', { 'decided[0].decision': 1 }));
      await must('decisions --export ~/log.json');
      await expectJson('decisions --verify ~/log.json', {
        faults: [],
        'decisions[0].outcome': 'passed',
        'decisions[0].proposal.votes[0].choice': 'yes',
      });
    });

    it('report on files as data', async () => {
      await expectJson(
        'validate ~/a.yaml ~/bank.csv',
        { 'files[0].isValid': true, 'files[1].problems[0].line': 1 },
        64,
      );
      await expectJson('replay ~/../nodes/france.one/journal-1.jsonl', { verdict: 'pass' });
      await must('run ~/a.yaml --until 5s --out ~/../run', 2);
      await expectJson('why ~/../run node europe/paris-1', { subject: 'node' });
      writeFileSync(join(home, 'secret'), 'a long passphrase for the test');
      await must('node backup ~/../nodes/france.one ~/../backup --passphrase-file ~/secret');
      await expectJson('node verify-backup ~/../backup --passphrase-file ~/secret', { verdict: 'whole' });
    });

    it('refuse --json with a change, instead of printing text or skipping the change', async () => {
      for (const line of [
        'pod policy diary --hold',
        'ledger reverse abcd',
        'ledger settle b 1EUR',
        'cluster peer --invite',
        'cluster sign --approve renewal',
      ]) {
        const result = await run(`${line} --json`);
        expect(result).to.include({ code: 64, out: '' });
        expect(result.err).to.contain('--json');
      }
    });

    /** Returns the URL of a proxy that forwards every request, but loses some replies. */
    async function loseReplies(isLost: (sent: IncomingMessage) => boolean): Promise<string> {
      const { origin, host } = new URL(federation.nodes[0].url);
      const proxy = createHttpServer((sent, response) => {
        const options = { method: sent.method, headers: { ...sent.headers, host }, agent: false };
        const forwarded = request(origin + sent.url, options, (reply) => {
          if (isLost(sent)) reply.resume().on('end', () => response.destroy());
          else reply.pipe(response.writeHead(reply.statusCode!, reply.headers));
        });
        sent.pipe(forwarded.on('error', () => response.destroy()));
      });
      return `http://${await listen(proxy)}`;
    }

    it('call a write with a lost reply safe to repeat only if it is idempotent', async () => {
      const url = await loseReplies(({ method }) => method !== 'GET');
      const paid = await run('ledger pay Ann 7EUR --reference unconfirmed', url);
      expect(paid.code, paid.err).to.equal(76);
      expect(paid.err)
        .to.contain('The outcome is unknown')
        .and.not.match(/safe|Nothing was changed/);
      expect(await must('ledger reverse')).to.contain('unconfirmed');
      const asked = await run('ask Hello --model near --deadline 2s', url);
      expect(asked.code, asked.err).to.equal(76);
      const named = await run('ledger name Ann Anna', url);
      expect(named.code, named.err).to.equal(75);
      expect(named.err).to.contain('safe to repeat');
    });

    it('exit with 76 if a read fails after a write has succeeded', async () => {
      let hasWritten = false;
      const url = await loseReplies(({ method }) => (hasWritten ||= method === 'POST') && method === 'GET');
      const { code, err } = await run(`model revoke my/model 1 --key ~/../${PUBLISHER_FOLDER}`, url);
      expect(code, err).to.equal(76);
      expect(err).to.contain('partly done');
    });

    it('exit with 64 if the server is not a node', async () => {
      const url = `http://${await listen(createHttpServer((_, response) => response.end('<html>')))}`;
      for (const line of ['account', 'decisions', 'pod where diary', 'model list', 'cluster sign'])
        expect((await run(line, url)).code, line).to.equal(64);
    });

    it('exit with 75 and give the cause, if the server is absent, closes the connection or stays silent', async () => {
      await must('node init ~/applicant --region eu/fr --address none');
      const hosts = {
        absent: `127.0.0.1:${await freePort()}`,
        closing: await listen(createServer((socket) => socket.destroy())),
        silent: await listen(createServer((socket) => socket.resume())),
      };
      const attempts = Object.entries(hosts).flatMap(([error, host]) => {
        const folder = join(root, error);
        cpSync(home, folder, { recursive: true });
        const invitation = formatInvitation({
          purpose: 'join',
          address: `https://${host}`,
          sponsor: ann,
          genesis: ann,
          secret: 'ab'.repeat(16),
        });
        // Orders on the admin socket may take hours, so silence is no failure there.
        return COMMANDS.filter(
          ({ server }) => server !== 'none' && (server !== 'socket' || error !== 'silent'),
        ).map(({ path, line }) => ({
          path,
          error,
          words: wordsOf(
            line.replaceAll('HOST', host).replace('INVITATION', invitation),
            `http://${host}`,
            folder,
          ),
        }));
      });
      await listen(
        createServer((socket) => socket.destroy()),
        join(root, 'closing', ADMIN_SOCKET),
      );
      const results = await runAtOnce(attempts.map(({ words }) => words));
      const wrong = attempts.flatMap(({ path, error }, i) => {
        const { code, err } = results[i];
        // `conform` has its own documented code, and a grant is signed locally.
        const expected = { conform: 64, 'pod grant': 0 }[path] ?? 75;
        return code === expected && err !== '' ? [] : [`${path} (${error}) exited with ${code}: ${err}`];
      });
      expect(wrong.length, wrong.join('\n')).to.equal(0);
    });
  });

  // Only a process of its own can run out of work while a request is stuck, which Node reports as exit code 13.
  it('do not exit silently if the server closes their first connection', async () => {
    const url = `http://${await listen(createServer((socket) => socket.destroy()))}`;
    await Promise.all(
      ['decisions', 'model list', 'cluster sign'].map(async (line) => {
        const { code, err } = await new Promise<{ code: unknown; err: string }>((resolve) =>
          execFile(process.execPath, [CLI, ...wordsOf(line, url)], (error, _, stderr) =>
            resolve({ code: error?.code, err: stderr }),
          ),
        );
        expect(code, `${line}: ${err}`).to.equal(75);
        expect(err).to.contain(`no node answers at ${url}`);
      }),
    );
  });
});
