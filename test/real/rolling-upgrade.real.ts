/** Follows the upgrade runbook on a pilot of the previous release, while old and current clients keep using them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { trustCertificates } from '../../live/base/http-client.ts';
import { openIdentity } from '../../live/base/identity.ts';
import { redeemVoucher } from '../../live/client/vouchers.ts';
import type { Client } from '../../live/index.ts';
import { IN_THE_EU, Pilot, type PilotNode } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_5, type Release } from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';

const MODEL = 'watershed/hashed-ngrams-v1';
const REGIONS = { paris: 'eu/fr', lyon: 'eu/fr', berlin: 'eu/de' };
/** Number of further writes and answers that each client must get before the next node is upgraded. */
const PROGRESS = 6;
/** A file of several chunks, and the number of its pod. */
const LARGE = Buffer.alloc(5_000_000, 'river');
const LARGE_POD = 900_000;

interface Receipt {
  readonly id: string;
  readonly contextTokens: number;
  readonly generatedTokens: number;
}

interface Bill {
  readonly lines: readonly { id: string; tokens: number; freeTokens: number; micros: number }[];
}

/** Writes and asks continuously through one client, and records what the cluster acknowledged. */
class Load {
  /** The contents of each pod. A pod is written once, so that no later write can hide a lost one. */
  readonly written = new Map<number, string>();
  /** The pods whose file name a host has confirmed. */
  readonly named = new Set<number>();
  readonly receipts: Receipt[] = [];
  readonly failedWrites: Error[] = [];
  readonly failedAsks: Error[] = [];
  private isStopped = false;
  private readonly loops: Promise<unknown>;

  constructor(connect: () => Promise<Client>, firstPod: number) {
    const write = async (n: number): Promise<void> => {
      const number = firstPod + n;
      const terms = { ...IN_THE_EU, encryptionRequired: n % 4 === 3 };
      const { pods } = await connect();
      const policy = pods.signPolicy(number, 1, 'eu/fr', terms);
      const bytes = Buffer.from(`page ${number}`);
      if ((await pods.upload(policy, bytes, { file: { name: `${number}.txt` } })).hasDetails)
        this.named.add(number);
      this.written.set(number, `page ${number}`);
    };
    const ask = async (n: number): Promise<void> => {
      const question = { model: MODEL, text: `question ${n}`, regions: ['eu'], deadlineMs: 5_000 };
      const client = await connect();
      this.receipts.push((await client.ask(question)).receipt as Receipt);
    };
    this.loops = Promise.all([this.repeat(write, this.failedWrites), this.repeat(ask, this.failedAsks)]);
  }

  private async repeat(call: (n: number) => Promise<void>, failures: Error[]): Promise<void> {
    for (let n = 0; !this.isStopped; await sleep(500)) await call(n++).catch((error) => failures.push(error));
  }

  async makeProgress(): Promise<void> {
    const writes = this.written.size + PROGRESS;
    const answers = this.receipts.length + PROGRESS;
    const check = (): void => {
      expect(this.written.size, `writes; ${this.failedWrites.at(-1)}`).to.be.at.least(writes);
      expect(this.receipts.length, `answers; ${this.failedAsks.at(-1)}`).to.be.at.least(answers);
    };
    await eventually('progress', check, 90_000);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.loops;
  }
}

describe(`a three-node pilot of ${RELEASE_0_5.version} under load`, function () {
  this.timeout(600_000).bail(true);
  const previous = RELEASE_0_5;
  let pilot: Pilot;
  const nodes: PilotNode[] = [];
  const loads: Load[] = [];
  const makeProgress = () => Promise.all(loads.map((load) => load.makeProgress()));
  const stopLoad = () => Promise.all(loads.map((load) => load.stop()));

  /** Writes a large encrypted file with one release's client, and reads it with the other's. */
  async function expectLargeFile(number: number, writer: Release, reader: Release): Promise<void> {
    const { pods } = await pilot.connect(writer, ...nodes);
    await pods.upload(pods.signPolicy(number, 1, 'eu/fr', { ...IN_THE_EU, encryptionRequired: true }), LARGE);
    await eventually('the replicas of a large file', async () => {
      expect((await pods.where(number)).filter(({ sizes }) => sizes.length > 0)).to.have.length(nodes.length);
    });
    const { versions } = await (await pilot.connect(reader, ...nodes.toReversed())).pods.read(number);
    expect(versions.map(({ bytes }) => LARGE.equals(bytes))).to.deep.equal([true]);
  }

  /** Writes until each host has been the primary of a plain and an encrypted pod, and checks every host's files. */
  async function expectReplication(firstPod: number): Promise<void> {
    const { pods } = await pilot.connect(CURRENT, ...nodes);
    const primaries = new Map<string, number>();
    for (let number = firstPod; primaries.size < 2 * nodes.length; number++) {
      expect(number, [...primaries.keys()].join()).to.be.below(firstPod + 200);
      const encryptionRequired = number % 2 === 0;
      const policy = pods.signPolicy(number, 1, 'eu/fr', { ...IN_THE_EU, encryptionRequired });
      const { primary } = await eventually(
        'a write',
        () => pods.upload(policy, Buffer.from(`${number}`), { file: { name: 'a.txt' } }),
        90_000,
      );
      primaries.set(`${primary} ${encryptionRequired}`, number);
    }
    // Berlin is upgraded last, and its gateway must decode every primary's reply to a superseded write.
    const atBerlin = (await pilot.connect(CURRENT, nodes[2])).pods;
    for (const number of [...primaries.values()].filter((one) => one % 2 === 1)) {
      const { policy, vector } = await atBerlin.look(number);
      const write = () => atBerlin.write(policy, Buffer.from('A'), vector, `repeated-${number}`);
      const first = await write();
      await atBerlin.write(policy, Buffer.from('B'), first.vector);
      expect((await write()).primary).to.equal(first.primary);
    }
    for (const [primary, number] of primaries)
      await eventually(`the replicas of a pod from ${primary}`, async () => {
        const hashes = (await pods.where(number)).map((replica) => replica.hashes);
        expect(hashes[0]).to.have.length(1);
        expect(hashes).to.deep.equal(nodes.map(() => hashes[0]));
        for (const { name } of number % 2 === 0 ? nodes : [])
          expect(readdirSync(join(pilot.cwd, name, 'keys')).join()).to.contain(pods.podId(number));
      });
  }

  before(async () => {
    pilot = new Pilot();
    for (const [name, region] of Object.entries(REGIONS)) {
      const options = `--region ${region} --roles gateway,index,compute,pod-host --pod-storage 100MB --model ${MODEL}=built-in`;
      nodes.push(await pilot.init(previous, name, options));
    }
    await pilot.found(nodes[0], 'europe');
    for (const node of nodes.slice(1)) await pilot.admit(node, nodes[0]);
    await pilot.openAccount(previous, nodes[0]);
    // Each client prefers a different gateway, so every node is in use when it stops.
    for (const i of nodes.keys()) {
      const connect = () => pilot.connect(previous, ...nodes.slice(i), ...nodes.slice(0, i));
      loads.push(new Load(connect, (i + 1) * 1_000_000));
    }
    const current = await pilot.connect(CURRENT, ...nodes);
    loads.push(new Load(() => Promise.resolve(current), 1));
    await makeProgress();
  });
  after(async () => {
    await stopLoad();
    await pilot.close();
  });
  afterEach(function () {
    if (this.currentTest?.state === 'failed') pilot.printProblems();
  });

  for (const [i, name] of Object.keys(REGIONS).entries()) {
    it(`keeps serving while ${name} is upgraded`, async () => {
      const node = nodes[i];
      expect(await node.daemon!.stop()).to.equal(0);
      await makeProgress();
      node.release = CURRENT;
      await pilot.start(node);
      await eventually(
        'the status',
        async () => {
          // The node catches up with the CPU time that the load leaves, and each status command takes some of that.
          await sleep(3_000);
          const status = JSON.parse((await CURRENT.run(`node status ${name} --json`, pilot)).out);
          // The test machine's free disk space has nothing to do with the upgrade.
          expect(status.problems.filter(({ area }: { area: string }) => area !== 'disk')).to.deep.equal([]);
          expect(status.olderHosts).to.deep.equal([]);
          expect(status.pods).to.include({ behind: 0, sole: 0, confined: 0 });
          const releases = new Map([...status.members, status].map((one) => [one.id, one.release]));
          expect([...releases.values()]).to.have.members(nodes.map(({ release }) => release.version));
        },
        300_000,
      );
      await makeProgress();
    });

    if (name === 'berlin') continue;
    it(`replicates small and large pods in both directions after ${name}`, async () => {
      await expectReplication(800_000 + 1_000 * i);
      if (i === 0) await expectLargeFile(LARGE_POD, previous, CURRENT);
      else await expectLargeFile(LARGE_POD + 1, CURRENT, previous);
    });
  }

  it('has every acknowledged write afterwards', async () => {
    await stopLoad();
    const { pods } = await pilot.connect(CURRENT, ...nodes);
    for (const { written, named } of loads)
      for (const [number, text] of written)
        await eventually(`pod ${number}`, async () => {
          const { versions, mayBeStale } = await pods.read(number);
          expect(versions.map(({ bytes }) => Buffer.from(bytes).toString())).to.deep.equal([text]);
          expect(mayBeStale).to.equal(false);
          if (named.has(number)) expect(versions[0].file?.name).to.equal(`${number}.txt`);
          const hashes = (await pods.where(number)).map((replica) => replica.hashes);
          expect(hashes).to.deep.equal(nodes.map(() => hashes[0]));
        });
    expect(loads.at(-1)!.named).not.to.have.length(0);
  });

  it('opens an account from a voucher afterwards, which a client of the previous release can use', async () => {
    const { out: link } = await CURRENT.must('ledger invite Ann', pilot.at(nodes[2]));
    trustCertificates(readFileSync(join(pilot.cwd, 'berlin/users-cert.pem'), 'utf8'), nodes[2].url);
    await redeemVoucher(openIdentity(join(pilot.cwd, 'ann')), nodes[2].url, link);
    // Ann's random key decides which two gateways keep her account. At least one of them did not open it.
    const billAt = (node: PilotNode) => previous.must('bill --owner ann', pilot.at(node));
    await eventually('the bill', () => billAt(nodes[0]).catch(() => billAt(nodes[1])));
    await previous.must('ledger', pilot.at(nodes[0]));
  });

  it('has billed every answer exactly once, according to both gateways that store the account', async () => {
    const receipts = loads.flatMap((load) => load.receipts);
    const failures = loads.flatMap((load) => load.failedAsks);
    const unknown = failures.filter((error) => !('definite' in error && error.definite));
    async function checkBills(gateway: PilotNode): Promise<void> {
      await CURRENT.must('receipts --export bills.json --force', pilot.at(gateway));
      const bills: Bill[] = JSON.parse(readFileSync(join(pilot.cwd, 'bills.json'), 'utf8')).bills;
      const lines = bills.flatMap((bill) => bill.lines).filter(({ tokens }) => tokens > 0);
      for (const { id, contextTokens, generatedTokens } of receipts) {
        const billed = lines.filter((line) => line.id === id).map(({ tokens }) => tokens);
        expect(billed, `receipt ${id}`).to.deep.equal([contextTokens + generatedTokens]);
      }
      // A request may be billed without an answer only if its client received an unknown outcome.
      expect(lines.length).to.be.within(receipts.length, receipts.length + unknown.length);
      for (const { tokens, freeTokens, micros } of lines)
        expect(micros).to.equal((tokens - freeTokens) * 1_000);
      expect(lines.some(({ micros }) => micros > 0)).to.equal(true);
    }
    // The current client follows a gateway's referral, so only the previous one shows which gateways keep the account.
    const keepers: PilotNode[] = [];
    for (const node of nodes) {
      const { code, output } = await previous.run('receipts --fetch', pilot.at(node));
      if (code === 0) keepers.push(node);
      else expect(output).to.contain('ELSEWHERE');
    }
    expect(keepers).to.have.length.of.at.least(2);
    // Gateways run anti-entropy on accounts once a minute.
    for (const node of keepers)
      await eventually(`the bills at ${node.name}`, () => checkBills(node), 240_000);
    await previous.must('receipts --fetch', pilot.at(keepers[0]));
    expect((await previous.must('bill', pilot.at(keepers[0]))).output).to.contain('bill matches');
    const writes = loads.flatMap(({ written }) => [...written]).length;
    const failedWrites = loads.flatMap((load) => load.failedWrites).length;
    console.log(
      `    ${writes} writes (${failedWrites} more failed), ${receipts.length} answers (${failures.length} more failed)`,
    );
  });
});
