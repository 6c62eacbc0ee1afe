/** `takeout` and `pod delete-all` with a closed account. Set MEMBER_FILES=2000 for a whole photo library. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../../live/base/identity.ts';
import { cli, eventually, Hosts, must, type Host } from '../../../live/hosts.ts';
import type { Json } from '../../../live/support/pilot.ts';
import { itLong } from '../../../support/long.ts';

const COUNT = Number(process.env['MEMBER_FILES'] ?? 3);
const FILM = randomBytes(4_500_000);

describe("a member's own data on the command line", function () {
  this.timeout(240_000);
  let hosts: Hosts, gate: Host, store: Host, asAnn: string[], asBo: string[];
  const at = (path: string): string => join(hosts.root, path);
  const deleteAll = (...flags: string[]) => cli('pod', 'delete-all', '--yes', '--json', ...flags, ...asAnn);
  const read = (path: string): string => readFileSync(at(path), 'utf8');

  async function write(name: string, contents: string | Buffer, as = asAnn): Promise<void> {
    writeFileSync(at('notes.txt'), contents);
    await must('pod', 'write', name, at('notes.txt'), ...as);
  }

  before(async () => {
    hosts = new Hosts();
    gate = await hosts.init('hall', 'gateway,index,pod-host,compute', '--model', 'a/embed=built-in');
    store = await hosts.init('barn', 'pod-host');
    const { keys } = await hosts.form('village', [gate, store]);
    const ledger = (...words: string[]) => must('ledger', ...words, '--key', keys[0], ...gate.gateway);
    await eventually('a tariff', () => ledger('tariff', '--fixed', '3EUR', '--block', '1EUR'));
    for (const name of ['Ann', 'Bo']) {
      const { id } = readIdentity(hosts.key(name));
      await ledger('subscribe', id);
      await ledger('name', id, name);
      await ledger('pay', id, '5EUR', '--reference', `from ${name}`);
    }
    [asAnn, asBo] = ['Ann', 'Bo'].map((name) => ['--owner', hosts.key(name), ...gate.gateway]);
    const create = (...words: string[]) =>
      eventually('a pod', () => must('pod', 'create', ...words, '--home', 'eu'));
    await create('own', ...asBo);
    await write('own', 'of Bo', asBo);
    await create('empty', ...asAnn);
    await create('held', '--hold', ...asAnn);
    await write('held', 'first');
    await write('held', 'second');
    await create('film', '--encrypt', ...asAnn);
    await write('film', FILM);
    mkdirSync(at('Photos'));
    for (let i = 0; i < COUNT; i++) writeFileSync(at(`Photos/${i}.jpg`), 'x'.repeat(i));
    await must('pod', 'upload-folder', at('Photos'), '--home', 'eu', ...asAnn);
    mkdirSync(at('Old'));
    writeFileSync(at('Old/letter'), 'old');
    await must('pod', 'upload-folder', at('Old'), '--home', 'eu', ...asAnn);
    const grant = await must(
      'pod',
      'grant',
      'held',
      readIdentity(hosts.key('Bo')).id,
      '--purpose',
      'audit',
      ...asAnn,
    );
    await eventually('a read', () => must('pod', 'read', grant.out.trim(), '--out', at('read'), ...asBo));
    await must('pod', 'unshare', 'held', ...asAnn);
    await eventually('a key', () => must('key', 'create', 'laptop', ...asAnn));
    await eventually('an answer', () => must('ask', 'Hello', '--model', 'a/embed', ...asAnn));
    await ledger('subscribe', 'Ann', '--end');
  });
  after(() => hosts?.close());

  it('is reported as incomplete if a host is down, and is then continued', async () => {
    await store.stop();
    const first = await cli('takeout', at('copy'), ...asAnn);
    expect(first.code, first.output).to.equal(75);
    expect(first.output).to.match(/barn does not answer.*INCOMPLETE/);
    expect(read('copy/README.txt')).to.contain('INCOMPLETE');
    expect(read('copy/files/Photos/2.jpg')).to.equal('xx');
    writeFileSync(at('copy/files/Photos/1.jpg'), 'y');
    await store.start().until(true);
    await eventually('a complete takeout', () => must('takeout', at(`try-${Date.now()}`), ...asAnn));
    const { ino } = statSync(at('copy/files/Photos/2.jpg'));
    await eventually('a deletion', () => must('pod', 'delete', 'Old/letter', ...asAnn));
    const { out, output } = await must('takeout', at('copy'), '--json', ...asAnn);
    expect(output).to.contain('left over: files/Old/letter');
    expect(JSON.parse(out).leftOver).to.deep.equal(['files/Old/letter']);
    expect(read('copy/README.txt')).to.contain('files/Old/letter');
    expect(read('copy/files/Old/letter')).to.equal('old');
    expect(JSON.parse(out)).to.include({ isComplete: true, files: COUNT + 2, emptyPods: 1 });
    expect(statSync(at('copy/files/Photos/2.jpg')).ino).to.equal(ino);
    expect(read('copy/files/Photos/1.jpg')).to.equal('x');
  });

  it('includes every version, files of the same name, consents and readers', () => {
    const pods: Json[] = JSON.parse(read('copy/pods.json'));
    const [film, held] = [1, 2].map((count) =>
      pods.find(({ name, versions }) => name === 'notes.txt' && versions.length === count)!,
    );
    expect(readFileSync(at(`copy/${film['versions'][0].savedAs}`)).equals(FILM)).to.equal(true);
    expect(held['versions'].map(({ savedAs }: Json) => read(`copy/${savedAs}`))).to.deep.equal([
      'first',
      'second',
    ]);
    expect(held['policy'].terms.policy.retention.legalHold).to.equal(true);
    expect(held['consent'].withdrawals).to.have.length(1);
    expect(held['receipts'][0].purpose).to.equal('audit');
    expect(readdirSync(at('copy/files/Photos'))).to.have.length(COUNT);
  });

  it("includes the account and a verifiable bill, and no other member's entries", async () => {
    expect(read('copy/ledger.json'))
      .to.contain('"Ann"')
      .and.contain('from Ann')
      .and.not.match(/[ "]Bo"/);
    expect(read('copy/api-keys.json')).to.contain('laptop');
    expect(JSON.parse(read('copy/account.json')).subscription).to.equal(null);
    expect(JSON.parse(read('copy/usage/receipts-1.json')).receipts).not.to.be.empty;
    await must('bill', '--receipts', at('copy/usage/receipts-1.json'));
  });

  it('never overwrites a complete takeout or other files', async () => {
    for (const folder of ['copy', 'Photos'])
      expect((await cli('takeout', at(folder), ...asAnn)).output).to.contain('name a new folder');
  });

  it('is not deleted without confirmation', async () => {
    const { isTTY } = process.stdin;
    process.stdin.isTTY = false;
    const { code, output } = await cli('pod', 'delete-all', ...asAnn).finally(
      () => (process.stdin.isTTY = isTTY),
    );
    expect(code).to.equal(64);
    expect(output).to.contain('add --yes');
  });

  itLong('is deleted with --force while one of two hosts is down, which the result names', async () => {
    // An earlier test may have deleted this file already.
    await cli('pod', 'delete', 'Old/letter', ...asAnn);
    await store.stop();
    const refused = await deleteAll();
    expect([refused.code, JSON.parse(refused.out).deleted], refused.output).to.deep.equal([75, 0]);
    const first = await deleteAll('--force');
    expect(first.code, first.output).to.equal(75);
    expect(JSON.parse(first.out)).to.deep.include({
      isComplete: false,
      deleted: COUNT + 2,
      certificates: [],
    });
    expect(first.output).to.match(/barn: this host has not confirmed/);
    await store.start().until(true);
  });

  it('is deleted in one step, except under a legal hold', async () => {
    await eventually('only the hold remains', async () => (await deleteAll()).code === 1);
    expect((await deleteAll()).output).to.match(/^held: .*legal hold.*--no-hold/);
    await must('pod', 'policy', 'held', '--no-hold', ...asAnn);
    await eventually('the last certificate', async () => (await deleteAll()).code === 0);
    expect((await must('pod', 'list', ...asAnn)).out).to.contain('You have no pods');
    await eventually("Bo's file", () => must('pod', 'read', 'own', '--out', at('own'), ...asBo));
  });
});
