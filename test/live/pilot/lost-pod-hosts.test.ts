import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { startFederation, type Federation, type RunningNode } from '../../../live/pilot/federation.ts';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { PodOwner, type ReplicaState } from '../../../live/client/pod-owner.ts';
import {
  expectReplays,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  refusalOf,
  removeFolder,
  SHORT_JOURNALS,
  sleep,
} from '../support/pilot.ts';
import { AT_HOME } from '../../support/pods.ts';
import { describeLong } from '../../support/long.ts';

/** Short timeouts, which suffice on loopback and keep the tests fast. */
const QUICK = {
  probeUs: 400_000,
  probeTimeoutUs: 200_000,
  suspicionMaxMult: 3,
  podLeaseUs: 2_000_000,
  podRenewUs: 500_000,
  podWarmUs: 1_000_000,
  podRepairUs: 1_000_000,
  podSilenceUs: 700_000,
};
const FRENCH = ['union/paris', 'union/lyon', 'union/nantes'];
const BERLIN = 'union/berlin';
const IN_EUROPE = { ...AT_HOME, allowedRegions: ['eu'], crossBorderAllowed: true };
const WRITES = 2;

describeLong('live pods after host failures', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  let federation: Federation;
  let ann: PodOwner;
  let isOver = false;

  before(async () => {
    const pilot = pilotOf([
      pilotNode(BERLIN, 'eu/de', ['gateway', 'pod-host', 'index']),
      ...FRENCH.map((name) => pilotNode(name, 'eu/fr', ['gateway', 'pod-host', 'index'])),
    ]);
    const scenario = { ...pilot, parameters: { ...pilot.parameters, ...QUICK } };
    federation = await startFederation(scenario, { folder, journals: SHORT_JOURNALS });
    await allThere();
    const urls = [...FRENCH, BERLIN].map((name) => nodeOf(name).url);
    ann = new PodOwner(openIdentity(join(folder, 'people', 'ann')), urls);
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  /** Restarts stopped nodes, so that one failed test does not break the next. */
  afterEach(async () => {
    for (const { name, isRunning } of federation.nodes)
      if (!isRunning && !isOver) await federation.restart(name);
  });

  function nodeOf(name: string): RunningNode {
    return federation.nodes.find((node) => node.name === name)!;
  }

  async function allThere(): Promise<void> {
    const seen = await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 4, 20_000);
    expect(seen.map(({ alive }) => alive)).to.deep.equal([4, 4, 4, 4]);
  }

  /**
   * Polls the replica states until the predicate holds or the wait times out. Returns the hosts with a
   * replica.
   */
  async function placesWhen(
    number: number,
    isHopedFor: (holders: string[], places: ReplicaState[]) => boolean,
    withinMs = 20_000,
  ): Promise<string[]> {
    const endMs = performance.now() + withinMs;
    for (;;) {
      const places = await ann.where(number);
      const holders = places.filter(({ sizes }) => sizes.length > 0).map(({ host }) => host);
      if (isHopedFor(holders, places) || performance.now() > endMs) return holders.sort();
      await sleep(200);
    }
  }

  async function readTexts(number: number): Promise<string[]> {
    const { versions } = await ann.read(number);
    return versions.map(({ bytes }) => Buffer.from(bytes).toString()).sort();
  }

  /** Returns the names of the nodes whose files contain the text, either plain or in base64. */
  function nodesWith(text: string): string[] {
    const forms = [text, ...[0, 1, 2].map((skip) => toBase64Inside(text, skip))].map((form) =>
      Buffer.from(form),
    );
    return federation.nodes
      .filter(({ folder: own }) => filesBelow(own).some((path) => holdsAny(readFileSync(path), forms)))
      .map(({ name }) => name)
      .sort();
  }

  it('R6.1-6: replicas are repaired without loss when all three disks are replaced in turn', async function () {
    // The test waits for three restarts and three repairs.
    this.timeout(240_000);
    const text = 'No disk lasts as long as this: 6ed0.';
    await ann.write(ann.signPolicy(19, 1, 'eu/fr', AT_HOME), Buffer.from(text));
    expect(await placesWhen(19, (holders) => holders.length === 3)).to.deep.equal([...FRENCH].sort());
    for (const name of FRENCH) {
      await federation.kill(name);
      putNewDisk(nodeOf(name).folder);
      expect(nodesWith(text)).to.deep.equal(FRENCH.filter((other) => other !== name).sort());
      await federation.restart(name);
      expect(await placesWhen(19, (holders) => holders.length === 3)).to.deep.equal([...FRENCH].sort());
    }
    expect(await readTexts(19)).to.deep.equal([text]);
  });

  it('R6.1-6: contents are intact after kill -9 and restart of a host', async () => {
    const text = 'A host may go, the words stay: 5f3c.';
    const policy = ann.signPolicy(1, 1, 'eu/fr', AT_HOME);
    await ann.write(policy, Buffer.from(text));
    expect(await placesWhen(1, (holders) => holders.length === 3)).to.deep.equal([...FRENCH].sort());
    await federation.kill('union/lyon');
    expect(await readTexts(1)).to.deep.equal([text]);
    await federation.restart('union/lyon');
    expect(await placesWhen(1, (holders) => holders.length === 3)).to.deep.equal([...FRENCH].sort());
    for (const name of FRENCH) {
      const contents = join(nodeOf(name).folder, 'contents');
      const file = readdirSync(contents).find((one) => one.endsWith(hashBytes(text)))!;
      expect(readFileSync(join(contents, file), 'utf8'), name).to.equal(text);
    }
    expect(nodesWith(text), 'R6.1-2: only hosts in allowed regions store the text').to.deep.equal(
      [...FRENCH].sort(),
    );
  });

  it('R6.1-6: an acknowledged write survives an immediate kill -9 of the primary', async () => {
    const policy = ann.signPolicy(2, 1, 'eu/fr', AT_HOME);
    await allThere();
    const texts: string[] = [];
    for (let i = 0; i < WRITES; i++) {
      const text = `The ${i}th thing that was acknowledged.`;
      let { primary, isFragile } = await ann.write(policy, Buffer.from(text), [], text);
      // On a busy machine, a brief suspicion can leave a write with one replica. Such a write need not
      // survive, so retry.
      for (let again = 0; isFragile && again < 5; again++) {
        await placesWhen(2, (holders) => holders.length === FRENCH.length);
        ({ primary, isFragile } = await ann.write(policy, Buffer.from(text), [], text));
      }
      expect(isFragile).to.equal(false);
      await federation.kill(primary);
      texts.push(text);
      expect(await readTexts(2), `without ${primary}`).to.deep.equal(texts);
      await federation.restart(primary);
      await allThere();
    }
  });

  it('R5.3-2: the client fails over if its gateway is killed during a write, which is applied once', async () => {
    const policy = ann.signPolicy(6, 1, 'eu/fr', AT_HOME);
    await ann.setPolicy(policy);
    const writing = ann.write(policy, Buffer.alloc(1_000_000, 'long'));
    await sleep(5);
    await federation.kill(FRENCH[0]!);
    await writing;
    expect((await ann.look(6)).versions).to.have.length(1);
    await federation.restart(FRENCH[0]!);
    await allThere();
  });

  it('R5.3-2: a write that two isolated hosts both accepted is read as one version', async () => {
    const text = 'Said once, and heard twice.';
    const policy = ann.signPolicy(20, 1, 'eu/fr', AT_HOME);
    await ann.setPolicy(policy);
    for (const name of FRENCH) await federation.kill(name);
    for (const name of FRENCH.slice(0, 2)) {
      await federation.restart(name);
      const alone = new PodOwner(ann.identity, [nodeOf(name).url], { patienceMs: 30_000 });
      expect((await alone.write(policy, Buffer.from(text), [], 'once')).primary).to.equal(name);
      await federation.kill(name);
    }
    for (const name of FRENCH) await federation.restart(name);
    await allThere();
    await placesWhen(20, (_, places) => places.filter(({ sizes }) => sizes.length === 2).length === 3);
    expect(await readTexts(20)).to.deep.equal([text]);
    const { versions, vector } = await ann.look(20);
    expect([versions.length, vector.length]).to.deep.equal([1, 2]);
    await ann.write(policy, Buffer.from('What follows both.'), vector);
    expect(await readTexts(20)).to.deep.equal(['What follows both.']);
  });

  it('R6.2-2: a host that is restored from a backup erases a pod that has since been deleted', async () => {
    const text = 'What was backed up and then forgotten: 4c1e.';
    const policy = ann.signPolicy(17, 1, 'eu/fr', AT_HOME);
    await ann.write(policy, Buffer.from(text));
    await placesWhen(17, (holders) => holders.length === 3);
    const home = nodeOf('union/lyon').folder;
    const backup = join(folder, 'lyon.backup');
    cpSync(home, backup, { recursive: true, filter: (source) => !/\/(keys|admin\.sock)$/.test(source) });
    expect((await ann.remove(17, 20_000)).isCertified).to.equal(true);
    expect(nodesWith(text)).to.deep.equal([]);
    await federation.kill('union/lyon');
    rmSync(home, { recursive: true });
    renameSync(backup, home);
    expect(nodesWith(text), 'the backup contains the pod').to.deep.equal(['union/lyon']);
    await federation.restart('union/lyon');
    await allThere();
    const endMs = performance.now() + 20_000;
    while (nodesWith(text).length > 0 && performance.now() < endMs) await sleep(200);
    expect(nodesWith(text)).to.deep.equal([]);
    expect((await refusalOf(ann.read(17))).message).to.match(/deleted/);
    expect(readFileSync(join(home, 'node.log'), 'utf8')).to.include('a restored backup');
    // The restored host receives replicas of new writes.
    await ann.write(ann.signPolicy(18, 1, 'eu/fr', AT_HOME), Buffer.from('Afterwards.'));
    expect(await placesWhen(18, (holders) => holders.length === 3)).to.deep.equal([...FRENCH].sort());
  });

  it('R6.2-2: a deletion names an unreachable host until it returns, and is then permanent', async () => {
    const text = 'What is to be forgotten: 91aa.';
    const policy = ann.signPolicy(3, 1, 'eu/fr', AT_HOME);
    await ann.write(policy, Buffer.from(text));
    await placesWhen(3, (holders) => holders.length === 3);
    expect(nodesWith(text)).to.deep.equal([...FRENCH].sort());
    await federation.kill('union/nantes');
    const pending = await ann.remove(3, 3_000);
    expect([pending.isCertified, pending.missing]).to.deep.equal([false, ['union/nantes']]);
    expect(nodesWith(text), 'only the unreachable host still stores the pod').to.deep.equal(['union/nantes']);
    const waiting = await Promise.all(
      federation.nodes.filter(({ isRunning }) => isRunning).map(({ url }) => readMetric(url, 'pods_missing')),
    );
    const saying = waiting.filter((values) => values['union/nantes'] === 1);
    expect(saying.length, 'a host reports the missing node in its metrics').to.be.at.least(1);
    await federation.restart('union/nantes');
    const done = await ann.remove(3, 20_000);
    expect([done.isCertified, done.missing]).to.deep.equal([true, []]);
    expect(nodesWith(text)).to.deep.equal([]);
    await federation.kill('union/paris');
    await federation.restart('union/paris');
    await allThere();
    const gone = await refusalOf(ann.read(3));
    expect(gone).to.include({ code: 'NO_ELIGIBLE_NODE', definite: true });
    expect(gone.message).to.match(/deleted/);
    expect(await placesWhen(3, (_, places) => places.every(({ isDeleted }) => isDeleted))).to.deep.equal([]);
    expect(nodesWith(text), 'the pod stays deleted').to.deep.equal([]);
  });

  it('R6.1-4: an encrypted pod is never stored in plaintext, survives a crash, and loses its key on deletion', async () => {
    const text = 'What nobody else is to read: 04c6.';
    const policy = ann.signPolicy(7, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true });
    await ann.write(policy, Buffer.from(text));
    await placesWhen(7, (holders) => holders.length === FRENCH.length);
    await federation.kill('union/lyon');
    expect(await readTexts(7)).to.deep.equal([text]);
    await federation.restart('union/lyon');
    await allThere();
    expect(nodesWith(text)).to.deep.equal([]);
    const keys = (): string[] =>
      federation.nodes
        .flatMap(({ folder: own }) => filesBelow(own))
        .filter((path) => path.includes(ann.podId(7)));
    expect(keys().length).to.be.at.least(2);
    expect((await ann.remove(7, 20_000)).isCertified).to.equal(true);
    expect(keys()).to.deep.equal([]);
    expect(await refusalOf(ann.read(7))).to.include({ definite: true });
  });

  it('R6.1-1: a pod is refused with the reason if no host is in an allowed region', async () => {
    const policy = ann.signPolicy(4, 1, 'asia-pac/japan', AT_HOME);
    const begun = await refusalOf(ann.setPolicy(policy));
    expect(begun.message).to.match(/no pod host of this cluster is in an allowed region/);
    const written = await refusalOf(ann.write(policy, Buffer.from('kept at home')));
    expect(written.message).to.match(/is in eu\/(fr|de), which the pod's policy does not allow/);
    expect(written.definite).to.equal(true);
    expect(nodesWith('kept at home')).to.deep.equal([]);
  });

  it('R6.1-6: a stricter policy moves the replicas, and leaves no data behind (R6.1-2)', async () => {
    const text = 'What is German from now on: 77e2.';
    const policy = ann.signPolicy(5, 1, 'eu/fr', IN_EUROPE);
    await ann.write(policy, Buffer.from(text));
    await placesWhen(5, (holders) => holders.length === 3);
    await ann.setPolicy(ann.signPolicy(5, 2, 'eu/de', AT_HOME, policy.terms.sinceWallUs));
    const isHome = (holders: string[]): boolean => holders.length === 1 && holders[0] === BERLIN;
    expect(await placesWhen(5, isHome)).to.deep.equal([BERLIN]);
    expect(nodesWith(text)).to.deep.equal([BERLIN]);
    expect(
      await readMetric(nodeOf(BERLIN).url, 'pods_short'),
      'the only eligible host reports under-replication',
    ).to.include({
      '': 1,
    });
    const stale = await refusalOf(ann.write(policy, Buffer.from('under the old one')));
    expect(stale.message).to.match(/newer policy/);
  });

  it('the journals of every boot replay with identical outputs', async () => {
    isOver = true;
    await federation.stop();
    expectReplays(federation);
  });
});

/** The identity keys and configuration that an operator would restore onto a new disk. */
const KEPT_APART = ['key.pem', 'user', 'node.yaml', 'documents.json', 'cluster.json'];

function putNewDisk(folder: string): void {
  for (const name of readdirSync(folder))
    if (!KEPT_APART.includes(name)) rmSync(join(folder, name), { recursive: true });
}

function filesBelow(folder: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    return entry.isDirectory() ? filesBelow(path) : entry.isFile() ? [path] : [];
  });
}

function holdsAny(bytes: Buffer, forms: readonly Buffer[]): boolean {
  return forms.some((form) => bytes.includes(form));
}

/**
 * Returns the text as it appears inside a longer base64 string, when its first `skip` bytes belong to the
 * previous 3-byte group.
 */
function toBase64Inside(text: string, skip: number): string {
  const inside = Buffer.from(text).subarray(skip);
  return inside.subarray(0, inside.length - (inside.length % 3)).toString('base64');
}
