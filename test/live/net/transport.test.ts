import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { decodeEnvelope, MAX_ENVELOPE_BYTES, WIRE_VERSION, Encoder } from '../../../core/node/codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT, BEAT, FIND, INFERRED, REFUSED, RUN, type Refused } from '../../../core/schema/kinds.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import { NOT_ADMITTED } from '../../../core/schema/outcomes.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import type { FrameContent } from '../../../live/base/frames.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { hashBytes, LiveIds, openIdentity, type Identity } from '../../../live/base/identity.ts';
import { replayJournal } from '../../../live/node/replay.ts';
import type { TestEnvelope } from '../../support/test-envelope.ts';
import {
  ask,
  askUntil,
  journalsOf,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  removeFolder,
  until,
} from '../support/pilot.ts';
import { openLegacySocket, signed, type LegacySocket } from '../support/legacy-client.ts';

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

describe('an anonymous user port that receives signed frames from earlier clients', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  let federation: Federation;
  let gateway: Identity;
  let compute: Identity;
  const client = openIdentity(`${folder}/client`);
  let ids: LiveIds;
  let encoder: Encoder;
  let voice: LegacySocket;

  before(async () => {
    federation = await startFederation(
      pilotOf([
        pilotNode('france/gateway', 'eu/fr', ['gateway', 'index']),
        pilotNode('france/compute', 'eu/fr', ['compute'], ['near']),
      ]),
      { folder },
    );
    [gateway, compute] = federation.nodes.map((node) => openIdentity(node.folder)) as [Identity, Identity];
    const roster = [gateway, compute].map(({ id, publicKey }) => ({
      id,
      name: id,
      cluster: 'france',
      publicKey,
    }));
    ids = new LiveIds(roster);
    encoder = new Encoder(ids);
    // Wait for membership, because until then the nodes' own heartbeats count as rejected.
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 2, 20_000);
    voice = await openLegacySocket(federation.nodes[1]!.url);
  });

  after(async () => {
    voice?.socket.disconnect();
    await federation?.stop();
    removeFolder(folder);
  });

  function envelopeOf(kind: number, body: unknown, changes: Partial<TestEnvelope> = {}): Uint8Array {
    const envelope = new Envelope();
    Object.assign(envelope, { kind, body, n: 1, originBoot: 1 });
    envelope.from = ids.peerOf(client.id);
    envelope.to = ids.peerOf(compute.id);
    envelope.origin = ids.peerOf(client.id);
    return encoder.envelope(Object.assign(envelope, changes));
  }

  function beat(changes: Partial<TestEnvelope> = {}): Uint8Array {
    return envelopeOf(BEAT, { version: { epoch: 1, version: 1 }, load: LOAD }, changes);
  }

  function run(prompt: Ref): Uint8Array {
    return envelopeOf(RUN, {
      model: 'near',
      prompt,
      contextTokens: 1,
      maxTokens: 0,
      minTrust: 1,
      allowedRegions: ['eu'],
      pods: [],
      timeLeftUs: 1_000_000,
      notAfterWallUs: (Date.now() + 1_000) * 1_000,
    });
  }

  /** Sends a frame, and returns the increase of each refusal counter that changed. */
  async function send(...frame: unknown[]): Promise<Record<string, number>> {
    const before = await readCounts();
    voice.socket.emit('envelope', ...frame);
    let risen: Record<string, number> = {};
    const endMs = performance.now() + 5_000;
    while (Object.keys(risen).length === 0 && performance.now() < endMs) {
      const now = await readCounts();
      const changed = Object.entries(now).filter(([reason, count]) => count > (before[reason] ?? 0));
      risen = Object.fromEntries(changed.map(([reason, count]) => [reason, count - (before[reason] ?? 0)]));
    }
    return risen;
  }

  async function readCounts(): Promise<Record<string, number>> {
    const text = await (await fetch(`${federation.nodes[1]!.url}/metrics`)).text();
    const counts: Record<string, number> = {};
    for (const [, reason, count] of text.matchAll(/^watershed_refused_total\{reason="([^"]+)"\} (\d+)$/gm))
      counts[reason!] = Number(count);
    return counts;
  }

  const prompt = Buffer.from('what the gateway was told');
  const reference = (): Ref => ({ hash: hashBytes(prompt), sizeBytes: prompt.length, keyId: 0 });

  it('accepts a frame signed by its sender', async () => {
    const receivedOf = async (): Promise<number> => {
      const text = await (await fetch(`${federation.nodes[1]!.url}/metrics`)).text();
      const counted = /^watershed_turned_away_total\{reason="of no member"\} (\d+)$/m.exec(text);
      return Number(counted![1]);
    };
    const before = await receivedOf();
    voice.socket.emit('envelope', ...signed(voice, beat(), client));
    let after = before;
    for (let i = 0; i < 50 && after === before; i++) after = await receivedOf();
    expect(after, 'the core receives the heartbeat, and ignores it').to.equal(before + 1);
  });

  it('replies to an unknown key over its connection, with a signed frame', async () => {
    // During warm-up, a node does not reject unknown peers as strangers.
    await sleep(DEFAULT_PARAMETERS.warmUs / 1_000);
    const stranger = openIdentity(`${folder}/stranger`);
    const from = ids.peerOf(stranger.id);
    const answers: unknown[][] = [];
    const own = await openLegacySocket(federation.nodes[0]!.url);
    own.socket.on('envelope', (...frame: unknown[]) => answers.push(frame));
    const find = { model: 'near', withBridges: false, minTrust: 1, allowedRegions: [] };
    const asked = envelopeOf(FIND, find, { from, origin: from, to: ids.peerOf(gateway.id) });
    own.socket.emit('envelope', ...signed(own, asked, stranger));
    await until(() => answers.length > 0).finally(() => own.socket.disconnect());
    const [publicKey, n, bytes, signature] = answers[0] as [string, number, Uint8Array, Uint8Array];
    expect(publicKey).to.equal(gateway.publicKey);
    expect(ids.verifyFrame(publicKey, { nonce: own.nonce, n }, bytes, signature)).to.equal(true);
    const answer = new Envelope();
    expect(decodeEnvelope(bytes, ids, answer)).to.equal(null);
    expect([answer.kind, answer.to]).to.deep.equal([REFUSED, from]);
    expect((answer.body as Refused).code, 'the sender is not a member').to.equal(NOT_ADMITTED);
  });

  it('rejects malformed and forged frames, and counts them by reason', async () => {
    const stranger = openIdentity(`${folder}/stranger`);
    const foreign = ids.peerOf(hashBytes('somebody else'));
    const changed = (at: number, value: number): Uint8Array =>
      Uint8Array.from(beat()).fill(value, at, at + 1);
    const sign = (bytes: Uint8Array, signer: Identity, contents?: FrameContent[]): unknown[] =>
      signed(voice, bytes, signer, contents);
    const forged = sign(beat(), stranger)[3];
    const cases: [string, unknown[]][] = [
      ['malformed frame', []],
      ['malformed frame', sign(beat(), client).with(1, -1)],
      ['malformed frame', sign(beat(), client).with(1, 'first')],
      ['malformed frame', sign(beat(), client).with(2, 'text')],
      ['malformed frame', sign(beat(), client).with(4, 'no list')],
      ['malformed frame', sign(beat(), client).with(5, 'no bytes')],
      ['malformed frame', sign(beat(), client).with(4, [1])],
      ['malformed frame', sign(run(reference()), client, [prompt]).with(4, [-1, prompt.length + 1])],
      ['malformed frame', sign(run(reference()), client, [prompt]).with(4, [prompt.length - 1])],
      ['wrong sender', sign(beat(), stranger)],
      ['bad signature', sign(beat(), client).with(0, 'no key')],
      ['bad signature', sign(beat(), client).with(3, forged)],
      ['bad signature', sign(beat(), client).with(3, Buffer.alloc(3))],
      ['bad signature', sign(beat(), client).with(2, beat({ n: 2 }))],
      ['bad signature', sign(beat(), client).with(1, 1_000_000)],
      ['bad-magic', sign(changed(0, 0), client)],
      ['bad-version', sign(changed(1, WIRE_VERSION + 1), client)],
      ['unknown-operation', sign(changed(2, 31), client)],
      ['too-large', sign(new Uint8Array(MAX_ENVELOPE_BYTES + 1), client)],
      ['truncated', sign(beat().slice(0, 60), client)],
      ['node on the user port', sign(beat({ from: ids.peerOf(gateway.id) }), gateway)],
      ['wrong sender', sign(beat({ from: -2 }), client)],
      ['wrong receiver', sign(beat({ to: foreign }), client)],
      ['wrong origin', sign(beat({ origin: -1 }), client)],
      ['device envelope', sign(inferred(), client)],
      ['content missing', sign(run(reference()), client)],
      ['content missing', sign(beat(), client, [prompt])],
      ['other content', sign(run(reference()), client, [Buffer.from('something else, as long')])],
      ['other content', sign(run({ ...reference(), sizeBytes: 1 }), client, [prompt])],
      ['malformed frame', sign(run(reference()), client, ['text'])],
    ];
    for (const [reason, frame] of cases) expect(await send(...frame), reason).to.deep.equal({ [reason]: 1 });
  });

  it("verifies all contents of an envelope, even beyond socket.io's attachment limit", async () => {
    const texts = Array.from({ length: 20 }, (_, i) => Buffer.from(`what step ${i} is given`));
    const refs = texts.map((text) => ({ hash: hashBytes(text), sizeBytes: text.length, keyId: 0 }));
    const [proposal, ...prompts] = refs;
    const step = { model: 'near', contextTokens: 1, maxTokens: 0, pods: [] };
    const plan = { proposal, steps: prompts.map((given) => ({ ...step, prompt: given })), minTrust: 1 };
    const limits = { allowedRegions: ['eu'], budgetTokens: 1, budgetUs: 1, untilWallUs: 1 };
    const asked = { plan: { ...plan, ...limits }, consent: null, permissions: [], beginByWallUs: 1 };
    const swapped = texts.with(19, Buffer.from('what step 91 is given'));
    const frame = signed(voice, envelopeOf(AGENT, asked), client, swapped);
    expect(await send(...frame)).to.deep.equal({ 'other content': 1 });
  });

  it('rejects a frame replayed on the same connection or another', async () => {
    const sent = signed(voice, beat(), client);
    voice.socket.emit('envelope', ...sent);
    expect(await send(...sent)).to.deep.equal({ 'said before': 1 });
    const earlier = signed(voice, beat(), client);
    expect(await send(...signed(voice, Uint8Array.from(beat()).fill(31, 2, 3), client))).to.deep.equal({
      'unknown-operation': 1,
    });
    expect(await send(...earlier), 'overtaken').to.deep.equal({ 'said before': 1 });
    const other = await openLegacySocket(federation.nodes[1]!.url);
    other.sent.n++;
    const overheard = signed(other, beat(), client);
    expect(await send(...overheard)).to.deep.equal({ 'bad signature': 1 });
    other.socket.disconnect();
  });

  it('closes the connection after an oversized frame, and counts it', async () => {
    const other = await openLegacySocket(federation.nodes[1]!.url);
    const ended = new Promise((resolve) => other.socket.once('disconnect', resolve));
    const before = await readCounts();
    other.socket.emit('envelope', ...signed(other, beat(), client, [new Uint8Array(32 * 1024 * 1024)]));
    await ended;
    other.socket.disconnect();
    const count = async (): Promise<number> =>
      ((await readCounts())['frame too large'] ?? 0) - (before['frame too large'] ?? 0);
    expect(await count()).to.equal(1);
  });

  it("still serves requests after the invalid frames, and the node's journal replays", async () => {
    const question = { model: 'near', text: 'still there?' };
    const { status } = await askUntil(federation.gatewayUrls[0]!, question, (reply) => reply.status === 200);
    expect(status).to.equal(200);
    expect((await ask(federation.gatewayUrls[0]!, question)).body['servedBy']).to.equal('france/compute');
    await federation.stop();
    const [journal] = journalsOf(federation.nodes[1]!);
    expect(replayJournal(journal!).verdict).to.equal('equal');
    expect(await until(() => federation.nodes.every(({ isRunning }) => !isRunning), 1_000)).to.equal(true);
  });

  function inferred(): Uint8Array {
    return envelopeOf(INFERRED, {
      answer: null,
      generatedTokens: 0,
      provider: '',
      computedUs: 0,
      error: 'x',
    });
  }
});
