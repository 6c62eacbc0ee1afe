import { expect } from 'chai';
import fc from 'fast-check';
import { idOfGrant, type Grant } from '../../../../core/economy/api-keys/documents.ts';
import { apiKeysIn, KEY_LEASE_US, spentTokensOf } from '../../../../core/economy/api-keys/key-status.ts';
import { KEYS_PAGE, KEYS_PULL } from '../../../../core/economy/api-keys/replication.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { KeyCluster } from './key-cluster.ts';
import { testSeed } from '../../../support/seeds.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const ACTIONS = [
  'create',
  'revoke',
  'revoke',
  'spend',
  'cut',
  'cut',
  'crash',
  'restart',
  'full',
  'restore',
  'replay',
];
const steps = fc.array(
  fc.record({
    action: fc.constantFrom(...ACTIONS),
    pick: fc.nat(999),
    seconds: fc.constantFrom(0, 0, 3, 12, 31),
  }),
  { minLength: 8, maxLength: 16 },
);

describe('API keys under random faults', () => {
  it('never accept a key 30 s after its confirmed revocation, and converge afterwards', function () {
    this.timeout(120_000);
    let refusedUnaware = 0;
    const property = fc.property(fc.integer({ min: 2, max: 4 }), steps, (size, schedule) => {
      const rig = new KeyCluster(NAMES.slice(0, size));
      const grants = [rig.create('a'), rig.create('b')];
      const revokedUs = new Map<Grant, number>();
      const submitted = new Set<Grant>();
      const spent = new Map<Grant, number>();
      // The guarantee covers the loss of one disk.
      const restore = rig.backUp('a');
      rig.wait(2);
      for (const { action, pick, seconds } of schedule) {
        const name = rig.names[pick % size]!;
        const grant = grants[(pick >> 4) % grants.length]!;
        if (action === 'create') {
          const fresh = rig.grant();
          if (rig.submit(name, fresh).isConfirmed) grants.push(fresh);
        } else if (action === 'revoke') {
          submitted.add(grant);
          if (rig.revoke(name, grant).isConfirmed && !revokedUs.has(grant)) revokedUs.set(grant, rig.nowUs);
        } else if (action === 'spend') {
          rig.spend(name, grant, pick);
          spent.set(grant, (spent.get(grant) ?? 0) + pick);
        } else if (action === 'cut') rig.cutOff = rig.names.filter((_, i) => (pick >> i) % 2 === 1);
        else if (action === 'crash') rig.crash(name);
        else if (action === 'restart') rig.restart(name);
        else if (action === 'full')
          rig.failsToStore = ({ from }) => (from === rig.peer(name) ? DISK_FULL : null);
        else if (action === 'restore') restore();
        else replay(rig, pick);
        rig.wait(seconds);
        for (const [revoked, atUs] of revokedUs) {
          if (rig.nowUs < atUs + KEY_LEASE_US) continue;
          const statuses = rig.names
            .filter((one) => rig.station(one).isUp)
            .map((one) => rig.statusAt(one, revoked));
          expect(statuses).not.to.include('active');
          refusedUnaware += Number(statuses.includes('unverified'));
        }
      }

      rig.cutOff = [];
      rig.failsToStore = () => null;
      for (const name of rig.names) rig.restart(name);
      rig.wait(30);
      for (const grant of grants) {
        const statuses = [...new Set(rig.statuses(grant))];
        if (revokedUs.has(grant)) expect(statuses).to.deep.equal(['revoked']);
        else if (submitted.has(grant)) expect(statuses).to.have.length(1);
        else expect(statuses).to.deep.equal(['active']);
        const id = idOfGrant(rig.cast, grant);
        const sums = new Set(
          rig.names.map((name) => spentTokensOf(apiKeysIn(rig.node(name))!.entries.get(id)!)),
        );
        expect(sums.size).to.equal(1);
        expect([...sums][0]).to.be.at.most(spent.get(grant) ?? 0);
      }
    });
    fc.assert(property, { seed: testSeed(49), numRuns: 60 });
    expect(refusedUnaware, 'checks at a gateway that had missed the revocation').to.be.above(0);
  });
});

/** Delivers some earlier pulls and pages again, as a network that delays and duplicates messages would. */
function replay(rig: KeyCluster, pick: number): void {
  const isReplication = ({ kind }: Envelope) => kind === KEYS_PULL || kind === KEYS_PAGE;
  for (const envelope of rig.sent.filter(isReplication).filter((_, i) => i % 7 === pick % 7))
    rig.deliver(envelope);
  rig.pump();
}
