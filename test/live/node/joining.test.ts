import { join } from 'node:path';
import { expect } from 'chai';
import { hashManifest } from '../../../core/schema/manifest-hash.ts';
import { JOIN, JOINED, PENDING, REFUSED, type Refused } from '../../../core/schema/kinds.ts';
import { readNodeConfig } from '../../../live/node/config.ts';
import { startFederation, type Federation, type RunningNode } from '../../../live/pilot/federation.ts';
import { LiveIds, openIdentity, signHash, type Identity } from '../../../live/base/identity.ts';
import {
  ask,
  askUntil,
  expectReplays,
  type Json,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  removeFolder,
  type Reply,
  until,
} from '../support/pilot.ts';
import { Caller } from '../support/peer-client.ts';
import { freePort } from '../../support/free-port.ts';
import { fingerprintOf } from '../../../core/board/shapes.ts';
import { connectNode } from '../../../live/index.ts';
import { certify } from '../../../sim/base/configure.ts';
import { must } from '../hosts.ts';
import { configIn } from '../support/local-nodes.ts';
import { inEnglish } from '../../support/reasons.ts';

const QUESTION = { model: 'near', text: 'Where does the water go?' };
const ORDER = { application: null, certificate: null, seeds: [] };

describe('live nodes that join a cluster and leave it', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  const callers: Caller[] = [];
  let federation: Federation;
  let front: RunningNode;
  let first: RunningNode;
  let newcomer: RunningNode;
  let ids: LiveIds;
  let operator: Identity;

  before(async () => {
    const pilot = pilotOf([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/first', 'eu/fr', ['compute'], ['near']),
      { ...pilotNode('france/newcomer', 'eu/fr', ['compute'], ['near']), isAdmitted: false },
    ]);
    federation = await startFederation(pilot, { folder });
    [front, first, newcomer] = federation.nodes as [RunningNode, RunningNode, RunningNode];
    ids = new LiveIds([]);
    operator = openIdentity(join(folder, 'operators', 'france', '1'));
    await metricsWhen([front, first], 'members', ({ alive }) => alive === 2, 20_000);
    await askUntil(front.url, QUESTION, ({ status }) => status === 200);
  });

  after(async () => {
    for (const caller of callers) caller.close();
    await federation?.stop();
    removeFolder(folder);
  });

  async function call(node: RunningNode, as: Identity): Promise<Caller> {
    const caller = await Caller.open(node.url, as, ids);
    callers.push(caller);
    return caller;
  }

  function detailOf(received: { kind: number; body: unknown } | null): string {
    expect(received?.kind).to.equal(REFUSED);
    return inEnglish((received!.body as Refused).detail);
  }

  it('R5.1-2: an applicant that is unreachable at its advertised address is rejected despite a valid certificate', async () => {
    const outsider = openIdentity(join(folder, 'outsider'));
    const self = ids.peerOf(outsider.id);
    const {
      manifest: example,
      address: taken,
      genesis,
      certificate: model,
    } = readNodeConfig(configIn(first.folder).node, ids);
    const certificate = certify(
      ids,
      genesis,
      { subject: self, fromWallUs: 0, untilWallUs: model!.untilWallUs },
      (_, hash) => signHash(operator, hash),
    );
    const manifest = { ...example, id: self };
    const version = { epoch: 1, version: 1 };
    const signature = signHash(outsider, hashManifest({ pure: ids } as never, manifest, version));
    const caller = await call(front, outsider);
    const apply = async (address: string, signedWith = signature): Promise<string> => {
      const application = { manifest, version, signature: signedWith, address };
      const n = caller.say(JOIN, { application, certificate, seeds: [] });
      return detailOf(await caller.hear(n, PENDING));
    };
    expect(await apply(taken)).to.match(/unreachable at its advertised address: another node/);
    expect(await apply(`https://127.0.0.1:${await freePort()}`)).to.match(/cannot connect/);
    expect(await apply('')).to.match(/no address/);
    expect(await apply(taken, signHash(operator, 'x'))).to.match(/not signed its manifest/);
    const strange = await call(newcomer, outsider);
    expect(detailOf(await strange.hear(strange.say(JOIN, ORDER), JOINED))).to.match(
      /only the node’s operator/,
    );
    expect(await readMetric(front.url, 'members')).to.include({ alive: 2 });
    expect(await readMetric(front.url, 'turned_away_total'), 'rejections are counted by reason').to.include({
      'not reached': 3,
      forged: 1,
    });
    expect(await readMetric(newcomer.url, 'turned_away_total')).to.include({ 'not admitted': 1 });
  });

  it('R5.1-2: a new node is called back, and becomes a member once the operators have signed', async () => {
    const health = await fetch(`${newcomer.url}/v1/health`);
    expect([health.status, await health.json()]).to.deep.equal([
      503,
      { name: 'france/newcomer', phase: 'outside' },
    ]);
    const node = await connectNode(newcomer.folder);
    const joined = node.joinCluster('france', node.manifest);
    const key = join(folder, 'operators', 'france', '1');
    await must(
      'cluster',
      'sign',
      '--gateway',
      front.url,
      '--key',
      key,
      '--approve',
      `${fingerprintOf(openIdentity(newcomer.folder).id)}=community`,
    );
    await joined;
    const seen = await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3, 10_000);
    expect(seen.map(({ alive }) => alive)).to.deep.equal([3, 3, 3]);
    const [directory] = await metricsWhen([front], 'directory_size', (size) => size[''] === 3, 10_000);
    expect(directory).to.deep.equal({ '': 3 });
    await node.joinCluster('france', node.manifest);
  });

  it('R5.1-2: the launcher renews the admissions of running nodes, whose metrics show the expiry', async () => {
    const leftOf = async ({ url }: RunningNode): Promise<number> =>
      (await readMetric(url, 'certificate_expires_seconds'))['']!;
    const before = await leftOf(front);
    expect(before / (24 * 3_600)).to.be.within(364, 365);
    await federation.renew();
    expect(await leftOf(front), 'the renewal is not due yet').to.be.most(before);
    await federation.renew(366 * 24 * 3_600_000);
    expect(await until(async () => (await leftOf(front)) > before, 10_000)).to.equal(true);
    // The renewal causes no suspicion, and no node has to rejoin.
    expect(await readMetric(front.url, 'members')).to.include({ alive: 3, suspect: 0, dead: 0, left: 0 });
  });

  it('R5.1-3: a node leaves without failing a request or being suspected', async () => {
    // The remaining compute node must have reported its load before it can take over.
    const isOfNewcomer = ({ body }: Reply): boolean => body['servedBy'] === 'france/newcomer';
    expect(isOfNewcomer(await askUntil(front.url, QUESTION, isOfNewcomer))).to.equal(true);
    let isLeaving = true;
    const refused: Json[] = [];
    const asking = (async () => {
      while (isLeaving) {
        const { status, body } = await ask(front.url, QUESTION);
        if (status !== 200) refused.push(body);
      }
    })();
    const node = await connectNode(first.folder);
    await node.leaveCluster('france');
    isLeaving = false;
    await asking;
    expect(refused).to.deep.equal([]);
    const seen = await metricsWhen([front, newcomer], 'members', (counts) => counts['left'] === 1, 10_000);
    for (const counts of seen) expect(counts).to.include({ alive: 2, suspect: 0, dead: 0, left: 1 });
    expect((await ask(front.url, QUESTION)).body['servedBy']).to.equal('france/newcomer');
    await node.leaveCluster('france');
  });

  it('R5.1-2, R5.1-3: after a crash, a member rejoins automatically and a node that had left stays out', async () => {
    await Promise.all([newcomer, first].map(({ name }) => federation.kill(name)));
    await Promise.all([newcomer, first].map(({ name }) => federation.restart(name)));
    const [, , there] = federation.nodes;
    const [seen] = await metricsWhen([there!], 'members', ({ alive }) => alive === 2, 10_000);
    expect(seen).to.include({ alive: 2 });
    expect((await askUntil(front.url, QUESTION, ({ status }) => status === 200)).body['servedBy']).to.equal(
      'france/newcomer',
    );
    expect(await readMetric(federation.nodes[1]!.url, 'members')).to.include({ alive: 0 });
    const node = await connectNode(first.folder);
    await node.joinCluster('france', node.manifest);
    const again = await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3, 10_000);
    expect(again.map(({ alive }) => alive)).to.deep.equal([3, 3, 3]);
  });

  it('the journals of every boot replay with identical outputs', async () => {
    await federation.stop();
    expectReplays(federation);
  });
});
