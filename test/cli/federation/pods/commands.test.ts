import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { makeFolder, metricsWhen, pilotNode, pilotOf, removeFolder } from '../../../live/support/pilot.ts';
import { freePort } from '../../../support/free-port.ts';
import { describeLong } from '../../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));

interface Sent {
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

describeLong('watershed pod commands', function () {
  this.timeout(240_000);
  const folder = makeFolder();
  let federation: Federation;
  let at: string[];

  before(async () => {
    const host = (name: string, region: string): ReturnType<typeof pilotNode> =>
      pilotNode(name, region, ['gateway', 'pod-host', 'index']);
    const nodes = [
      host('europe/paris', 'eu/fr'),
      host('europe/lyon', 'eu/fr'),
      host('europe/berlin', 'eu/de'),
    ];
    federation = await startFederation(pilotOf(nodes), { folder: join(folder, 'federation') });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3, 30_000);
    at = ['--federation', join(folder, 'federation')];
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  function run(words: readonly string[], input = '', owner: string | null = 'owner'): Sent {
    const args = [CLI, 'pod', ...words, ...(owner === null ? [] : ['--owner', join(folder, owner)])];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: folder,
      encoding: 'utf8',
      input,
    });
    return { status, out: stdout, err: stderr.replace(/^watershed: building once …\n/, '') };
  }

  it('a grant can be revoked before the first write', () => {
    run(['create', 'blank', '--home', 'eu/fr', ...at], '', 'early');
    const reader = run(['key'], '', 'early-reader').out.trim();
    const granted = run(['grant', 'blank', reader, ...at], '', 'early');
    expect(granted.err).to.contain('blank has no contents yet');
    expect(run(['unshare', 'blank', ...at], '', 'early').status).to.equal(0);
    run(['write', 'blank', ...at], 'private', 'early');
    const read = (grant: Sent): Sent => run(['read', grant.out.trim(), ...at], '', 'early-reader');
    expect(read(granted)).to.include({ status: 1, out: '' });
    expect(read(run(['grant', 'blank', reader, ...at], '', 'early')).out).to.equal('private');
  });

  it('policy keeps unspecified terms, and prints the effective ones', () => {
    const begun = run(['create', 'kept', '--home', 'eu/fr', '--hold', '--encrypt', '--days', '30', ...at]);
    expect(begun.out).to.equal(
      'kept created, stored only in eu/fr\n' +
        '  encrypted on disk; legal hold: deletion is blocked; deleted 30 days after creation\n',
    );
    run(['write', 'kept', ...at], 'geheimnis');
    const moved = run(['policy', 'kept', '--home', 'eu/de', ...at]);
    expect(moved.out).to.equal(
      'kept is stored only in eu/de: confirmed by every pod host\n' +
        '  encrypted on disk; legal hold: deletion is blocked; deleted 30 days after creation\n',
    );
    expect(run(['delete', 'kept', ...at]).err).to.include('the pod is under a legal hold');
    expect(run(['list', ...at]).out).to.include('encrypted on disk; legal hold: deletion is blocked');
    const shown = run(['policy', 'kept', ...at]).out;
    for (const line of [
      /^kept is stored only in eu\/de \(policy 2\)$/m,
      /^ {2}crossing {2}not allowed$/m,
      /^ {2}contents {2}encrypted on disk$/m,
      /^ {2}kept {6}until \d{4}-\d\d-\d\d [\d:]+ UTC\S*$/m,
      /^ {2}hold {6}legal hold: deletion is blocked$/m,
    ])
      expect(shown).to.match(line);
    const freed = run(['policy', 'kept', '--no-hold', '--no-days', '--no-encrypt', ...at]);
    expect(freed.out).to.equal('kept is stored only in eu/de: confirmed by every pod host\n');
    expect(run(['delete', 'kept', ...at]).err).to.match(/^note: the certificate does not cover/);
  });

  it('policy builds on the current policy, even if another device set it', () => {
    run(['create', 'twice', '--home', 'eu/fr', ...at]);
    run(['write', 'twice', ...at], 'one');
    const records = join(folder, 'owner', 'pods.json');
    const old = readFileSync(records);
    run(['policy', 'twice', '--hold', ...at]);
    writeFileSync(records, old);
    expect(run(['policy', 'twice', '--days', '9', ...at]).out).to.equal(
      'twice is stored only in eu/fr: confirmed by every pod host\n' +
        '  legal hold: deletion is blocked; deleted 9 days after creation\n',
    );
  });

  it('read and export need no --version if concurrent versions have the same bytes', () => {
    run(['create', 'alike', '--home', 'eu/fr', ...at]);
    const records = join(folder, 'owner', 'pods.json');
    const old = readFileSync(records);
    for (const key of ['here', 'there']) {
      writeFileSync(records, old);
      run(['write', 'alike', '--idempotency-key', key, ...at], 'the same');
    }
    expect(run(['history', 'alike', ...at]).out).to.include('are concurrent');
    expect(run(['read', 'alike', ...at])).to.deep.equal({ status: 0, out: 'the same', err: '' });
    expect(run(['export', 'alike', 'alike.zip', ...at])).to.include({ status: 0, err: '' });
  });

  it('R6.1-4: policy --encrypt removes the existing plaintext from every disk', async () => {
    const nodes = join(folder, 'federation', 'nodes');
    const filesWith = (words: string): string[] =>
      readdirSync(nodes, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => join(parentPath, name))
        .filter((path) => readFileSync(path).includes(words));
    run(['create', 'opened', '--home', 'eu/fr', ...at]);
    expect(run(['write', 'opened', ...at], 'plain words by the river').status).to.equal(0);
    expect(filesWith('words by the river')).to.have.length(2);
    expect(run(['policy', 'opened', '--encrypt', ...at])).to.deep.equal({
      status: 0,
      out: 'opened is stored only in eu/fr: confirmed by every pod host\n  encrypted on disk\n',
      err: '',
    });
    for (let i = 0; i < 50 && filesWith('words by the river').length > 0; i++) await sleep(100);
    expect(filesWith('words by the river')).to.deep.equal([]);
    expect(run(['read', 'opened', ...at]).out).to.equal('plain words by the river');
    expect(run(['write', 'opened', ...at], 'and more').status).to.equal(0);
    // An empty pod has nothing to encrypt.
    run(['create', 'blank', '--home', 'eu/fr', ...at]);
    expect(run(['policy', 'blank', '--encrypt', ...at]).err).to.equal('');
  });

  it('--allow adds regions to the home region, and --no-allow removes them', () => {
    const begun = run(['create', 'abroad', '--home', 'eu/de', '--allow', 'eu/fr', ...at]);
    expect(begun.out).to.equal('abroad created, stored anywhere in eu/de, eu/fr\n');
    expect(run(['create', 'wide', '--home', 'eu/de', '--allow', 'eu', ...at]).out).to.equal(
      'wide created, stored anywhere in eu\n',
    );
    expect(run(['policy', 'abroad', '--no-allow', ...at]).out).to.equal(
      'abroad is stored only in eu/de: confirmed by every pod host\n',
    );
  });

  it('concurrent create commands with one key all succeed', async () => {
    const names = [1, 2, 3, 4, 5, 6].map((n) => `side-${n}`);
    const begun = await Promise.all(
      names.map((name) => {
        const args = [CLI, 'pod', 'create', name, '--home', 'eu/fr', '--owner', join(folder, 'crowd'), ...at];
        const child = spawn(process.execPath, args, { stdio: 'ignore' });
        return once(child, 'exit').then(([status]) => status as number);
      }),
    );
    expect(begun).to.deep.equal(names.map(() => 0));
    const listed = run(['list', ...at], '', 'crowd').out;
    for (const name of names) expect(listed).to.match(new RegExp(`^${name}  only in eu/fr`, 'm'));
  });

  it('create records the pod before it sends the request, and a retry reuses its number', async () => {
    const records = join(folder, 'later', 'pods.json');
    const noted = (): { name: string; number: number; isBegun: boolean }[] =>
      (
        JSON.parse(readFileSync(records, 'utf8')) as {
          pods: { name: string; number: number; isBegun: boolean }[];
        }
      ).pods;
    const nobody = run(
      ['create', 'late', '--home', 'eu/fr', '--federation', `127.0.0.1:${await freePort()}`],
      '',
      'later',
    );
    expect([nobody.status, nobody.err]).to.satisfy(
      ([status, err]: [number, string]) => status === 75 && /Nothing was changed\. Try again/.test(err),
    );
    const { number, isBegun } = noted()[0]!;
    expect(isBegun).to.equal(false);
    expect(run(['create', 'late', '--home', 'eu/fr', ...at], '', 'later').status).to.equal(0);
    expect(noted().map((pod) => [pod.number, pod.isBegun])).to.deep.equal([[number, true]]);
    const refused = run(['create', 'nowhere', '--home', 'asia-pac/japan', ...at], '', 'later');
    expect([refused.status, noted().length], refused.err).to.deep.equal([1, 1]);
  });

  it('read, history, log and export work if only a later gateway is in an allowed region', () => {
    run(['create', 'there', '--home', 'eu/de', ...at]);
    run(['write', 'there', ...at], 'zwei');
    expect(run(['read', 'there', ...at])).to.deep.equal({ status: 0, out: 'zwei', err: '' });
    expect(run(['history', 'there', ...at]).out).to.match(/4 bytes .*europe\/berlin/);
    expect(run(['log', 'there', ...at]).out).to.equal('nobody else has read it\n');
    expect(run(['export', 'there', 'there.zip', ...at]).err).to.equal('');
    const again = run(['export', 'there', 'there.zip', ...at]);
    expect([again.status, again.err]).to.deep.equal([
      64,
      'there.zip already exists; use --force to overwrite it\n',
    ]);
    expect(run(['export', 'there', 'there.zip', '--force', ...at]).status).to.equal(0);
  });

  it('a name can be reused after a certified deletion', () => {
    run(['create', 'short', '--home', 'eu/fr', ...at]);
    let deleted = run(['delete', 'short', ...at]);
    for (let i = 0; deleted.status === 75 && i < 10; i++) deleted = run(['certificate', 'short', ...at]);
    expect(deleted.out).to.match(/^short is deleted from every pod host\n/);
    expect(run(['list', ...at]).out).to.match(/^short {2}deleted from every pod host, \d{4}/m);
    expect(run(['create', 'short', '--home', 'eu/de', ...at]).out).to.include('short created');
    expect(run(['list', ...at]).out).to.match(/^short {2}only in eu\/de/m);
  });

  it('usage errors take one line', () => {
    run(['create', 'plain', '--home', 'eu/fr', ...at]);
    run(['write', 'plain', ...at], 'x');
    mkdirSync(join(folder, 'bad'));
    writeFileSync(join(folder, 'bad', 'key.pem'), '');
    mkdirSync(join(folder, 'half'));
    copyFileSync(join(folder, 'owner', 'key.pem'), join(folder, 'half', 'key.pem'));
    writeFileSync(join(folder, 'half', 'pods.json'), '{"format": 1, "po');
    mkdirSync(join(folder, 'new'));
    copyFileSync(join(folder, 'owner', 'key.pem'), join(folder, 'new', 'key.pem'));
    writeFileSync(join(folder, 'new', 'pods.json'), '{"format": 3, "pods": []}');
    writeFileSync(join(folder, 'file'), 'of mine');
    const cases: [string[], RegExp, string?][] = [
      [['write', 'plain', 'nofile.txt'], /^nofile\.txt: no such file/],
      [['write', 'plain', '.'], /^\.: expected a file, but this is a folder/],
      [['read', 'plain', '--out', 'nonexist/x'], /^nonexist\/x: no such file or folder/],
      [['read', 'plain', '--out', 'file'], /^file already exists; use --force/],
      [['list'], /bad\/key\.pem: a private Ed25519 key is expected/, 'bad'],
      [['list'], /half\/pods\.json: the file is truncated/, 'half'],
      [['list'], /new\/pods\.json: expected format 2, found 3/, 'new'],
      [['list'], /mistyped: no key found/, 'mistyped'],
      [['create', 'x', '--home', 'eu/fr'], /^.*file: it already exists and is not a folder/, 'file'],
      [['create', '', '--home', 'eu/fr'], /^"" is not a valid pod name/],
      [['create', 'we ird/../x', '--home', 'eu/fr'], /^"we ird\/\.\.\/x" is not a valid pod name/],
      [['create', '--home', 'eu/fr', '--', '-x'], /^"-x" is not a valid pod name/],
    ];
    for (const [words, expected, owner] of cases) {
      const { status, err } = words.includes('--')
        ? run(['create', ...at, '--owner', join(folder, 'owner'), ...words.slice(1)], '', null)
        : run([...words, ...at], '', owner);
      expect([status, err.trimEnd().split('\n').length], err).to.deep.equal([64, 1]);
      expect(err).to.match(expected);
    }
    expect(existsSync(join(folder, 'mistyped'))).to.equal(false);
    expect(readFileSync(join(folder, 'file'), 'utf8')).to.equal('of mine');
    expect(run(['create', 'x', '--home', 'eu/fr', '--days', '99999999', ...at]).err).to.match(/1 to 365000/);
    expect(run(['show', 'x', ...at]).err).to.match(/unknown option '--federation'/);
  });

  it('--federation reports a server that is unreachable or not a node, and accepts an address without a scheme', async () => {
    const page = createServer((_, response) => response.end('<html>'));
    await once(page.listen(0, '127.0.0.1'), 'listening');
    const place = `127.0.0.1:${(page.address() as AddressInfo).port}`;
    // Spawn asynchronously, so that this process's server can respond to the command.
    const args = [CLI, 'pod', 'read', 'plain', '--owner', join(folder, 'owner'), '--federation', place];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    const output = text(child.stderr);
    const [status] = (await once(child, 'exit')) as [number];
    page.close();
    expect([status, await output]).to.satisfy(
      ([code, line]: [number, string]) => code === 64 && /is not a Watershed node/.test(line),
    );
    const nobody = run(['read', 'plain', '--federation', `127.0.0.1:${await freePort()}`]);
    expect(nobody.status).to.equal(75);
    expect(nobody.err).not.to.include('The outcome is unknown');
    const url = federation.nodes[0]!.url.replace('http://', '');
    expect(run(['read', 'plain', '--federation', url]).out).to.equal('x');
  });
});
