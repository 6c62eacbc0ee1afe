import { expect } from 'chai';
import { MAX_ENVELOPE_BYTES, Encoder } from '../../../core/node/codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { AGENT, BEAT, INFERRED, RUN } from '../../../core/schema/kinds.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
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
import { frameOf, openPeerSocket } from '../support/peer-client.ts';
import { PROTOCOL } from '../../../core/node/version.ts';
import type { Socket } from 'socket.io-client';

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

describe('a peer port that receives invalid frames from a member', function () {
  this.timeout(30_000);
  const folder = makeFolder();
  let federation: Federation;
  let gateway: Identity;
  let compute: Identity;
  let ids: LiveIds;
  let encoder: Encoder;
  let voice: Socket;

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
    voice = await openPeerSocket(federation.nodes[1]!.url, gateway);
  });

  after(async () => {
    voice?.disconnect();
    await federation?.stop();
    removeFolder(folder);
  });

  function envelopeOf(kind: number, body: unknown, changes: Partial<TestEnvelope> = {}): Uint8Array {
    const envelope = new Envelope();
    Object.assign(envelope, { kind, body, n: 1, originBoot: 1 });
    envelope.from = ids.peerOf(gateway.id);
    envelope.to = ids.peerOf(compute.id);
    envelope.origin = ids.peerOf(gateway.id);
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
    voice.emit('bare', ...frame);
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

  it('rejects malformed and forged frames, and counts them by reason', async () => {
    const foreign = ids.peerOf(hashBytes('somebody else'));
    const changed = (at: number, value: number): Uint8Array =>
      Uint8Array.from(beat()).fill(value, at, at + 1);
    const withPrompt = frameOf(run(reference()), [prompt]);
    const cases: [string, unknown[]][] = [
      ['malformed frame', []],
      ['malformed frame', frameOf(beat()).with(0, 7)],
      ['malformed frame', frameOf(beat()).with(1, 'no list')],
      ['malformed frame', frameOf(beat()).with(2, 7)],
      ['malformed frame', frameOf(beat()).with(1, [1])],
      ['malformed frame', withPrompt.with(1, [-1, prompt.length + 1])],
      ['malformed frame', withPrompt.with(1, [prompt.length - 1])],
      ['bad-magic', frameOf(changed(0, 0))],
      ['bad-version', frameOf(changed(1, PROTOCOL + 1))],
      ['unknown-operation', frameOf(changed(2, 31))],
      ['too-large', frameOf(new Uint8Array(MAX_ENVELOPE_BYTES + 1))],
      ['truncated', frameOf(beat().slice(0, 60))],
      ['wrong sender', frameOf(beat({ from: foreign }))],
      ['wrong sender', frameOf(beat({ from: -2 }))],
      ['wrong receiver', frameOf(beat({ to: foreign }))],
      ['wrong origin', frameOf(beat({ origin: -1 }))],
      ['device envelope', frameOf(inferred())],
      ['content missing', frameOf(run(reference()))],
      ['content missing', frameOf(beat(), [prompt])],
      ['other content', frameOf(run(reference()), [Buffer.from('something else, as long')])],
      ['other content', frameOf(run({ ...reference(), sizeBytes: 1 }), [prompt])],
      ['malformed frame', frameOf(run(reference()), ['text'])],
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
    const frame = frameOf(envelopeOf(AGENT, asked), swapped);
    expect(await send(...frame)).to.deep.equal({ 'other content': 1 });
  });

  it('closes the connection after an oversized frame, and counts it', async () => {
    const other = await openPeerSocket(federation.nodes[1]!.url, gateway);
    const ended = new Promise((resolve) => other.once('disconnect', resolve));
    const before = await readCounts();
    other.emit('bare', ...frameOf(beat(), [new Uint8Array(32 * 1024 * 1024)]));
    await ended;
    other.disconnect();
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
