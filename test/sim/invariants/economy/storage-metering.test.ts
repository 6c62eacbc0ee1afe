import { expect } from 'chai';
import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { accountStatusOf } from '../../../../core/economy/usage/account-status.ts';
import { sizeOf } from '../../../../core/schema/pod-version.ts';
import { archiveOf } from '../../../../sim/devices/archive.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Machine } from '../../../../sim/world/machine.ts';
import type { World } from '../../../../sim/world/world.ts';
import { load } from '../../support/scenario-text.ts';

const SCENARIO = `
scenario: stored
duration: 100s
regions: { eu/fr: { label: France, latitude: 48.9, longitude: 2.3 } }
clusters:
  france:
    region: eu/fr
    nodes: { host: { types: [gateway, pod-host, index], podStorage: 100GB, maxPod: 2GB, trust: verified, count: 3 } }
pods: [{ in: france, people: 1, each: 1, rate: 60/min, reads: 0%, home: eu/fr, size: 300MB, until: 15s }]
economy: { fixed: 1EUR, storage: 2EUR, people: { income: 1000EUR, late: 0% } }
parameters: { billingDay: 36s, billingMonth: 36s }
`;

describe('pod storage metering', () => {
  it('R2-1, R2-7: bills MiB-hours once a day, regardless of the number of replicas', () => {
    const simulation = simulate(load(SCENARIO));
    const { world } = simulation;
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    const [account] = world.treasurers.list[0].billing.accounts;
    const copies = world.machines.flatMap(
      ({ node }) => node.pods!.entries.get(world.podOwners.pods[0].id)!.copy ?? [],
    );
    expect(copies).to.have.length(3);
    const bytes = copies[0].versions.reduce((sum, version) => sum + sizeOf(version), 0);
    // A day is a hundredth of an hour.
    const mibHours = Math.ceil(bytes / 1_048_576 / 100);
    const ids = new Set(account.uses.map(({ id }) => id));
    expect(account.uses.map((use) => use.mibHours)).to.deep.equal(account.uses.map(() => mibHours));
    expect([ids.size, account.uses.length]).to.deep.equal([2, 2]);
    expect(account.payments.at(-1)!.micros).to.equal(1_000_000 + 2_000 * mibHours);
  });

  it('does not consume lifeline requests', () => {
    const { world } = simulate(load(SCENARIO));
    const [{ subscriber, wallUs }] = world.treasurers.list[0].billing.accounts[0].uses;
    const shown = world.machines.map(({ node }) => accountStatusOf(node, subscriber, wallUs).lifelinesLeft);
    expect([...new Set(shown)]).to.deep.equal([20]);
  });

  it('violates storage-counted if a usage record is duplicated or has the wrong amount', () => {
    for (const [changed, reported] of [
      [(use: UsageRecord): UsageRecord => ({ ...use, id: 'once more' }), /their pods used at most/],
      [(use: UsageRecord): UsageRecord => ({ ...use, mibHours: 1 }), /is metered 1 MiB-hours for a day/],
    ] as const) {
      const onStep = ({ nowUs }: World, { node }: Machine): void => {
        if (nowUs < 75_000_000) return;
        for (const uses of archiveOf(node)?.uses.values() ?? [])
          for (const use of [...uses.values()].slice(-1)) uses.set(changed(use).id, changed(use));
      };
      const { breaches } = simulate(load(SCENARIO), { watchers: [{ onStep }] }).checker.invariants.find(
        ({ name }) => name === 'storage-counted',
      )!;
      expect(breaches[0]?.what).to.match(reported);
    }
  });
});
