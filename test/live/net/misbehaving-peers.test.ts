import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect } from 'chai';
import { INCARNATIONS, MAX_INCARNATION_JUMP } from '../../../core/membership/incarnation.ts';
import { ALIVE, bitOfType, DEAD, type Member } from '../../../core/membership/member.ts';
import { Encoder } from '../../../core/node/codec.ts';
import type { NodeConfig } from '../../../core/schema/config.ts';
import { APPROVE, BEAT, FIND_MEMBERS, GOSSIP, MANIFEST, RUN } from '../../../core/schema/kinds.ts';
import { admissionHash } from '../../../core/trust/admission.ts';
import type { Certificate } from '../../../core/schema/admission-documents.ts';
import { readNodeConfig } from '../../../live/node/config.ts';
import { startFederation, type Federation, type RunningNode } from '../../../live/pilot/federation.ts';
import { hashBytes, LiveIds, openIdentity, signHash, type Identity } from '../../../live/base/identity.ts';
import { testEnvelope } from '../../support/test-envelope.ts';
import {
  ask,
  askUntil,
  expectReplays,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  removeFolder,
  withLongTimeouts,
} from '../support/pilot.ts';
import { frameOf, openPeerSocket } from '../support/peer-client.ts';
import { freePort } from '../../support/free-port.ts';
import type { Socket } from 'socket.io-client';
import { configIn } from '../support/local-nodes.ts';

const QUESTION = { model: 'near', text: 'Where does the water go?' };
const LOAD = {
  running: 0,
  queued: 0,
  slots: 1,
  room: 1,
  serviceUs: 0,
  freeMemoryBytes: 0,
  installedModels: [],
  loadedModels: [],
  draining: false,
};

/** Two misbehaving peers use the protocol: an outsider, and a peer with a member's stolen key. */
describe('a live cluster among misbehaving peers', function () {
  this.timeout(180_000);
  const folder = makeFolder();
  const lost: string[] = [];
  const voices: Socket[] = [];
  let federation: Federation;
  let front: RunningNode;
  let compute: RunningNode;
  let ids: LiveIds;
  let configOf: (node: RunningNode) => NodeConfig;
  /** A non-member that has only public information. */
  let outsider: Identity;
  /** A member's stolen key. */
  let stolen: Identity;

  before(async () => {
    const pilot = pilotOf([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
      pilotNode('france/compute', 'eu/fr', ['compute'], ['near']),
      pilotNode('france/careless', 'eu/fr', ['bridge']),
    ]);
    federation = await startFederation(withLongTimeouts(pilot), {
      folder,
      onLost: (name) => lost.push(name),
    });
    const careless = federation.nodes[2]!;
    front = federation.nodes[0]!;
    compute = federation.nodes[1]!;
    ids = new LiveIds([]);
    configOf = (node) => readNodeConfig(configIn(node.folder).node, ids);
    stolen = openIdentity(careless.folder);
    outsider = openIdentity(join(folder, 'outsider'));
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3);
    await askUntil(front.url, QUESTION, ({ status }) => status === 200);
  });

  after(async () => {
    for (const socket of voices) socket.disconnect();
    await federation?.stop();
    removeFolder(folder);
  });

  async function speakTo(node: RunningNode, speaker = outsider): Promise<Socket> {
    const voice = await openPeerSocket(node.url, speaker);
    voices.push(voice);
    return voice;
  }

  /** Connects with the stolen key, and returns a function that sends an envelope. */
  async function linkTo(node: RunningNode): Promise<(bytes: Uint8Array) => void> {
    const socket = await speakTo(node, stolen);
    return (bytes) => void socket.emit('bare', ...frameOf(bytes));
  }

  let nextN = 1_000_000;
  function bytesOf(speaker: Identity, to: RunningNode, kind: number, body: unknown): Uint8Array {
    const envelope = testEnvelope();
    envelope.kind = kind;
    envelope.from = envelope.origin = ids.peerOf(speaker.id);
    envelope.to = configOf(to).manifest.id;
    envelope.originBoot = 1;
    envelope.n = nextN++;
    envelope.body = body;
    return new Encoder(ids).envelope(envelope);
  }

  /** Waits for a metric to rise, and asserts that each reason rose by exactly the given amount. */
  async function expectCounted(
    node: RunningNode,
    metric: string,
    before: Record<string, number>,
    rise: Record<string, number>,
  ): Promise<void> {
    const risen = (now: Record<string, number>): Record<string, number> =>
      Object.fromEntries(
        Object.keys(now)
          .map((reason): [string, number] => [reason, now[reason]! - (before[reason] ?? 0)])
          .filter(([, count]) => count > 0),
      );
    const isSo = (now: Record<string, number>): boolean =>
      Object.entries(rise).every(([reason, count]) => (risen(now)[reason] ?? 0) >= count);
    const [last] = await metricsWhen([node], metric, isSo);
    expect(risen(last!), `${metric} of ${node.name}`).to.deep.equal(rise);
  }

  async function expectUnharmed(): Promise<void> {
    const seen = await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3);
    expect(seen.map(({ alive, dead }) => [alive, dead])).to.deep.equal(seen.map(() => [3, 0]));
    expect((await ask(front.url, QUESTION)).body['servedBy']).to.equal('france/compute');
  }

  let nowhere: string;
  before(async () => (nowhere = `http://127.0.0.1:${await freePort()}`));

  /** Builds the member record that a node would gossip about itself. */
  function memberOf(id: string, certificate: Certificate | null, changes: Partial<Member> = {}): Member {
    return {
      peer: ids.peerOf(id),
      incarnation: INCARNATIONS,
      state: ALIVE,
      types: bitOfType('index'),
      address: nowhere,
      from: null,
      certificate,
      ...changes,
    };
  }

  it('R5.1-2: admits no node with a missing, borrowed or forged certificate', async () => {
    const { genesis, certificate } = configOf(compute);
    const own = { ...certificate!, subject: ids.peerOf(outsider.id) };
    const forgedBy = (signer: Identity): Certificate => ({
      ...own,
      signatures: genesis.operators.map((operator) => ({
        operator,
        signature: signHash(signer, admissionHash(ids, own)),
      })),
    });
    const certificates = [null, certificate, own, forgedBy(outsider), forgedBy(stolen)];
    const voice = await speakTo(front);
    const before = await readMetric(front.url, 'turned_away_total');
    for (const claimed of certificates) {
      const find = {
        cluster: 'france',
        own: memberOf(outsider.id, claimed),
        liveHigh: 0,
        liveLow: 0,
      };
      voice.emit('bare', ...frameOf(bytesOf(outsider, front, FIND_MEMBERS, find)));
    }
    const reason = 'not admitted';
    await expectCounted(front, 'turned_away_total', before, { [reason]: certificates.length });
    // The same certificates are rejected when a member gossips them.
    const items = certificates.map((claimed) => memberOf(outsider.id, claimed));
    (await linkTo(front))(bytesOf(stolen, front, GOSSIP, { items }));
    await expectCounted(front, 'turned_away_total', before, { [reason]: 2 * certificates.length });
    await expectUnharmed();
  });

  it('R5.1-2: refuses member-only and operator-only messages from an outsider', async () => {
    const voice = await speakTo(compute);
    const before = await readMetric(compute.url, 'refused_total');
    const prompt = Buffer.from('compute this for nothing');
    const run = {
      model: 'near',
      prompt: { hash: hashBytes(prompt), sizeBytes: prompt.length, keyId: 0 },
      contextTokens: 1,
      maxTokens: 0,
      minTrust: 1,
      allowedRegions: ['eu'],
      pods: [],
      timeLeftUs: 1_000_000,
      notAfterWallUs: (Date.now() + 1_000) * 1_000,
    };
    voice.emit('bare', ...frameOf(bytesOf(outsider, compute, RUN, run), [prompt]));
    const approve = { ticket: 'any', signature: signHash(outsider, 'any') };
    voice.emit('bare', ...frameOf(bytesOf(outsider, compute, APPROVE, approve)));
    await expectCounted(compute, 'refused_total', before, { 'not a member': 2 });
    await expectUnharmed();
  });

  it('R5.2-2: survives false death reports, and rejects excessive incarnation numbers', async () => {
    const send = await linkTo(front);
    const before = await readMetric(front.url, 'turned_away_total');
    const victim = configOf(compute).manifest.id;
    const certificate = configOf(compute).certificate;
    const reported = (changes: Partial<Member>): Member => ({
      ...memberOf(ids.idOf(victim), certificate),
      types: bitOfType('compute'),
      from: ids.peerOf(stolen.id),
      ...changes,
    });
    const lies = [
      reported({ state: DEAD, incarnation: INCARNATIONS + 7 }),
      reported({ state: ALIVE, incarnation: INCARNATIONS + 2 * MAX_INCARNATION_JUMP }),
      reported({ state: DEAD, incarnation: INCARNATIONS + 2 * MAX_INCARNATION_JUMP }),
    ];
    for (const items of lies.map((lie) => [lie])) send(bytesOf(stolen, front, GOSSIP, { items }));
    await expectCounted(front, 'turned_away_total', before, { malformed: 2 });
    await expectUnharmed();
  });

  it('R4-3: rejects impersonation through a replayed envelope or a forged manifest', async () => {
    const send = await linkTo(front);
    const refused = await readMetric(front.url, 'refused_total');
    const beat = { version: { epoch: 1, version: 1 }, load: LOAD };
    const asCompute = openIdentity(compute.folder);
    const overheard = bytesOf(asCompute, front, BEAT, beat);
    send(overheard);
    await expectCounted(front, 'refused_total', refused, { 'wrong sender': 1 });

    const before = await readMetric(front.url, 'turned_away_total');
    const { manifest } = configOf(compute);
    const announced = {
      manifest: { ...manifest, claimedTrust: 1 },
      version: { epoch: Math.floor(Date.now() / 1_000) + 3_600, version: 1 },
      signature: signHash(stolen, 'what it says'),
      attestations: [],
    };
    const wrongs = [announced, { ...announced, manifest: { ...manifest, types: [] } }];
    for (const body of wrongs) send(bytesOf(stolen, front, MANIFEST, body));
    await expectCounted(front, 'turned_away_total', before, { forged: 1, malformed: 1 });
    await expectUnharmed();
  });

  it('counts every frame in a flood of garbage, and keeps serving requests', async () => {
    // A stranger's messages are limited by their rate, so only a member can send a flood.
    const voice = await speakTo(front, stolen);
    const refused = await readMetric(front.url, 'refused_total');
    const dropped = async (): Promise<number> => (await readMetric(front.url, 'inbox_dropped_total'))['']!;
    const floods = 500;
    let answered = 0;
    const asking = (async () => {
      for (let i = 0; i < 20; i++) if ((await ask(front.url, QUESTION)).status === 200) answered++;
    })();
    for (let i = 0; i < floods; i++) {
      voice.emit('bare', randomBytes(200));
      voice.emit('bare', ...frameOf(randomBytes(200).fill(0, 0, 1)));
      voice.emit('no such event', randomBytes(200));
    }
    await expectCounted(front, 'refused_total', refused, {
      'malformed frame': floods,
      'bad-magic': floods,
    });
    expect(await dropped(), 'the inbox dropped nothing').to.equal(0);
    await asking;
    expect(answered).to.equal(20);
    await expectUnharmed();
  });

  it('has had no crash, and its journals replay with identical outputs', async () => {
    expect(lost).to.deep.equal([]);
    for (const { url } of federation.nodes)
      expect(await readMetric(url, 'boots_total')).to.deep.equal({ '': 1 });
    await federation.stop();
    expectReplays(federation);
  });
});
