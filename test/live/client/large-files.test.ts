import { createCipheriv } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import { patternShape, type Pattern } from '../../../core/schema/consent-documents.ts';
import type { PodPolicy } from '../../../core/schema/pod-terms.ts';
import { collect, sourceOf } from '../../../live/base/byte-source.ts';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { encryptContents } from '../../../live/client/pod-encryption.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import type { TransferProgress } from '../../../live/client/pod-responses.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { AT_HOME } from '../../support/pods.ts';
import { makeFolder, metricsWhen, pilotNode, pilotOf, refusalOf, removeFolder } from '../support/pilot.ts';

const MIB = 1024 * 1024;
const FRONT = 'france/front';
const ABROAD = 'france/kyoto';
const HOSTS = ['france/paris', 'france/lyon'];
const LARGE = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(
  Buffer.alloc(5_500_000),
);
const SHA256 = hashBytes(LARGE);
const PHOTO = { name: 'river at dawn.jpg', type: 'image/jpeg', modifiedMs: 1_700_000_000_000 };

describe('large files in pods', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  let federation: Federation;
  let ann: PodOwner;

  before(async () => {
    const pilot = pilotOf([
      pilotNode(FRONT, 'eu/fr', ['gateway', 'index']),
      pilotNode(ABROAD, 'asia-pac/japan', ['gateway']),
      ...HOSTS.map((name) => pilotNode(name, 'eu/fr', ['gateway', 'pod-host'])),
    ]);
    federation = await startFederation(pilot, { folder });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 4);
    ann = personAt('ann', urlOf(FRONT));
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  const urlOf = (name: string): string => federation.nodes.find((node) => node.name === name)!.url;
  const personAt = (name: string, ...urls: string[]): PodOwner =>
    new PodOwner(openIdentity(join(folder, 'people', name)), urls);
  const policyOf = (number: number, encryptionRequired = false, version = 1): PodPolicy =>
    ann.signPolicy(number, version, 'eu/fr', { ...AT_HOME, encryptionRequired });
  const hashesOf = async (number: number, owner = ann): Promise<string[]> =>
    (await owner.read(number)).versions.map(({ bytes }) => hashBytes(bytes));

  it("another device gets an encrypted file and its details, and no node's disk shows the name", async () => {
    const phases = new Set<string>();
    const onProgress = ({ phase }: TransferProgress): void => void phases.add(phase);
    const written = await ann.upload(policyOf(1, true), new Blob([LARGE]), { file: PHOTO, onProgress });
    expect(written).to.include({ hasDetails: true, isFragile: false });
    const laptop = personAt('ann', urlOf(HOSTS[0]!));
    const { versions, mayBeStale } = await laptop.open(1);
    const file = { ...PHOTO, sizeBytes: LARGE.length, sha256: SHA256 };
    expect([mayBeStale, versions.map((one) => one.file)]).to.deep.equal([false, [file]]);
    expect(versions[0]!.content).to.include({ hash: SHA256, sizeBytes: LARGE.length });
    expect(hashBytes(await collect(versions[0]!.download({ onProgress })))).to.equal(SHA256);
    expect([...phases]).to.deep.equal(['hashing', 'sending', 'replicating', 'receiving']);
    expect((await laptop.pods()).map((pod) => pod.file)).to.deep.equal([file]);
    for (const { sizes } of await ann.where(1))
      expect(sizes[0]).to.be.within(LARGE.length, LARGE.length + 1_000);
    const paths = (readdirSync(folder, { recursive: true }) as string[]).map((name) => join(folder, name));
    const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
    expect(files.filter((path) => readFileSync(path).includes(PHOTO.name))).to.deep.equal([]);
  });

  it('R6.2-4: a reader gets one receipt and no details, and a withdrawal stops its download', async () => {
    const ben = personAt('ben', urlOf(FRONT));
    const consent = ann.toJson(
      patternShape,
      ann.consentTo(1, ben.id, 'care', (Date.now() + 600_000) * 1_000),
    );
    const permission = ben.readingUnder(ben.fromJson(patternShape, consent, '') as Pattern, ['eu']);
    const [version] = (await ben.open(1, { owner: ann.id, permission })).versions;
    expect([version!.file, version!.content.sizeBytes]).to.deep.equal([null, LARGE.length]);
    expect(hashBytes(await collect(version!.download()))).to.equal(SHA256);
    expect((await ann.look(1)).receipts).to.have.length(1);
    const pieces = version!.download();
    await pieces.next();
    await ann.withdraw(1);
    expect((await refusalOf(pieces.next())).code).to.equal('CONSENT_REQUIRED');
  });

  it('a read in one reply gets 4 MiB, and an explanation for more', async () => {
    const calls = new GatewayCalls(ann.identity, [urlOf(FRONT)]);
    const read = (number: number) =>
      calls.ask({ method: 'GET', path: `/v1/pods/${ann.id}/${number}/contents`, patienceMs: 20_000 });
    await ann.upload(policyOf(2), LARGE.subarray(0, 4 * MIB), { file: PHOTO });
    expect(LARGE.subarray(0, 4 * MIB).equals((await read(2)).subarray(-4 * MIB))).to.equal(true);
    await ann.write(policyOf(3), LARGE);
    expect((await refusalOf(read(3))).message).to.match(/5500000 bytes.*too large/);
  });

  it('R6.1-4: turning on encryption keeps a large file and its details', async () => {
    await ann.upload(policyOf(4), LARGE, { file: PHOTO });
    const next = policyOf(4, true, 2);
    await encryptContents(ann, next);
    await ann.setPolicy(next);
    const { versions } = await ann.read(4);
    expect(versions.map(({ bytes, file }) => [hashBytes(bytes), file?.name])).to.deep.equal([
      [SHA256, PHOTO.name],
    ]);
    expect((await ann.where(4)).map(({ isOpen }) => isOpen)).to.deep.equal([false, false]);
  });

  it('a file over a limit is refused before it is read', async () => {
    const unread = (size: number) => ({ size, read: () => expect.fail('the file was read') });
    expect((await refusalOf(ann.upload(policyOf(5), unread(2 ** 30 + 1)))).message).to.include('1 GiB');
    expect((await refusalOf(ann.upload(policyOf(5), unread(16e6 + 1)))).message).to.include('16000000 bytes');
  });

  it('R6.1-2: a gateway in a forbidden region refuses a chunk', async () => {
    const head = {
      policy: JSON.parse(JSON.stringify(policyOf(5))) as PodPolicy,
      context: [],
      upload: 'k',
      index: 0,
      totalBytes: 9,
    };
    Object.assign(head.policy.terms, { owner: ann.id });
    const call = { method: 'PUT', path: `/v1/pods/${ann.id}/5/chunks`, patienceMs: 5_000 } as const;
    const body = Buffer.from(`${JSON.stringify(head)}\nchunk`);
    const refused = await refusalOf(new GatewayCalls(ann.identity, [urlOf(ABROAD)]).ask({ ...call, body }));
    expect(refused.message).to.include('this gateway is in asia-pac/japan');
  });

  it('an aborted upload creates no version, and its repetition resumes it and is applied once', async () => {
    const policy = policyOf(6);
    const stop = new AbortController();
    const offsets: number[] = [];
    const onProgress = ({ phase, bytes }: TransferProgress): void => {
      if (phase === 'sending' && offsets.push(bytes / MIB) && bytes === 3 * MIB)
        stop.abort(new Error('stopped'));
    };
    const error = await ann.upload(policy, LARGE, { onProgress, signal: stop.signal }).catch(String);
    expect(error).to.include('stopped');
    expect((await ann.where(6)).flatMap(({ sizes }) => sizes)).to.deep.equal([]);
    for (let i = 0; i < 2; i++) await ann.upload(policy, LARGE, { onProgress });
    // Up to two further chunks were on their way at the abort, and a chunk that overtakes another is sent again.
    expect(offsets.join('')).to.match(/^0[12]+30[345]+0$/);
    expect(await hashesOf(6)).to.deep.equal([SHA256]);
  });

  it('a file that changes during its upload is refused', async () => {
    const bytes = Buffer.from(LARGE);
    const onProgress = ({ phase }: TransferProgress): void => void (phase === 'sending' && bytes[2 * MIB]!++);
    expect(await refusalOf(ann.upload(policyOf(7), bytes, { onProgress }))).to.include({
      code: 'FILE_CHANGED',
      definite: true,
    });
  });

  it('a name can neither leave a folder nor control a terminal', async () => {
    const names = [];
    for (const [i, name] of ['../a\\b\u001b[2J\u202e', '..'].entries()) {
      await ann.upload(policyOf(10 + i), Buffer.from('x'), { file: { name } });
      names.push((await ann.look(10 + i)).versions[0]!.file!.name);
    }
    expect(names).to.deep.equal(['.._a_b_[2J_', '_']);
  });

  it('transfers survive connections that drop after every 2.5 MB', async () => {
    let drops = 0;
    const proxy = createServer((client) => {
      const gateway = connect(Number(new URL(urlOf(FRONT)).port), '127.0.0.1');
      let bytes = 0;
      for (const [from, to] of [
        [client, gateway],
        [gateway, client],
      ] as const) {
        from
          .on('error', () => undefined)
          .on('close', () => to.destroy())
          .pipe(to);
        from.on('data', ({ length }) => (bytes += length) > 2.5e6 && ++drops && from.destroy());
      }
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    try {
      const owner = personAt('ann', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
      await owner.write(policyOf(8), LARGE);
      expect(await hashesOf(8, owner)).to.deep.equal([SHA256]);
      expect(drops).to.be.at.least(2);
    } finally {
      proxy.close();
    }
  });

  it('R6.1-8: an upload survives the loss of its primary and gateway, and the next read is marked', async () => {
    const policy = policyOf(9, true);
    const { primary } = await ann.write(policy, Buffer.from('first'));
    const owner = personAt('ann', urlOf(primary), urlOf(FRONT));
    const { vector } = await owner.look(9);
    let reads = 0;
    const read = async (start: number, end: number): Promise<Uint8Array> => {
      // The first pass over the file only hashes it.
      if (start === 3 * MIB && ++reads === 2) await federation.kill(primary);
      return sourceOf(LARGE).read(start, end);
    };
    const written = await owner.upload(policy, { size: LARGE.length, read }, { context: vector });
    expect([written.primary === primary, written.isFragile]).to.deep.equal([false, true]);
    const { versions, mayBeStale } = await ann.read(9);
    expect([versions.map(({ bytes }) => hashBytes(bytes)), mayBeStale]).to.deep.equal([[SHA256], true]);
  });
});
