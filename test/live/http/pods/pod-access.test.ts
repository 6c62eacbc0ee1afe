import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { patternShape, type Pattern, type Permission } from '../../../../core/schema/consent-documents.ts';
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import { MAX_OPEN_RECEIPTS } from '../../../../core/schema/pod-records.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { GatewayCalls } from '../../../../live/client/gateway-calls.ts';
import { hashBytes, openIdentity, type Identity } from '../../../../live/base/identity.ts';
import { PodAgents } from '../../../../live/client/pod-agents.ts';
import { PodRecords } from '../../../../live/client/pod-records.ts';
import { PodOwner, GatewayRefused } from '../../../../live/client/pod-owner.ts';
import { authorize, MAX_CLOCK_ERROR_MS, MAX_VALIDITY_MS } from '../../../../live/base/signed-request.ts';
import { makeFolder, metricsWhen, pilotNode, pilotOf, removeFolder, until } from '../../support/pilot.ts';
import { AT_HOME } from '../../../support/pods.ts';
import { itLong } from '../../../support/long.ts';

const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const HOST = 'france/paris';
const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));
const TEXT = 'What I wrote by the river.';

interface Answer {
  readonly status: number;
  readonly text: string;
}

/**
 * One gateway and pod host in France, and a compute node in Germany. No test here needs a second pod host.
 */
describe('pod access control over HTTP', function () {
  this.timeout(60_000);
  const folder = makeFolder();
  const identityOf = (name: string): Identity => openIdentity(join(folder, 'people', name));
  let federation: Federation;
  let ann: PodOwner;

  before(async () => {
    const node = pilotNode(HOST, 'eu/fr', ['gateway', 'pod-host', 'index']);
    const worker = pilotNode('france/worker', 'eu/de', ['compute'], ['near']);
    federation = await startFederation(pilotOf([node, worker]), { folder });
    await metricsWhen(federation.nodes.slice(0, 1), 'directory_size', (size) => size[''] === 2, 20_000);
    ann = personCalled('ann');
    await ann.write(ann.signPolicy(1, 1, 'eu/fr', AT_HOME), Buffer.from(TEXT));
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  function personCalled(name: string, patienceMs = 20_000): PodOwner {
    return new PodOwner(identityOf(name), federation.gatewayUrls, { patienceMs });
  }

  /** Returns the owner's Authorization header for reading the pod's contents. */
  async function signed(untilMs: number, key = ''): Promise<string> {
    const sent = await (await fetch(`${federation.gatewayUrls[0]}/v1/node`)).json();
    const { manifest } = sent as { manifest: { id: string } };
    const target = `/v1/pods/${ann.id}/1/contents`;
    const terms = { method: 'GET', target, gateway: manifest.id, key, untilMs, bodyHash: hashBytes('') };
    return authorize(ann.identity, terms);
  }

  async function send(authorization: string, more: Record<string, string> = {}): Promise<Answer> {
    const url = `${federation.gatewayUrls[0]}/v1/pods/${ann.id}/1/contents`;
    const response = await fetch(url, { headers: { authorization, ...more } });
    return { status: response.status, text: await response.text() };
  }

  /**
   * Returns variants of the header that differ in the unused bits of a field's last base64 character. A
   * lenient decoder reads them as the same bytes.
   */
  function respell(header: string, field: string, spareBits: number): string[] {
    const [, before, last, after] = new RegExp(`^(.*${field}=[\\w-]*)([\\w-])(.*)$`).exec(header)!;
    const others = Array.from(
      { length: 2 ** spareBits - 1 },
      (_, i) => LETTERS[LETTERS.indexOf(last!) + i + 1],
    );
    return others.map((letter) => `${before}${letter}${after}`);
  }

  it('a signed read cannot be replayed or re-encoded, with or without an idempotency key', async () => {
    const header = await signed(Date.now() + 60_000);
    for (const other of [...respell(header, 'signature', 4), ...respell(header, 'key', 2)])
      expect(await send(other)).to.have.property('status', 401);
    expect((await send(header)).text).to.include(TEXT);
    expect(await send(header)).to.have.property('status', 401);
    const keyed = await signed(Date.now() + 60_000, 'k');
    const statuses = [];
    for (let i = 0; i < 2; i++) statuses.push((await send(keyed, { 'idempotency-key': 'k' })).status);
    expect(statuses).to.deep.equal([200, 401]);
  });

  it('a request that has expired or is valid for too long is refused with a hint about the clock', async () => {
    const late = await send(await signed(Date.now() - 1));
    expect(late.status).to.equal(401);
    expect(late.text).to.match(/expired \d+ s ago.*client's clock is behind; the gateway's time is 20/);
    const early = await send(await signed(Date.now() + MAX_VALIDITY_MS + 5_000));
    expect(early.status).to.equal(401);
    expect(early.text).to.match(/client's clock may be ahead/);
  });

  it('a client can read if its clock skew is within the limit', async () => {
    const now = Date.now;
    for (const error of [-MAX_CLOCK_ERROR_MS + 10_000, MAX_CLOCK_ERROR_MS - 10_000]) {
      Date.now = () => now() + error;
      try {
        expect((await ann.read(1)).versions).to.have.length(1);
      } finally {
        Date.now = now;
      }
    }
  });

  /** Grants the reader access, and returns the permission that the reader presents. */
  function allow(reader: PodOwner, purpose: string): Permission {
    const consent = ann.consentTo(1, reader.id, purpose, (Date.now() + 600_000) * 1_000);
    const given = reader.fromJson(patternShape, ann.toJson(patternShape, consent), '') as Pattern;
    return reader.readingUnder(given, ['eu']);
  }

  function log(): string[] {
    const args = [CLI, 'pod', 'log', 'pod-1', '--owner', join(folder, 'people', 'ann')];
    const at = ['--federation', federation.gatewayUrls.join(',')];
    const { stdout, stderr } = spawnSync(process.execPath, [...args, ...at], { encoding: 'utf8' });
    return `${stdout}${stderr}`.trimEnd().split('\n');
  }

  it('R6.2-1: a frequent reader cannot lock out the owner or other readers, and the owner keeps the full log', async () => {
    const records = new PodRecords(join(folder, 'people', 'ann'), ann);
    records.heed(await ann.pods());
    const ben = personCalled('ben', 3_000);
    const eve = personCalled('eve');
    const bens = allow(ben, 'care\n\u001b[31mred');
    const most = MAX_OPEN_RECEIPTS / 2;
    for (let i = 0; i < most; i += 16)
      await Promise.all(Array.from({ length: 16 }, () => ben.read(1, ann.id, bens)));
    const refused = await ben.read(1, ann.id, bens).catch((error: unknown) => error);
    expect(refused).to.be.instanceOf(GatewayRefused).and.to.have.property('code', 'OVERLOADED');
    const { text } = await send(await signed(Date.now() + 60_000));
    expect(text.indexOf('\n'), 'clients limit the first line to 64 KiB').to.be.below(65_536);
    expect(await ann.read(1)).to.have.property('receiptCount', most);
    expect((await eve.read(1, ann.id, allow(eve, 'to see'))).versions).to.have.length(1);
    const lines = log();
    expect(lines).to.have.length(most + 1);
    expect(lines[0]).to.match(/standing {2}care\\u000a\\u001b\[31mred$/);
    const { receipts } = await ann.look(1);
    expect(receipts, 'the hosts keep only the latest receipts').to.have.length(32);
    expect(receipts.map(({ purpose }) => purpose)).to.include('to see');
    await ben.read(1, ann.id, bens);
    expect(log()).to.have.length(most + 2);
    expect((await ann.look(1)).receipts, 'a short log stays for other devices').to.have.length(33);
  });

  it('R6.2-4: withdrawing all consent also covers a grant from a device whose clock is ahead', async () => {
    const ida = personCalled('ida', 3_000);
    const now = Date.now;
    Date.now = () => now() + 60_000;
    let permission: Permission;
    try {
      permission = allow(ida, 'care');
    } finally {
      Date.now = now;
    }
    expect((await ida.read(1, ann.id, permission)).versions).to.have.length(1);
    await ann.withdraw(1);
    const refused = await ida.read(1, ann.id, permission).catch((error: unknown) => error);
    expect(refused).to.be.instanceOf(GatewayRefused).and.to.have.property('code', 'CONSENT_REQUIRED');
  });

  it('R6.1-5: a legal hold preserves overwritten versions until it ends', async () => {
    const under = (version: number, legalHold: boolean): PodPolicy =>
      ann.signPolicy(2, version, 'eu/fr', { ...AT_HOME, retention: { maxDays: null, legalHold } });
    const { vector } = await ann.write(under(1, true), Buffer.from('What happened.'));
    await ann.write(under(1, true), Buffer.from('Nothing happened.'), vector);
    const textsOf = async (which: 'last' | 'all'): Promise<string[]> =>
      (await ann.read(2, ann.id, null, which)).versions
        .map(({ bytes }) => Buffer.from(bytes).toString())
        .sort();
    expect(await textsOf('all')).to.deep.equal(['Nothing happened.', 'What happened.']);
    expect(await textsOf('last')).to.deep.equal(['Nothing happened.']);
    await ann.setPolicy(under(2, false));
    await until(async () => (await textsOf('all')).length === 1, 10_000);
    expect(await textsOf('all')).to.deep.equal(['Nothing happened.']);
  });

  it("R6.1-2: a pod is not sent to a compute node outside its regions, even if the owner's agent may run there", async () => {
    const agents = new PodAgents(ann, federation.gatewayUrls);
    const steps = [{ model: 'near', text: 'Where?', pods: [1] }];
    const order = { proposal: 'Reads.', regions: ['eu'], steps, understood: true, authorise: 'execute' };
    const { agent, host } = await agents.begin(order);
    expect(host).to.equal('france/worker');
    await until(async () => (await agents.look(agent)).state !== 'begun', 20_000);
    const { state, used, detail } = await agents.look(agent);
    expect([state, used]).to.deep.equal(['failed', []]);
    expect(detail).to.match(/policy does not allow the reader/);
  });

  itLong('R6.2-1: the pod list is paginated on request, and complete otherwise', async () => {
    const many = personCalled('many');
    const numbers = Array.from({ length: 260 }, (_, i) => i + 1);
    for (let i = 0; i < numbers.length; i += 20)
      await Promise.all(
        numbers
          .slice(i, i + 20)
          .map((number) => many.setPolicy(many.signPolicy(number, 1, 'eu/fr', AT_HOME))),
      );
    expect((await many.pods()).map(({ number }) => number)).to.deep.equal(numbers);
    const calls = new GatewayCalls(many.identity, federation.gatewayUrls);
    const ask = async (query: string): Promise<{ pods: { number: number }[]; next?: number }> => {
      const call = { method: 'GET', path: `/v1/pods/${many.id}${query}`, patienceMs: 5_000 } as const;
      return JSON.parse(Buffer.from(await calls.ask(call)).toString()) as ReturnType<typeof ask>;
    };
    const all = await ask('');
    const first = await ask('?from=0');
    const rest = await ask('?from=257');
    expect([all.pods.length, all.next]).to.deep.equal([260, undefined]);
    expect([first.pods.length, first.next]).to.deep.equal([256, 257]);
    expect([rest.pods.map(({ number }) => number), rest.next]).to.deep.equal([
      [257, 258, 259, 260],
      undefined,
    ]);
  });

  it('a body that is not UTF-8 is rejected', async () => {
    const body = Buffer.from('{"model":"watershed/hashed-ngrams-v1","text":"caf\xe9"}', 'latin1');
    for (const [type, status] of [
      ['application/json', 400],
      ['application/json; charset=latin1', 415],
    ] as const)
      for (const path of ['ask', 'agents']) {
        const url = `${federation.gatewayUrls[0]}/v1/${path}`;
        const response = await fetch(url, { method: 'POST', headers: { 'content-type': type }, body });
        const { detail } = (await response.json()) as { detail: string };
        expect([response.status, detail]).to.deep.equal([status, 'the body is not in UTF-8']);
      }
  });

  it('a request cannot be replayed after the gateway is killed and restarted', async () => {
    const header = await signed(Date.now() + 120_000);
    expect((await send(header)).text).to.include(TEXT);
    await federation.kill(HOST);
    await federation.restart(HOST);
    expect((await ann.read(1)).versions, 'a newly signed read succeeds').to.have.length(1);
    expect(await send(header)).to.have.property('status', 401);
  });
});
