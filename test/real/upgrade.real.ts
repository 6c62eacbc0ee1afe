/** Nodes before the previous release are refused. Both ways out that `node status` names must work. */
import { expect } from 'chai';
import { groupByCause } from '../../formats/problem-groups.ts';
import type { NodeStatus } from '../../live/host/status.ts';
import { IN_THE_EU, Pilot, type PilotNode } from '../compat/pilot.ts';
import {
  CURRENT,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  type Release,
} from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';

const HOST = '--region eu/fr --roles gateway,index,pod-host --pod-storage 100MB';
const BRIDGE = '--region eu/fr --roles gateway,index,bridge';
const WAYS_OUT = 'Upgrade through 0.5.0, or stop all nodes and upgrade them together.';

describe('nodes of releases before 0.5.0', function () {
  this.timeout(300_000);
  let pilot: Pilot;
  beforeEach(() => (pilot = new Pilot()));
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') pilot.printProblems();
    await pilot.close();
  });

  async function statusOf({ name, release }: Pick<PilotNode, 'name' | 'release'>): Promise<NodeStatus> {
    return JSON.parse((await release.run(`node status ${name} --json`, pilot)).out);
  }

  async function upgrade(release: Release, ...nodes: PilotNode[]): Promise<void> {
    for (const node of nodes) {
      expect(await node.daemon!.stop()).to.equal(0);
      node.release = release;
    }
    await Promise.all(nodes.map((node) => pilot.start(node)));
  }

  async function expectRefusal(at: PilotNode, message: RegExp, remedy: string): Promise<void> {
    await eventually(`the refusal at ${at.name}`, async () => {
      const problems = (await statusOf(at)).problems.filter(({ area }) => area === 'release');
      expect(problems).to.have.length(1);
      expect(problems[0].message).to.match(message);
      expect(problems[0].remedy).to.equal(remedy);
    });
  }

  async function expectNoProblem(at: PilotNode): Promise<void> {
    await eventually(`the status of ${at.name}`, async () => {
      const { problems, olderHosts } = await statusOf(at);
      // The test machine's free disk space has nothing to do with the upgrade.
      expect(problems.filter(({ area }) => area !== 'disk')).to.deep.equal([]);
      expect(olderHosts).to.deep.equal([]);
    });
  }

  /** Starts two pod hosts. `addVersion` writes to an encrypted pod, and finds all its versions on both. */
  async function startHosts(
    release: Release,
  ): Promise<{ nodes: PilotNode[]; addVersion: (text: string) => Promise<void> }> {
    const nodes = [await pilot.init(release, 'paris', HOST), await pilot.init(release, 'lyon', HOST)];
    await pilot.found(nodes[0], 'europe');
    await pilot.admit(nodes[1], nodes[0]);
    await pilot.openAccount(release, nodes[0]);
    const { pods } = await pilot.connect(release, nodes[0]);
    const policy = pods.signPolicy(1, 1, 'eu/fr', { ...IN_THE_EU, encryptionRequired: true });
    const texts: string[] = [];
    async function addVersion(text: string): Promise<void> {
      texts.push(text);
      await eventually('a write', () => pods.write(policy, Buffer.from(text), [], text));
      await eventually('both replicas', async () => {
        const hashes = (await pods.where(1)).map((replica) => replica.hashes);
        expect(hashes).to.deep.equal([hashes[0], hashes[0]]);
        const { versions } = await pods.read(1);
        expect(versions.map(({ bytes }) => Buffer.from(bytes).toString())).to.have.members(texts);
      });
    }
    await addVersion('before');
    return { nodes, addVersion };
  }

  for (const release of [RELEASE_0_2, RELEASE_0_3, RELEASE_0_4])
    it(`keep their pods when all are upgraded together from ${release.version}`, async () => {
      const { nodes, addVersion } = await startHosts(release);
      await upgrade(CURRENT, ...nodes);
      await addVersion('after');
      for (const node of nodes) await expectNoProblem(node);
    });

  it('are refused in a cluster, until they run 0.5.0', async () => {
    const { nodes, addVersion } = await startHosts(RELEASE_0_4);
    const [paris, lyon] = nodes;
    await paris.daemon!.stop();
    // Without another member, the node does not become ready.
    paris.release = CURRENT;
    paris.daemon = CURRENT.start('node start paris', pilot);
    await expectRefusal(paris, /^europe\/lyon: release 0\.4\.0 is refused/, WAYS_OUT);
    await expectRefusal(
      lyon,
      /upgrade the node that runs 0\.4\.0/,
      'Upgrade the node with the older release.',
    );
    await eventually('the effects of the refusal', async () => {
      const { problems, olderHosts } = await statusOf(paris);
      expect(olderHosts).to.deep.equal(['europe/lyon']);
      const causes = groupByCause(problems.filter(({ severity }) => severity === 'error'));
      expect(causes.map(({ remedy }) => remedy)).to.deep.equal([WAYS_OUT]);
      expect(causes[0].effects).to.have.length.above(1);
    });
    await eventually('the new status of the old node', async () => {
      const { problems, members } = await statusOf({ name: lyon.name, release: CURRENT });
      expect(members.map(({ state }) => state)).to.deep.equal(['dead']);
      expect(problems.find(({ area }) => area === 'release')?.remedy).to.equal(WAYS_OUT);
      expect(JSON.stringify(problems)).not.to.include('removed');
    });

    await upgrade(RELEASE_0_5, lyon);
    await addVersion('after');
    await expectNoProblem(paris);
  });

  it('are refused by a running cluster, whose status lists them as older hosts', async () => {
    const paris = await pilot.init(RELEASE_0_5, 'paris', HOST);
    const lyon = await pilot.init(RELEASE_0_5, 'lyon', HOST);
    const old = await pilot.init(RELEASE_0_4, 'old', HOST);
    await pilot.found(paris, 'europe');
    for (const node of [lyon, old]) await pilot.admit(node, paris);
    await upgrade(CURRENT, paris);
    await expectRefusal(paris, /^europe\/old: release 0\.4\.0 is refused/, WAYS_OUT);
    await eventually('the older hosts', async () => {
      expect((await statusOf(paris)).olderHosts).to.deep.equal(['europe/old']);
    });
    // The member that runs 0.5.0 reaches both, so after a while the path between them counts as missing.
    await eventually('the missing path', async () => {
      expect(JSON.stringify((await statusOf(lyon)).problems)).to.include('cannot reach each other');
    });
    expect(JSON.stringify((await statusOf(paris)).problems)).not.to.include('cannot reach each other');
  });

  it('are refused in a peering, until they are upgraded', async () => {
    const paris = await pilot.init(CURRENT, 'paris', BRIDGE);
    const lyon = await pilot.init(CURRENT, 'lyon', '--region eu/fr --roles index');
    const old = await pilot.init(RELEASE_0_4, 'old', BRIDGE);
    await pilot.found(paris, 'europe');
    await pilot.admit(lyon, paris);
    await pilot.found(old, 'lab');
    const { out: invitation } = await RELEASE_0_4.must('cluster peer --invite', pilot.at(old));
    const { output } = await CURRENT.must(
      `cluster peer "${invitation.trim()}" --import all`,
      pilot.at(paris),
    );
    const sign = `cluster sign --approve ${/Signed (\S+)\./.exec(output)![1]}`;
    await eventually('the signature', () => RELEASE_0_4.must(sign, pilot.at(old)));
    for (const node of [paris, lyon])
      await expectRefusal(
        node,
        /^The bridge \S+ of lab: release 0\.4\.0 is refused/,
        `Ask the operators of lab to act. ${WAYS_OUT}`,
      );

    await upgrade(CURRENT, old);
    await expectNoProblem(paris);
  });
});
