import { expect } from 'chai';
import { Pilot, type PilotNode } from '../compat/pilot.ts';
import { CURRENT, RELEASE_0_3, RELEASE_0_4, RELEASE_0_5, type Release } from '../compat/release.ts';

const OPTIONS = '--region eu/fr --roles gateway,index,pod-host --pod-storage 100MB';

describe('conform across releases', function () {
  this.timeout(300_000);
  let pilot: Pilot;
  beforeEach(() => (pilot = new Pilot()));
  afterEach(() => pilot.close());

  async function expectPass(tester: Release, node: PilotNode): Promise<void> {
    const invite = `cluster invite ${node.name} --tester ${node.name} --key operator`;
    const { out: invitation } = await node.release.must(invite, pilot);
    const { output } = await tester.must(`conform "${invitation.trim()}" --key tester`, pilot);
    expect(output).to.contain('✓ deletes a pod');
  }

  for (const [tester, tested] of [
    [RELEASE_0_3, CURRENT],
    [RELEASE_0_4, CURRENT],
    [RELEASE_0_5, CURRENT],
    [CURRENT, RELEASE_0_4],
  ]) {
    const nameOf = (release: Release): string => (release === CURRENT ? 'this release' : release.version);
    it(`an invited tester of ${nameOf(tester)} passes a node of ${nameOf(tested)}`, async () => {
      const node = await pilot.init(tested, 'paris', OPTIONS);
      await pilot.found(node, 'europe');
      await expectPass(tester, node);
    });
  }
});
