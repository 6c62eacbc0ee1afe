import { expect } from 'chai';
import { REFUSED } from '../../../../core/schema/kinds.ts';
import { withChecks } from '../../../../sim/checks/suspensions.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import type { Watcher } from '../../../../sim/world/world.ts';
import { podScenario, HOME } from '../../support/pod-scenario.ts';
import { load, TOWN } from '../../support/scenario-text.ts';

const SECOND_US = 1_000_000;

function run(scenario: ResolvedScenario, ...watchers: Watcher[]) {
  const { world, checker } = simulate(withChecks(scenario, 'guarantees'), { watchers });
  const { checked, breaches } = checker.invariants.find(({ name }) => name === 'pods-served')!;
  return { requests: world.podOwners.requests, checked, faults: breaches.map(({ what }) => what).join() };
}

describe('pods-served', () => {
  it('judges each upload and download once, and accepts abandoned uploads', () => {
    const {
      requests,
      checked,
      faults: errors,
    } = run(podScenario({ chunkBytes: 300, abandonedPpm: 300_000, fromUs: 20 * SECOND_US }));
    expect([checked, errors]).to.deep.equal([requests.length, '']);
  });

  it('detects an upload that never completes, although every call succeeds', () => {
    const forgetUploads: Watcher = {
      onStep(_, { node }) {
        for (const { staged } of node.pods?.entries.values() ?? []) if (staged !== null) staged.uploads = [];
      },
    };
    expect(run(podScenario({ chunkBytes: 300 }), forgetUploads).faults).to.contain('ends a write with error');
  });

  it('detects a large write that stalls, but accepts one whose data is still moving', () => {
    const large = { sizeBytes: 2_000_000, people: 1, readsPpm: 0, meanGapUs: 4 * SECOND_US };
    const links = { atUs: 0, untilUs: null, from: ['france'], to: ['france'], bothWays: false };
    const home: ResolvedFault = { kind: 'bandwidth', ...links, bytesPerSecond: 625_000, queueBytes: 1e9 };
    const stall: Watcher = {
      onStep({ nowUs }, { node: { pods } }) {
        if (pods !== null && nowUs > 20 * SECOND_US) pods.unstoredBytes = 1e9;
      },
    };
    expect(run(podScenario(large)).faults).to.equal('');
    expect(run(podScenario(large), stall).faults).to.contain('ends a write with error');
    const slow = run(podScenario(large, { faults: [home] }));
    expect(slow.requests.some(({ askedUs, endedUs }) => endedUs - askedUs > 6 * SECOND_US)).to.equal(true);
    expect(slow.faults).to.equal('');
  });

  it('accepts a read that waits for a new policy to move the pod', () => {
    const anywhere = { ...HOME, allowedRegions: ['americas'], crossBorderAllowed: true };
    const names = Array.from({ length: 6 }, (_, i) => `p${i + 1}`);
    const scenario = podScenario(
      {
        people: 6,
        policies: [anywhere],
        homeRegion: 'americas/us-east',
        readsPpm: 900_000,
        meanGapUs: 100_000,
      },
      {
        orders: [
          {
            kind: 'setPolicy',
            atUs: 20 * SECOND_US,
            pods: names,
            policy: { ...anywhere, allowedRegions: ['eu'] },
          },
        ],
      },
    );
    const { requests, faults } = run({
      ...scenario,
      parameters: { ...scenario.parameters, podRepairUs: 8 * SECOND_US },
    });
    const waits = requests
      .filter(({ act, code }) => act === 'read' && code === 0)
      .map((one) => one.endedUs - one.askedUs);
    expect(Math.max(...waits)).to.be.above(3 * SECOND_US);
    expect(faults).to.equal('');
  });

  it("accepts the refusal of an agent's read after the agent's user was locked", () => {
    const hosts = '{ types: [gateway, index, pod-host], count: 3, podStorage: 1GB, trust: verified }';
    const scenario = load(`
scenario: locked-reader
duration: 45s
sharedAccounts: true
${TOWN.replace('{ types: [gateway, index, compute], count: 3,', `${hosts}, worker: { types: [compute], trust: verified,`)}
economy: { fixed: 0EUR }
pods: [{ in: france, people: 4, rate: 2/s, from: 1s, until: 10s, size: 1kB, consent: { lasts: 10min } }]
agents:
  - { in: france, people: 1, rate: 1/s, from: 15s, until: 25s, pods: 1, steps: [lifeos/a-v1, lifeos/a-v1, lifeos/a-v1], generatedTokens: 100, time: 20s }
orders: [{ at: 37s, changeAccount: { in: france, member: 1, action: lock } }]`);
    let refusals = 0;
    const countRefusals: Watcher = {
      onSent(_, { kind, body }) {
        if (kind === REFUSED && JSON.stringify(body).includes('sharing-suspended')) refusals++;
      },
    };
    expect(run(scenario, countRefusals).faults).to.equal('');
    expect(refusals).to.be.above(0);
  });

  it('detects writes that wait for chunk pulls, unless those may still back off after a fault', () => {
    const cut: ResolvedFault = {
      kind: 'cut',
      from: ['france'],
      to: ['france'],
      bothWays: false,
      only: ['REPLICATE/pod-chunk'],
      atUs: 12 * SECOND_US,
      untilUs: 20 * SECOND_US,
    };
    // Unanswered requests for chunks fill the window in the same way.
    const fillWindow: Watcher = {
      onStep({ nowUs }, { node: { pods } }) {
        if (pods !== null && nowUs > 25 * SECOND_US) pods.unstoredBytes = 1e9;
      },
    };
    const after = (...faults: ResolvedFault[]): string =>
      run(podScenario({ chunkBytes: 300 }, { faults }), fillWindow).faults;
    expect(after()).to.contain('a write');
    expect(after(cut)).to.equal('');
  });
});

describe('pod-transfer-timeouts', () => {
  it('detects a gateway that gives up a host whose reply is still arriving', () => {
    const links = {
      atUs: 0,
      untilUs: null,
      from: ['france'],
      to: ['france'],
      bothWays: false,
      only: ['RESPONSE/pod'],
    };
    const slow: ResolvedFault = { kind: 'bandwidth', ...links, bytesPerSecond: 20_000, queueBytes: 1e6 };
    const scenario = podScenario({ sizeBytes: 100_000, people: 1 }, { faults: [slow] });
    const expireWaits: Watcher = {
      onStep(_, { node: { podClient } }, monoUs) {
        for (const { key, movingUntilUs } of podClient?.pending.entries() ?? [])
          if (movingUntilUs > 0) podClient!.pending.deadlines.set(key, monoUs);
      },
    };
    const countsOf = (...watchers: Watcher[]) =>
      simulate(scenario, { watchers }).checker.counts()['pod-transfer-timeouts'];
    const { checked, violated } = countsOf();
    expect([checked > 0, violated]).to.deep.equal([true, 0]);
    expect(countsOf(expireWaits).violated).to.be.above(0);
  });
});
