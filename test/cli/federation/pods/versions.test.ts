import { spawnSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { vectorShape } from '../../../../core/schema/pod-version.ts';
import { hashBytes, openIdentity } from '../../../../live/base/identity.ts';
import { GatewayCalls } from '../../../../live/client/gateway-calls.ts';
import { fieldsOfAnswer } from '../../../../live/client/pod-calls.ts';
import { PodOwner } from '../../../../live/client/pod-owner.ts';
import { PodRecords } from '../../../../live/client/pod-records.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { eventually } from '../../../live/hosts.ts';
import {
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  refusalOf,
  removeFolder,
} from '../../../live/support/pilot.ts';
import { itLong } from '../../../support/long.ts';
import { AT_HOME } from '../../../support/pods.ts';
import { ROOT } from '../../../support/repository.ts';

const PARIS = 'europe/paris';
const BERLIN = 'europe/berlin';

describe("a pod's versions, through the library, HTTP and the command line", function () {
  this.timeout(180_000);
  let folder: string;
  let federation: Federation;
  let url: string;
  let ann: PodOwner;

  before(async () => {
    folder = makeFolder();
    const types = ['gateway', 'pod-host', 'index'] as const;
    const pilot = pilotOf([pilotNode(PARIS, 'eu/fr', [...types]), pilotNode(BERLIN, 'eu/de', [...types])]);
    federation = await startFederation(pilot, { folder: join(folder, 'federation') });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 2);
    url = federation.nodes.find(({ name }) => name === PARIS)!.url;
    ann = new PodOwner(openIdentity(join(folder, 'ann')), [url]);
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  function run(line: string, input = '') {
    const args = [
      join(ROOT, 'cli/watershed.js'),
      'pod',
      ...line.split(' '),
      '--owner',
      'ann',
      '--federation',
      url,
    ];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: folder,
      encoding: 'utf8',
      input,
    });
    return { status, out: stdout, err: stderr.replace(/\s+/g, ' ') };
  }

  function createPod(name: string, number: number, encryptionRequired = false) {
    const policy = ann.signPolicy(number, 1, 'eu/fr', { ...AT_HOME, encryptionRequired });
    new PodRecords(join(folder, 'ann'), ann).add(name, policy);
    return policy;
  }

  async function textsOf(number: number): Promise<string[]> {
    return (await ann.read(number)).versions.map(({ bytes }) => Buffer.from(bytes).toString());
  }

  async function contextOf(number: number) {
    const call = {
      method: 'GET',
      path: `/v1/pods/${ann.id}/${number}?listed=true`,
      patienceMs: 20_000,
    } as const;
    const { context } = fieldsOfAnswer(await new GatewayCalls(ann.identity, [url]).ask(call));
    return ann.fromJson(vectorShape, context, 'context');
  }

  async function loseKey(number: number): Promise<void> {
    await federation.kill(PARIS);
    const keys = join(folder, 'federation/nodes/europe.paris/keys');
    rmSync(
      join(
        keys,
        readdirSync(keys).find((name) => name.startsWith(ann.podId(number)))!,
      ),
    );
    await federation.restart(PARIS);
  }

  it('report that A is superseded after A, B, A, and store it again after a read', async () => {
    const policy = createPod('diary', 1);
    const first = await ann.upload(policy, Buffer.from('A'));
    expect(await ann.upload(policy, Buffer.from('A'))).to.deep.equal({ ...first, isSuperseded: false });
    await ann.upload(policy, Buffer.from('B'), { context: await contextOf(1) });
    expect(await ann.upload(policy, Buffer.from('A'))).to.include({ isSuperseded: true });
    const again = run('write diary', 'A');
    expect(again).to.include({ status: 1, out: '' });
    expect(again.err).to.include('a later write has replaced it');
    expect(run('read diary').out).to.equal('B');
    expect(run('write diary', 'A').status).to.equal(0);
    expect(await textsOf(1)).to.deep.equal(['A']);
  });

  it('stay readable beside a version whose key is lost, which only a deliberate write replaces', async () => {
    const policy = createPod('sealed', 2, true);
    await ann.upload(policy, Buffer.from('lost'), { file: { name: 'lost.txt' } });
    await loseKey(2);
    expect((await refusalOf(ann.read(2))).reason?.code).to.equal('version-key-missing');
    await ann.write(policy, Buffer.from('intact'));
    const { versions, unreadable, vector, mayBeStale } = await ann.read(2);
    expect(versions).to.have.length(1);
    expect(unreadable!.map(({ file }) => file?.name)).to.deep.equal(['lost.txt']);
    expect({ vector, mayBeStale }).to.deep.equal({ vector: [], mayBeStale: true });
    const refused = run(`read sealed --version ${hashBytes('lost')}`);
    expect(refused.status).to.equal(1);
    expect(refused.err).to.include('no reachable pod host has the key');
    expect(run(`read sealed --version ${hashBytes('intact')}`).out).to.equal('intact');
    run('write sealed', 'new');
    expect((await ann.look(2)).versions).to.have.length(1);
  });

  itLong('become readable when an upload whose key is lost is repeated', async () => {
    const policy = createPod('photo', 3, true);
    const photo = Buffer.alloc(4_500_000, 'river');
    await ann.upload(policy, photo);
    await loseKey(3);
    for (let i = 0; i < 2; i++) await ann.upload(policy, photo);
    expect((await ann.read(3)).versions.map(({ bytes }) => photo.equals(bytes))).to.deep.equal([true, true]);
  });

  itLong('survive a write after a stale read that lacks one of them', async () => {
    await ann.write(createPod('moved', 4), Buffer.from('unseen'));
    const allow = (region: string, version: number) =>
      ann.signPolicy(4, version, 'eu/fr', { ...AT_HOME, crossBorderAllowed: true, allowedRegions: [region] });
    await ann.setPolicy(allow('eu/de', 2));
    await eventually('the handover', async () =>
      (await ann.where(4)).every(({ host, sizes }) => sizes.length === Number(host === BERLIN)),
    );
    await federation.kill(BERLIN);
    const policy = allow('eu', 3);
    new PodRecords(join(folder, 'ann'), ann).update(4, { policy });
    await eventually('a write', () => ann.upload(policy, Buffer.from('seen')));
    expect(await ann.read(4)).to.deep.include({ mayBeStale: true, vector: [] });
    expect(await contextOf(4)).to.deep.equal([]);
    expect(run('read moved').err).to.include('will add a concurrent version');
    run('write moved', 'next');
    await federation.restart(BERLIN);
    await eventually('the merge', async () =>
      expect(await textsOf(4)).to.have.members(['unseen', 'seen', 'next']),
    );
  });
});
