/** The limits on the number of pods while a cluster is upgraded from release 0.5.0. */
import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { LiveIds, readIdentity } from '../../live/base/identity.ts';
import { PodOwner } from '../../live/client/pod-owner.ts';
import { readDocuments } from '../../live/folder/documents.ts';
import { CURRENT, RELEASE_0_5 } from '../compat/release.ts';
import { admit, cli, eventually, Hosts, must } from '../live/hosts.ts';
import { reportOf, seededBytes } from '../live/support/pod-cluster.ts';
import { AT_HOME } from '../support/pods.ts';

describe('pod limits beside release 0.5.0', function () {
  this.timeout(300_000);
  let hosts: Hosts;
  before(() => (hosts = new Hosts()));
  after(() => hosts.close());

  it('replaces the default that 0.5.0 stored at founding, and keeps a chosen limit', async () => {
    const cases = [
      [RELEASE_0_5, '', DEFAULT_PARAMETERS.maxPods],
      [RELEASE_0_5, '--set maxPods=70000', 70_000],
      [CURRENT, '--set maxPods=65536', 65_536],
    ] as const;
    for (const [release, options, maxPods] of cases) {
      const { folder } = await hosts.init(`n${maxPods}`, 'gateway,index,pod-host');
      await release.must(`cluster found ${folder} --name town --key ${hosts.key('op')} ${options}`, {
        cwd: hosts.root,
      });
      expect(readDocuments(folder, new LiveIds([]))!.parameters.maxPods).to.equal(maxPods);
    }
  });

  it('counts deleted pods until the last pod host is upgraded, also while that host is off', async () => {
    const current = await hosts.init('current', 'gateway,index,pod-host');
    const earlier = await hosts.init('earlier', 'pod-host');
    earlier.program = RELEASE_0_5.program;
    const cluster = await hosts.form('town', [current], { set: ['maxPods=5'] });
    const member = readIdentity(hosts.key('member'));
    await eventually('an account', () =>
      must('ledger', 'subscribe', member.id, ...current.gateway, '--key', cluster.keys[0]),
    );
    current.trust();
    const owner = new PodOwner(member, [current.url]);
    const write = (number: number) => {
      const policy = owner.signPolicy(number, 1, 'eu/fr', AT_HOME);
      return () => owner.upload(policy, seededBytes(number, 10), { context: [] });
    };
    const restartAlone = async () => {
      await Promise.all([earlier.stop(), current.stop()]);
      await current.start().until(true);
    };
    const expectRefusal = (words: string) =>
      eventually('a refusal', async () => expect(await write(5)().catch(String)).to.include(words));

    for (const number of [1, 2, 3, 4]) await eventually('a write', write(number));
    await admit(cluster, earlier);
    // A pod host stores a newcomer's id only at its next lease renewal, but always before sending it a replica.
    await eventually('replicas on the new host', async () => (await reportOf(earlier)).pods!.held === 4);
    await Promise.all(
      [1, 2, 3, 4].map((number) =>
        eventually('a deletion', async () => (await owner.remove(number)).isCertified),
      ),
    );
    await expectRefusal('pod limit');
    await eventually(
      '0.5.0 decodes the lease replies',
      async () => !(await reportOf(earlier)).pods!.isComparing,
    );

    await restartAlone();
    await expectRefusal('the pod limit of release 0.5.0');
    await eventually('a warning', async () => {
      const { output } = await cli('node', 'status', current.folder);
      expect(output, output).to.match(
        /4 of at most 5 files, including deleted ones.*or later on town\/earlier/,
      );
    });

    earlier.program = CURRENT.program;
    await earlier.start().until(true);
    await eventually('a write after the upgrade', write(5));
    await restartAlone();
    await eventually('the new limits', async () =>
      expect((await cli('node', 'status', current.folder)).output).to.include(
        '1 of at most 5 files In the cluster: 4 of',
      ),
    );
  });
});
