/** A pilot upgrades by stopping its nodes and starting them on this release. Nodes of two protocols refuse each other (R5.2-6). */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { groupByCause } from '../../formats/problem-groups.ts';
import type { NodeStatus } from '../../live/host/status.ts';
import { UPGRADE_ADVICE } from '../../live/net/greeting.ts';
import { IN_THE_EU, Pilot, type PilotNode } from '../compat/pilot.ts';
import {
  CURRENT,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  type Release,
} from '../compat/release.ts';
import { BACK_UP, followGuide, UPGRADE } from '../compat/upgrade-guide.ts';
import { eventually } from '../live/hosts.ts';
import { describeLong } from '../support/long.ts';

const HOST = '--region eu/fr --roles gateway,index,pod-host --pod-storage 100MB';
const SERVER = '--region eu/fr --roles gateway,index,bridge,compute,pod-host --pod-storage 100MB';
const SHORT_MONTHS =
  '--set billingDayUs=10s --set billingMonthUs=20s --set debtDueUs=5s --set debtNoticeUs=1s';
const modelOf = ({ name }: Pick<PilotNode, 'name'>): string => `${name}/ngrams-v1`;

describe('upgrading a pilot', function () {
  this.timeout(400_000);
  let pilot: Pilot;
  beforeEach(() => (pilot = new Pilot()));
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') pilot.printProblems();
    await pilot.close();
  });

  async function statusOf({ name, release }: PilotNode): Promise<NodeStatus> {
    return JSON.parse((await release.run(`node status ${name} --json`, pilot)).out);
  }

  async function type(node: PilotNode, line: string): Promise<string> {
    return (await eventually(line, () => node.release.must(line, pilot.at(node)))).out;
  }

  async function upgrade(...nodes: PilotNode[]): Promise<void> {
    for (const node of nodes) {
      expect(await node.daemon!.stop()).to.equal(0);
      node.release = CURRENT;
    }
    await Promise.all(nodes.map((node) => pilot.start(node)));
  }

  async function expectNoProblem(at: PilotNode): Promise<void> {
    await eventually(`the status of ${at.name}`, async () => {
      const { problems, olderHosts } = await statusOf(at);
      // The test machine's free disk space has nothing to do with the upgrade.
      expect(problems.filter(({ area }) => area !== 'disk')).to.deep.equal([]);
      expect(olderHosts).to.deep.equal([]);
    });
  }

  /** Starts pod hosts. `addVersion` writes to an encrypted pod, and finds all its versions on every host. */
  async function startHosts(release: Release, ...names: string[]) {
    const nodes: PilotNode[] = [];
    for (const name of names) nodes.push(await pilot.init(release, name, HOST));
    await pilot.found(nodes[0], 'europe');
    for (const node of nodes.slice(1)) await pilot.admit(node, nodes[0]);
    await pilot.openAccount(release, nodes[0]);
    const texts: string[] = [];
    async function addVersion(text: string): Promise<void> {
      const { pods } = await pilot.connect(nodes[0].release, nodes[0]);
      const policy = pods.signPolicy(1, 1, 'eu/fr', { ...IN_THE_EU, encryptionRequired: true }, 1);
      texts.push(text);
      await eventually('a write', () => pods.write(policy, Buffer.from(text), [], text));
      await eventually('all replicas', async () => {
        const hashes = (await pods.where(1)).map((replica) => replica.hashes);
        expect(hashes).to.deep.equal(nodes.map(() => hashes[0]));
        const { versions } = await pods.read(1);
        expect(versions.map(({ bytes }) => Buffer.from(bytes).toString())).to.have.members(texts);
      });
    }
    await addVersion('before');
    return { nodes, addVersion };
  }

  /** Starts two clusters of one node of 0.6.0, each with a model that the other may use at the same price. */
  async function startPeers(settings = ''): Promise<PilotNode[]> {
    const nodes: PilotNode[] = [];
    for (const name of ['paris', 'bonn']) {
      const node = await pilot.init(RELEASE_0_6, name, `${SERVER} --model ${modelOf({ name })}=built-in`);
      await pilot.found(node, name, settings);
      await pilot.openAccount(RELEASE_0_6, node);
      nodes.push(node);
    }
    const [paris, bonn] = nodes;
    const invitation = (await type(bonn, 'cluster peer --invite')).trim();
    const offer = await type(paris, `cluster peer "${invitation}" --import all --export all --price 100EUR`);
    await type(bonn, `cluster sign --approve ${/Signed (\S+)\./.exec(offer)![1]}`);
    return nodes;
  }

  const askAbroad = (from: PilotNode, to: PilotNode): Promise<string> =>
    type(from, `ask river --model ${modelOf(to)} --region eu`);

  for (const release of [RELEASE_0_2, RELEASE_0_3, RELEASE_0_4, RELEASE_0_5])
    (release === RELEASE_0_5 ? describe : describeLong)(`from ${release.version}`, () => {
      it('keeps the pods of two hosts', async () => {
        const { nodes, addVersion } = await startHosts(release, 'paris', 'lyon');
        await upgrade(...nodes);
        await addVersion('after');
        for (const node of nodes) await expectNoProblem(node);
      });
    });

  it('R5.2-6: keeps the peering, pods, lock, refund and open vote of 0.6.0, by the steps of the guide', async () => {
    const [paris, bonn] = await startPeers();
    writeFileSync(join(pilot.cwd, 'passphrase.txt'), 'a river runs through it');
    writeFileSync(join(pilot.cwd, 'diary.txt'), 'Dear diary');
    const user = (await type(paris, 'pod key')).trim();
    const lou = (await type(paris, 'pod key --owner lou')).trim();
    for (const line of [
      'pod create diary --home eu/fr',
      'pod write diary diary.txt',
      `ledger pay ${user} 50EUR --reference first`,
      `ledger refund ${user} 10EUR --yes`,
      `ledger subscribe ${lou}`,
      `ledger lock ${lou} --reason stolen`,
      'charter charter.json --validator paris',
      'charter charter.json --sign',
      'propose Retries --set retries=5 --track emergency',
    ])
      await type(paris, line);
    await askAbroad(paris, bonn);
    const readLedger = async () => ({
      entries: JSON.parse(await type(paris, 'ledger reverse --all --json')).entries.map(
        ({ id, kind, description }: Record<string, unknown>) => ({ id, kind, description }),
      ),
      accounts: (await type(paris, 'ledger accounts')).split('\n').slice(1),
    });
    const before = await readLedger();
    expect(before.entries.map(({ kind }: { kind: string }) => kind)).to.include.members(['lock', 'refund']);

    await followGuide(pilot, BACK_UP, paris, RELEASE_0_6);
    await followGuide(pilot, UPGRADE, paris, CURRENT);
    await eventually('the pause of the peering', async () => {
      const remedies = (await statusOf(paris)).problems.map(({ remedy }) => remedy);
      expect(remedies.join()).to.contain('The peering resumes once both clusters have upgraded.');
    });
    expect((await RELEASE_0_6.run(`ledger pay ${user} 1EUR`, pilot.at(paris))).output).to.match(/upgrade/i);
    expect((await CURRENT.run('ledger accounts', pilot.at(bonn))).output).to.contain('older protocol');
    await followGuide(pilot, BACK_UP, bonn, RELEASE_0_6);
    await followGuide(pilot, UPGRADE, bonn, CURRENT);

    expect(await readLedger()).to.deep.equal(before);
    expect(await type(paris, 'pod read diary')).to.equal('Dear diary');
    expect((await CURRENT.run('account --owner lou', pilot.at(paris))).output).to.contain('stolen');
    await type(paris, `ledger unlock ${lou} --reason found`);
    expect(await type(paris, 'account --owner lou')).not.to.contain('stolen');
    // A client of 0.6.0 cannot read new kinds of entry, and must not show a balance without them.
    await type(paris, `ledger refund ${user} 5EUR --yes`);
    expect((await RELEASE_0_6.run('ledger accounts', pilot.at(paris))).code).not.to.equal(0);
    await type(paris, 'vote Retries yes');
    await eventually('the decision', async () =>
      expect(await type(paris, 'decisions')).to.match(/passed +Retries/),
    );
    await askAbroad(paris, bonn);
    await askAbroad(bonn, paris);
  });

  it('R5.2-6: erases and undoes nothing while one host still runs 0.6.0', async () => {
    const { nodes, addVersion } = await startHosts(RELEASE_0_6, 'paris', 'lyon', 'nice');
    const [paris, lyon, nice] = nodes;
    writeFileSync(join(pilot.cwd, 'note.txt'), 'A note');
    for (const line of ['pod create note --home eu/fr', 'pod write note note.txt']) await type(paris, line);
    await paris.daemon!.stop();
    await lyon.daemon!.stop();
    await upgrade(paris, lyon);
    await eventually('the refusal', async () => {
      const { problems, olderHosts } = await statusOf(paris);
      expect(olderHosts).to.deep.equal(['europe/nice']);
      const causes = groupByCause(problems.filter(({ area }) => area !== 'disk'));
      expect(causes.map(({ remedy }) => remedy)).to.deep.equal([UPGRADE_ADVICE]);
    });
    const user = (await type(paris, 'pod key')).trim();
    await type(paris, `ledger pay ${user} 77EUR --reference meanwhile`);
    // The deletion takes effect, but cannot be certified without the third host.
    await CURRENT.run('pod delete note', pilot.at(paris));

    await upgrade(nice);
    await addVersion('after');
    await eventually('the payment', async () =>
      expect(await type(nice, 'ledger reverse')).to.contain('77.00 EUR'),
    );
    expect((await CURRENT.run('pod read note', pilot.at(nice))).output).to.match(/deleted/);
    for (const node of nodes) await expectNoProblem(node);
  });

  it('R5.2-6: lets no debt fall due while a peering pauses, and clears the arrears of 0.6.0 once it is upgraded', async () => {
    const [paris, bonn] = await startPeers(SHORT_MONTHS);
    const debtAt = async (node: PilotNode) => JSON.parse(await type(node, 'ledger settle --json')).debts[0];
    const warmUp = [askAbroad(paris, bonn), askAbroad(bonn, paris)];
    await Promise.all(warmUp);
    // Equal usage in both directions, early in a month, which no statement covers when the peering pauses.
    await sleep(21_000 - (Date.now() % 20_000));
    await Promise.all([askAbroad(paris, bonn), askAbroad(bonn, paris)]);
    await upgrade(paris);

    await eventually('the arrears at 0.6.0', async () => (await debtAt(bonn)).arrears !== null, 90_000);
    expect((await debtAt(paris)).arrears).to.equal(null);
    await upgrade(bonn);
    await eventually(
      'the statement',
      async () => {
        for (const node of [paris, bonn]) {
          const { arrears, running, disputed, outstandingMicros, statements } = await debtAt(node);
          expect(Math.min(statements.at(-1).givenMicros, statements.at(-1).takenMicros)).to.be.above(0);
          expect([arrears, outstandingMicros, running.givenMicros, disputed.givenMicros]).to.deep.equal([
            null,
            0,
            0,
            0,
          ]);
        }
      },
      120_000,
    );
    await askAbroad(paris, bonn);
  });
});
