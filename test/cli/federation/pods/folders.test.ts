import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { TargetFolder } from '../../../../cli/federation/pods/local-folders.ts';
import { policyOf } from '../../../../cli/federation/pods/policy-options.ts';
import { sourceOf } from '../../../../live/base/byte-source.ts';
import { confirmOwnSignature, openIdentity, signHash } from '../../../../live/base/identity.ts';
import { transferFiles } from '../../../../live/client/file-batch.ts';
import { FolderUpload } from '../../../../live/client/folder-upload.ts';
import { DetailsCipher } from '../../../../live/client/pod-details.ts';
import { listLibrary } from '../../../../live/client/pod-library.ts';
import { PodOwner } from '../../../../live/client/pod-owner.ts';
import { PodRecords } from '../../../../live/client/pod-records.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import {
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  removeFolder,
  until,
} from '../../../live/support/pilot.ts';
import { filesBelow } from './support/file-cluster.ts';
import { withStalledDownloads } from './support/stalled-downloads.ts';

const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));
const DATE = new Date('2024-05-06T07:08:09Z');
const POLICY = policyOf('eu/fr', { encrypt: true });
const PLAN = { cluster: 'france', home: 'eu/fr', policy: POLICY, shouldReplace: false };
const MAX_PODS = 40;
const PHOTOS = {
  'a.jpg': 'lower',
  'A.jpg': 'upper',
  '.empty': '',
  'e\u0301te\u0301/河 🌊.txt': 'river',
  'x/y/a.jpg': 'deep',
};

describe('watershed pod with folders', function () {
  this.timeout(180_000);
  const root = makeFolder();
  const at = (...names: string[]): string => join(root, ...names);
  let federation: Federation;
  let owner: PodOwner;

  function write(folder: string, files: Record<string, string>): void {
    for (const [path, contents] of Object.entries(files)) {
      mkdirSync(dirname(at(folder, path)), { recursive: true });
      writeFileSync(at(folder, path), contents);
      utimesSync(at(folder, path), DATE, DATE);
    }
  }

  function read(folder: string): Record<string, string> {
    const paths = readdirSync(at(folder), { recursive: true, withFileTypes: true })
      .filter((one) => one.isFile())
      .map((one) => join(one.parentPath, one.name));
    return Object.fromEntries(paths.map((path) => [relative(at(folder), path), readFileSync(path, 'utf8')]));
  }

  const start = (url: string, verb: string, ...words: string[]) =>
    spawn(process.execPath, [CLI, 'pod', verb, '--owner', 'owner', '--federation', url, ...words], {
      cwd: root,
    });

  async function run(verb: string, ...words: string[]) {
    const child = start(federation.nodes[0]!.url, verb, ...words);
    const [out, err, [status]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ]);
    return { status, out: out.trim(), err: err.replace(/\s+/g, ' ') };
  }
  const upload = (...words: string[]) => run('upload-folder', '--home', 'eu/fr', ...words);
  const download = (...words: string[]) => run('download-folder', ...words);
  const list = () => listLibrary(owner, new PodRecords(at('owner'), owner));
  const localFile = (path: string, bytes: Buffer) => ({
    path,
    sizeBytes: bytes.length,
    type: '',
    modifiedMs: 0,
    open: () => Promise.resolve(sourceOf(bytes)),
  });

  before(async () => {
    const podStorage = { availableBytes: 1e9, maxPodBytes: 6e6, encryption: true };
    const nodes = ['france/paris', 'france/lyon'].map((name) => ({
      ...pilotNode(name, 'eu/fr', ['gateway', 'pod-host', 'index']),
      podStorage,
    }));
    const pilot = pilotOf(nodes);
    const parameters = { ...pilot.parameters, maxPods: MAX_PODS };
    federation = await startFederation({ ...pilot, parameters }, { folder: at('federation') });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 2);
    owner = new PodOwner(openIdentity(at('owner')), [federation.nodes[0]!.url]);
    cpSync(at('owner'), at('laptop'), { recursive: true });
  });

  after(async () => {
    await federation?.stop();
    removeFolder(root);
  });

  it('another device restores names, subfolders and dates, which no node can read', async () => {
    write('Photos', PHOTOS);
    expect(await upload('Photos/')).to.include({ status: 0, out: 'Photos: 5 uploaded' });
    expect(await download('Photos', 'copy', '--owner', 'laptop')).to.include({
      status: 0,
      out: 'copy: 5 downloaded',
    });
    expect(read('copy')).to.deep.equal(PHOTOS);
    expect(statSync(at('copy/a.jpg')).mtime).to.deep.equal(DATE);
    expect((await owner.pods()).every(({ policy }) => policy!.terms.policy.encryptionRequired)).to.equal(
      true,
    );
    expect(Object.values(read('federation')).some((one) => one.includes('Photos'))).to.equal(false);
  });

  it('a download explains a name that is a file, a misspelt subfolder or empty', async () => {
    expect((await download('Photos/a.jpg', 'none')).err).to.include('is a file, not a folder');
    expect((await download('Photos/x/z/z', 'none')).err).to.include('your folders in Photos/x are y');
    expect((await download('Photos', '')).err).to.include("the local folder's name is empty");
  });

  it('both commands report a file that differs, and overwrite it only with --replace', async () => {
    write('Photos', { 'a.jpg': 'LOWER' });
    write('copy', { extra: 'mine' });
    const refused = await upload('Photos', '--no-encrypt');
    expect(refused).to.include({ status: 1, out: 'Photos: 0 uploaded, 4 identical, 1 different' });
    expect(refused.err).to.include('different: Photos/a.jpg').and.include('policy still applies to 5 files');
    expect((await upload('Photos', '--replace')).out).to.include('1 replaced, 4 identical');
    expect((await download('Photos', 'copy')).status).to.equal(1);
    expect(read('copy')['a.jpg']).to.equal('lower');
    expect((await download('Photos', 'copy', '--replace')).status).to.equal(0);
    expect(read('copy')).to.deep.equal({ ...PHOTOS, 'a.jpg': 'LOWER', extra: 'mine' });
  });

  it('both commands match names in another Unicode form', async () => {
    write('composed', { '\u00e9t\u00e9/河 🌊.txt': 'river' });
    expect((await upload('composed', '--name', 'Photos')).out).to.include('0 uploaded, 1 identical');
    expect((await download('Photos', 'composed')).out).to.include('4 downloaded, 1 identical');
  });

  it('other commands take a path, also after the file is deleted and uploaded again', async () => {
    await run('delete', 'Photos/x/y/a.jpg', '--owner', 'laptop');
    expect((await upload('Photos')).out).to.include('1 uploaded, 4 identical');
    await run('write', 'Photos/x/y/a.jpg', 'copy/extra');
    await download('Photos/x', 'part');
    expect(read('part')).to.deep.equal({ 'y/a.jpg': 'mine' });
  });

  it('an upload reports each entry that it cannot store, and stores the others', async () => {
    write('odd', {
      big: 'x'.repeat(7e6),
      'e\u0301': '1',
      '\u00e9': '2',
      'Icon\r': '3',
      [`${'d'.repeat(250)}/`.repeat(5) + 'f']: '4',
    });
    writeFileSync(Buffer.concat([Buffer.from(at('odd/latin')), Buffer.of(0xe9)]), '5');
    symlinkSync(at('Photos'), at('odd/link'));
    cpSync(at('owner'), at('odd/keys'), { recursive: true });
    const result = await upload('odd', '--owner', 'odd/keys');
    expect(result).to.include({ status: 1, out: 'odd: 2 uploaded, 4 failed' });
    for (const reason of [
      'maxPod',
      'equivalent name',
      'as odd/Icon_',
      '1024 bytes',
      'UTF-8',
      'symbolic link',
      'private key',
    ])
      expect(result.err).to.include(reason);
  });

  it('a download follows no link in its target, even with --replace', async () => {
    write('outside', { kept: 'kept' });
    mkdirSync(at('linked'));
    symlinkSync(at('outside'), at('linked/x'));
    symlinkSync(at('outside/kept'), at('linked/a.jpg'));
    symlinkSync(at('outside/absent'), at('linked/A.jpg'));
    expect(await download('Photos', 'linked', '--replace')).to.include({
      status: 1,
      out: 'linked: 2 downloaded, 3 failed',
    });
    expect([readdirSync(at('outside')), read('outside')]).to.deep.equal([['kept'], { kept: 'kept' }]);
  });

  it('a stored path cannot leave the target, or take an entry that the folder did not list', async () => {
    const cipher = new DetailsCipher(owner.identity);
    const details = await cipher.encrypt(1, {
      folder: '/../a\\b//.',
      name: '../c',
      sizeBytes: 0,
      sha256: '',
    });
    expect(await cipher.decrypt(1, details)).to.include({ folder: '_/a_b/_', name: '.._c' });
    const target = new TargetFolder(at('target'));
    expect(target.prepare('/../../c').local).to.equal(at('target/_/_/c'));
    write('target', { unlisted: '' });
    expect(() => target.prepare('unlisted')).to.throw('only in case');
  });

  it('a download chooses neither between concurrent versions nor between pods with one path', async () => {
    const policies = [1, 2, 3].map((number) => owner.signPolicy(number, 1, 'eu/fr', POLICY));
    for (const [i, pod] of [0, 0, 1, 2].entries())
      await owner.upload(policies[pod]!, Buffer.of(i), {
        file: { folder: 'twins', name: pod === 0 ? 'a' : 'b' },
      });
    expect((await download('twins', 'twins')).err)
      .to.include('2 concurrent versions')
      .and.include('2 pods have');
    expect(read('twins')).to.deep.equal({});
    expect((await download('Photo', 'none')).err).to.include('your folders are Photos, odd, twins');
  });

  it('an interrupted upload continues in the same pod, after the chunks that it has sent', async () => {
    const film = localFile('films/a', Buffer.alloc(5.5e6, 'a'));
    const before = await owner.pods();
    const stopper = new AbortController();
    const first = new FolderUpload(owner, await list(), PLAN);
    const stopped = await transferFiles([film], (file, options) => first.store(file, options), {
      signal: stopper.signal,
      onProgress: ({ bytes }) => bytes > 3e6 && stopper.abort(),
    });
    expect(stopped.remaining).to.equal(1);
    expect((await download('Photos/x', 'part')).err).to.include('1 pod without contents');
    const offsets: number[] = [];
    await new FolderUpload(owner, await list(), PLAN).store(film, {
      onProgress: ({ phase, bytes }) => phase === 'sending' && offsets.push(bytes),
    });
    expect(offsets[1]).to.be.above(3e6);
    expect(await owner.pods()).to.have.length(before.length + 1);
  });

  it('an interrupted download leaves no partial file, and can be repeated', async () => {
    write('films', { b: 'b'.repeat(5.5e6) });
    await upload('films');
    mkdirSync(at('cut'));
    await withStalledDownloads(federation.nodes[0]!.url, async (url) => {
      const child = start(url, 'download-folder', 'films', 'cut');
      const exit = once(child, 'exit');
      const hasBegun = await until(() => readdirSync(at('cut')).length === 2);
      child.kill('SIGINT');
      expect([hasBegun, await exit]).to.deep.equal([true, [null, 'SIGINT']]);
    });
    expect(readdirSync(at('cut')).join()).not.to.include('partial');
    expect((await download('films', 'cut')).status).to.equal(0);
    expect(read('cut')['a'] === 'a'.repeat(5.5e6)).to.equal(true);
  });

  it('an upload stops at an error that every file would get', async () => {
    expect(await upload('Photos', '--name', 'abroad', '--home', 'us')).to.include({
      status: 1,
      out: 'abroad: 0 uploaded, 5 remaining',
    });
  });

  it("the listing's fast signature check accepts only the signed hash", async () => {
    const check = (hash: string) => confirmOwnSignature(owner.identity, hash, signHash(owner.identity, 'a'));
    expect([await check('a'), await check('b')]).to.deep.equal([true, false]);
  });

  it('a download that discovers damage on every host advises a new upload', async () => {
    const listChunks = (): string[] =>
      federation.nodes.flatMap(({ folder }) => filesBelow(join(folder, 'contents')));
    const others = new Set(listChunks());
    write('deeds', { small: 's'.repeat(777), large: 'l'.repeat(3e6) });
    await upload('deeds');
    for (const path of listChunks()) if (!others.has(path)) writeFileSync(path, readFileSync(path).fill(0));
    const { status, err } = await download('deeds', 'deeds-copy');
    expect(err.split('upload it again'), err).to.have.length(3);
    expect(err).not.to.include('later');
    expect([status, read('deeds-copy')]).to.deep.equal([1, {}]);
  });

  it('the limit on files stops an upload', async () => {
    for (let i = 0; i < MAX_PODS; i++) write('many', { [i]: 'x' });
    const { status, out, err } = await upload('many');
    expect(err).to.include('the limit on files is reached').and.not.include('later');
    expect(out).to.match(/^many: \d+ uploaded, \d+ remaining$/);
    expect(status).to.equal(1);
  });

  it('a stale read does not replace a local file', async () => {
    await federation.kill('france/lyon');
    write('part', { 'y/a.jpg': 'newer' });
    expect((await download('Photos/x', 'part', '--replace')).status).to.equal(75);
    expect(read('part')).to.deep.equal({ 'y/a.jpg': 'newer' });
  });
});
