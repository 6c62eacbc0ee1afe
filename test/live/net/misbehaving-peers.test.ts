import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect } from 'chai';
import { INCARNATIONS, MAX_INCARNATION_JUMP } from '../../../core/membership/incarnation.ts';
import { ALIVE, bitOfType, DEAD, type Member } from '../../../core/membership/member.ts';
import { decodeEnvelope, Encoder } from '../../../core/node/codec.ts';
import type { NodeConfig } from '../../../core/schema/config.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { APPROVE, BEAT, FIND_MEMBERS, GOSSIP, MANIFEST, REFUSED, RUN } from '../../../core/schema/kinds.ts';
import { NOT_ADMITTED } from '../../../core/schema/outcomes.ts';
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
  until,
  withLongTimeouts,
} from '../support/pilot.ts';
import { openLegacySocket, signed, type LegacySocket } from '../support/legacy-client.ts';
import { freePort } from '../../support/free-port.ts';
import { io } from 'socket.io-client';
import { bareFrame } from '../../../live/base/frames.ts';
import { OWN_GREETING } from '../../../live/net/greeting.ts';
import { PeerAgent } from '../../../live/net/peer-tls.ts';
import { configIn } from '../support/local-nodes.ts';
import { explain } from '../../../core/wording/reason.ts';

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
  const voices: Pick<LegacySocket, 'socket'>[] = [];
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
    for (const { socket } of voices) socket.disconnect();
    await federation?.stop();
    removeFolder(folder);
  });

  async function speakTo(node: RunningNode): Promise<LegacySocket> {
    const voice = await openLegacySocket(node.url);
    voices.push(voice);
    return voice;
  }

  /** Connects to a node's peer port with the stolen key, and returns a function that sends an envelope. */
  function linkTo(node: RunningNode): (bytes: Uint8Array) => void {
    const agent = new PeerAgent(stolen, null) as never;
    const socket = io(configOf(node).address, {
      transports: ['websocket'],
      forceNew: true,
      agent,
      auth: { greeting: OWN_GREETING },
    });
    voices.push({ socket });
    return (bytes) => void socket.emit('bare', ...bareFrame({ bytes, contents: [] }));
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
      voice.socket.emit('envelope', ...signed(voice, bytesOf(outsider, front, FIND_MEMBERS, find), outsider));
    }
    const reason = 'not admitted';
    await expectCounted(front, 'turned_away_total', before, { [reason]: certificates.length });
    // The same certificates are rejected when a member gossips them.
    const items = certificates.map((claimed) => memberOf(outsider.id, claimed));
    linkTo(front)(bytesOf(stolen, front, GOSSIP, { items }));
    await expectCounted(front, 'turned_away_total', before, { [reason]: 2 * certificates.length });
    await expectUnharmed();
  });

  it('R5.1-2: refuses member-only and operator-only messages from an outsider', async () => {
    const voice = await speakTo(compute);
    const refusals: string[] = [];
    voice.socket.on('envelope', (...frame: unknown[]) => {
      const answer = new Envelope();
      if (decodeEnvelope(frame[2] as Uint8Array, ids, answer) !== null || answer.kind !== REFUSED) return;
      const { code, detail } = answer.body;
      expect(code).to.equal(NOT_ADMITTED);
      refusals.push(explain(detail));
    });
    const before = await readMetric(compute.url, 'turned_away_total');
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
    voice.socket.emit('envelope', ...signed(voice, bytesOf(outsider, compute, RUN, run), outsider, [prompt]));
    const approve = { ticket: 'any', signature: signHash(outsider, 'any') };
    voice.socket.emit('envelope', ...signed(voice, bytesOf(outsider, compute, APPROVE, approve), outsider));
    expect(await until(() => refusals.length === 2)).to.equal(true);
    // The order of the replies depends on the node's queue.
    expect(refusals).to.have.members([
      'only cluster members may send this message',
      'only operators of the cluster admit nodes',
    ]);
    await expectCounted(compute, 'turned_away_total', before, { 'of no member': 1, 'not admitted': 1 });
    await expectUnharmed();
  });

  it('R5.2-2: survives false death reports, and rejects excessive incarnation numbers', async () => {
    const send = linkTo(front);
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
    const send = linkTo(front);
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
    const voice = await speakTo(front);
    const refused = await readMetric(front.url, 'refused_total');
    const dropped = async (): Promise<number> => (await readMetric(front.url, 'inbox_dropped_total'))['']!;
    const floods = 500;
    let answered = 0;
    const asking = (async () => {
      for (let i = 0; i < 20; i++) if ((await ask(front.url, QUESTION)).status === 200) answered++;
    })();
    for (let i = 0; i < floods; i++) {
      voice.socket.emit('envelope', randomBytes(200));
      voice.socket.emit(
        'envelope',
        outsider.publicKey,
        1_000 + i,
        randomBytes(200),
        randomBytes(64),
        [],
        randomBytes(0),
      );
      voice.socket.emit('envelope', ...signed(voice, randomBytes(200).fill(0, 0, 1), outsider));
      voice.socket.emit('no such event', randomBytes(200));
    }
    await expectCounted(front, 'refused_total', refused, {
      'malformed frame': floods,
      'bad signature': floods,
      'bad-magic': floods,
    });
    const before = await readMetric(front.url, 'turned_away_total');
    const droppedBefore = await dropped();
    const beat = { version: { epoch: 1, version: 1 }, load: LOAD };
    for (let i = 0; i < floods; i++)
      voice.socket.emit('envelope', ...signed(voice, bytesOf(outsider, front, BEAT, beat), outsider));
    await expectCounted(front, 'turned_away_total', before, { 'of no member': floods });
    expect(await dropped(), 'the inbox dropped nothing').to.equal(droppedBefore);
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
