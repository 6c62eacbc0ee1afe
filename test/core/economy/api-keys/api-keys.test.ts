import { expect } from 'chai';
import { apiKeysIn } from '../../../../core/economy/api-keys/key-status.ts';
import { KEYS_PAGE, type Page } from '../../../../core/economy/api-keys/replication.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { DRAIN, LEAVE } from '../../../../core/schema/kinds.ts';
import { envelopeOf, SECOND_US } from '../../../support/rig.ts';
import { DAY_US, KeyCluster, OWNER } from './key-cluster.ts';
import { inEnglish } from '../../../support/reasons.ts';

const everywhere = (status: string) => [status, status, status];

describe('API keys', () => {
  it('cost nothing until the first key is created', () => {
    const rig = new KeyCluster();
    expect(rig.names.map((name) => apiKeysIn(rig.node(name)))).to.deep.equal([null, null, null]);
  });

  it('reach every gateway, and survive a restart of the whole cluster', () => {
    const rig = new KeyCluster();
    const kept = rig.create('a');
    const revoked = rig.create('b');
    expect(rig.statuses(kept)).to.deep.equal(everywhere('active'));
    expect(rig.revoke('c', revoked).isConfirmed).to.equal(true);
    for (const name of rig.names) rig.crash(name);
    for (const name of rig.names) rig.restart(name);
    rig.wait(12);
    expect(rig.statuses(kept)).to.deep.equal(everywhere('active'));
    expect(rig.statuses(revoked)).to.deep.equal(everywhere('revoked'));
  });

  it('store and share their token counts at a clean stop, including those of the last open requests', () => {
    for (const [before, during] of [
      [100, 0],
      [60, 40],
    ]) {
      const rig = new KeyCluster();
      const grant = rig.create('a', { quotaTokens: 100 });
      rig.spend('a', grant, before);
      rig.deliver(envelopeOf(DRAIN, rig.node('a').config.orderedBy[0], rig.peer('a'), {}));
      rig.pump();
      if (during > 0) rig.spend('a', grant, during);
      expect(rig.statuses(grant)).to.deep.equal(everywhere('used-up'));
      for (const name of rig.names) rig.crash(name);
      rig.restart('a');
      expect(rig.statusAt('a', grant)).to.equal('used-up');
    }
  });

  it('rejects documents that the owner of an account did not sign', () => {
    const rig = new KeyCluster();
    const errorOf = (changes: object, signer = OWNER) => rig.submit('a', rig.grant(changes, signer)).fault;
    const nowUs = rig.nowUs + rig.wallOffsetUs;
    expect(inEnglish(errorOf({}, 'mallory'))).to.contain('not signed by its owner');
    expect(inEnglish(errorOf({ owner: rig.peer('mallory') }, 'mallory'))).to.contain('no account');
    expect(inEnglish(errorOf({ genesis: 'other' }))).to.contain('another cluster');
    expect(inEnglish(errorOf({ issuedWallUs: nowUs + 1 }))).to.contain('check the clocks');
    expect(inEnglish(errorOf({ untilWallUs: nowUs + 367 * DAY_US }))).to.contain('366 days');
    expect(inEnglish(errorOf({ regions: [] }))).to.contain('needs a region');
    const grant = rig.create('a');
    expect(inEnglish(rig.revoke('a', grant, 'mallory').fault)).to.contain('not signed by the owner');
    expect(rig.statusAt('a', grant)).to.equal('active');
  });

  it('ignores a forged key from another host', () => {
    const rig = new KeyCluster();
    rig.create('a');
    const forged = rig.grant({}, 'mallory');
    const page = rig.sent.findLast(({ kind, to }) => kind === KEYS_PAGE && to === rig.peer('a'))!;
    const keys = [{ grant: forged, revocation: null, spent: [] }];
    rig.deliver(Object.assign(page, { body: { ...(page.body as Page), keys } }));
    expect(rig.statusAt('a', forged)).to.equal('unknown');
  });

  it('expires keys, and deletes them a week later once a newer key confirms the date', () => {
    const rig = new KeyCluster();
    const old = rig.create('a');
    rig.wallOffsetUs += 9 * DAY_US;
    rig.wait(6);
    expect(rig.statuses(old)).to.deep.equal(everywhere('expired'));
    rig.create('b');
    rig.wait(6);
    rig.restart('c');
    expect(rig.statuses(old)).to.deep.equal(everywhere('unknown'));
  });

  it('limits the keys of an account, and replicates them in pages', () => {
    const rig = new KeyCluster();
    const first = rig.create('a');
    rig.cutOff = ['c'];
    const grants = [first, ...Array.from({ length: 199 }, () => rig.create('a'))];
    expect(inEnglish(rig.submit('a', rig.grant()).fault)).to.contain('200 keys');
    expect(rig.revoke('a', first).isConfirmed).to.equal(true);
    rig.cutOff = [];
    rig.wait(6);
    expect(grants.filter((grant) => rig.statusAt('c', grant) === 'active')).to.have.length(199);
  });

  it('adds up the tokens of all gateways, and keeps the sum across restarts', () => {
    const rig = new KeyCluster();
    const grant = rig.create('a', { quotaTokens: 100 });
    rig.spend('a', grant, 60);
    rig.spend('b', grant, 39);
    rig.spend('b', grant, 1_000, 'mallory');
    rig.wait(6);
    expect(rig.statuses(grant)).to.deep.equal(everywhere('active'));
    rig.spend('c', grant, 1);
    expect(rig.statuses(grant)).to.deep.equal(['active', 'active', 'used-up']);
    rig.wait(5);
    expect(rig.statuses(grant)).to.deep.equal(everywhere('used-up'));
    for (const name of rig.names) rig.crash(name);
    rig.restart('c');
    expect(rig.statusAt('c', grant)).to.equal('used-up');
  });
});

describe('revoking an API key', () => {
  it('stops a partitioned gateway within 30 seconds, even after it forgets the members and restarts', () => {
    const rig = new KeyCluster(undefined, { forgetUs: 60 * SECOND_US });
    const grant = rig.create('a');
    const other = rig.create('a');
    rig.cutOff = ['c'];
    expect(rig.revoke('a', grant).isConfirmed).to.equal(true);
    expect(rig.statuses(grant)).to.deep.equal(['revoked', 'revoked', 'active']);
    rig.wait(30);
    expect(rig.statusAt('c', grant)).to.equal('unverified');
    rig.wait(300);
    expect(rig.node('c').membership!.table.count).to.equal(1);
    rig.restart('c');
    rig.wait(10);
    expect(rig.statusAt('c', grant)).to.equal('unverified');
    expect(rig.statuses(other)).to.deep.equal(['active', 'active', 'unverified']);
  });

  it('is not confirmed in a minority or on full disks, but spreads later', () => {
    const rig = new KeyCluster();
    const first = rig.create('a');
    const second = rig.create('a');
    rig.cutOff = ['a'];
    expect(rig.revoke('a', first)).to.include({ stored: 1, needed: 2 });
    rig.cutOff = [];
    rig.failsToStore = ({ from }) => (from === rig.peer('a') ? null : DISK_FULL);
    expect(rig.revoke('a', second)).to.include({ stored: 1, needed: 2 });
    rig.failsToStore = () => null;
    rig.wait(11);
    expect(rig.statuses(first)).to.deep.equal(everywhere('revoked'));
    expect(rig.revoke('a', second)).to.include({ stored: 3 });
  });

  it('holds if a restored backup forms a majority with a gateway that missed the revocation', () => {
    const rig = new KeyCluster();
    const grant = rig.create('a');
    const other = rig.create('a');
    const restore = rig.backUp('b');
    rig.crash('c');
    expect(rig.revoke('a', grant).isConfirmed).to.equal(true);
    rig.crash('a');
    rig.wait(5);
    restore();
    rig.restart('c');
    rig.wait(20);
    expect([rig.statusAt('b', grant), rig.statusAt('c', grant)]).to.deep.equal(['unverified', 'unverified']);
    expect(rig.submit('b', rig.grant()).isConfirmed).to.equal(false);
    rig.restart('a');
    rig.wait(20);
    expect(rig.statuses(grant)).to.deep.equal(everywhere('revoked'));
    rig.crash('a');
    rig.wait(40);
    expect(rig.statusAt('b', other)).to.equal('active');
  });

  for (const names of [['a'], ['a', 'b', 'c']])
    it(`holds if all ${names.length} key hosts are restored`, () => {
      const rig = new KeyCluster(names);
      const grant = rig.create('a');
      const restores = names.map((name) => rig.backUp(name));
      rig.revoke('a', grant);
      for (const name of names) rig.crash(name);
      rig.wait(5);
      for (const restore of restores) restore();
      rig.wait(20);
      rig.restart('a');
      rig.wait(20);
      expect(rig.statuses(grant)).to.deep.equal(names.map(() => 'unverified'));
      expect(rig.statusAt('a', rig.create('a'))).to.equal('active');
    });

  it('stops waiting for a host that has left', () => {
    const rig = new KeyCluster(['a', 'b']);
    const grant = rig.create('a');
    rig.deliver(envelopeOf(LEAVE, rig.peer(OWNER), rig.peer('b'), {}));
    rig.wait(60);
    expect(rig.statuses(grant)).to.deep.equal(['active', 'unverified']);
    expect(rig.revoke('a', grant)).to.include({ stored: 1, needed: 1 });
  });

  for (const [who, minority, hasBoard] of [
    ['one gateway without a board', ['e'], false],
    ['two gateways with a board', ['d', 'e'], true],
  ] as const)
    it(`is not confirmed by ${who} that missed the first key and started in a partition`, () => {
      const rig = new KeyCluster(['a', 'b', 'c', 'd', 'e']);
      rig.cutOff = minority;
      for (const name of minority) rig.crash(name);
      const grant = rig.create('a');
      for (const name of minority) rig.restart(name);
      if (hasBoard) for (const name of minority) rig.supplyBoard(name);
      rig.wait(20);
      const replies = [rig.submit('e', rig.grant()), rig.revoke('e', grant)];
      expect(replies.map(({ isConfirmed }) => isConfirmed)).to.deep.equal([false, false]);
      rig.cutOff = [];
      rig.wait(70);
      expect(rig.revoke('e', grant).isConfirmed).to.equal(true);
    });

  it('stops waiting for a host that only an outdated board has listed', () => {
    const rig = new KeyCluster(['a']);
    const grant = rig.grant();
    rig.supplyBoard('a', ['a', 'ben']);
    expect(rig.revoke('a', grant)).to.include({ stored: 1, needed: 2 });
    rig.supplyBoard('a', ['a'], ['ben']);
    expect(rig.revoke('a', grant)).to.include({ stored: 1, needed: 1 });
  });
});
