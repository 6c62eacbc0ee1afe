import { expect } from 'chai';
import { CATCH_UP } from '../../../../core/economy/usage/catch-up.ts';
import {
  billingStatusOf,
  findBillingGap,
  type BillingStatus,
} from '../../../../core/economy/usage/completeness.ts';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import { LEDGER_GOSSIP } from '../../../../core/economy/ledger/gossip.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import { findKeepers } from '../../../../core/economy/usage/account-status.ts';
import { USES_PAGE, USES_QUERY, type UsesPage } from '../../../../core/economy/usage/queries.ts';
import { USES_PUSH } from '../../../../core/economy/usage/replication.ts';
import { hasLeft } from '../../../../core/membership/affiliation.ts';
import { JOIN, LEAVE } from '../../../../core/schema/kinds.ts';
import { archiveWrites } from '../../../../sim/devices/archive.ts';
import { usesAt } from '../../../../sim/invariants/economy/support/accounts.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US } from '../../../support/rig.ts';
import { ANN, subscriptionOf, useOf, writeOf } from '../fixtures.ts';
import { GATEWAYS, startMetered } from '../metered-rig.ts';
import { Treasury } from '../treasury.ts';

const statusAt = (rig: Rig, name: string): BillingStatus =>
  billingStatusOf(rig.node(name), rig.nowOf(rig.station(name)))!;
const markedIn = (rig: Rig): string[] => GATEWAYS.filter((name) => statusAt(rig, name).gap !== null);
const countAt = (rig: Rig, name: string, user = 'ann'): number => usesAt(rig.node(name), rig.peer(user)).size;

function readPage(rig: Rig, gateway: string): UsesPage {
  const query = { subscriber: null, after: null };
  rig.deliver(envelopeOf(USES_QUERY, rig.peer('ann'), rig.peer(gateway), query, { n: 99 }));
  rig.pump();
  return rig.mail.findLast(({ kind }) => kind === USES_PAGE)!.body as UsesPage;
}

/** Returns a cluster that has caught up, and its gateways with Ann's two keepers first. */
function start(): [Rig, string[]] {
  const rig = startMetered();
  rig.advance(3 * SECOND_US);
  const keepers = findKeepers(rig.node('front'), rig.peer('ann')).map((one) => rig.cast.nameOf(one));
  return [rig, [...new Set([...keepers, ...GATEWAYS])]];
}

function ask(rig: Rig, gateway: string, n = 1): void {
  rig.ask('ann', gateway, n, { notAfterWallUs: rig.wallOffsetUs + rig.nowUs + 30 * SECOND_US });
  rig.pump();
}

function restart(rig: Rig, name: string, lostKeys = /^$/): void {
  rig.crash(name);
  const { disk } = rig.station(name);
  const lost = [...disk.keys()].filter((key) => lostKeys.test(key));
  for (const key of lost) disk.delete(key);
  archiveWrites(
    rig.node(name),
    lost.map((key) => ({ key, record: null })),
  );
  rig.boot(name);
  rig.pump();
}

/** Fails if the gateway ever stops marking its bills before `isComplete`, or still marks them after `seconds`. */
function expectCatchUp(rig: Rig, name: string, seconds: number, isComplete: () => boolean): void {
  for (let i = 0; i < 10 * seconds; i++) {
    if (statusAt(rig, name)?.gap === null) expect(isComplete(), 'complete when unmarked').to.equal(true);
    rig.advance(SECOND_US / 10);
  }
  expect(statusAt(rig, name).gap).to.equal(null);
}

describe('a gateway that may be behind', () => {
  it('R2-12: marks no bill in a healthy cluster under load', () => {
    const [rig, [keeper]] = start();
    for (let n = 1; n <= 60; n++) {
      ask(rig, GATEWAYS[n % GATEWAYS.length], n);
      rig.advance(SECOND_US / 2);
      expect(markedIn(rig)).to.deep.equal([]);
      expect(statusAt(rig, keeper).isReplicated).to.equal(true);
    }
    expect(readPage(rig, keeper).isIncomplete).to.equal(false);
  });

  it('R2-12: fetches even the newest records within seconds of losing them, and marks its pages until then', () => {
    const [rig, [keeper, other]] = start();
    for (let n = 1; n <= 3; n++) ask(rig, other, n);
    rig.advance(10 * SECOND_US);
    rig.drops = ({ kind }) => kind === USES_PUSH;
    restart(rig, keeper, /^usage/);
    rig.advance(4 * SECOND_US);
    expect(readPage(rig, keeper)).to.deep.include({ uses: [], isIncomplete: true });
    expect(statusAt(rig, other).isReplicated).to.equal(false);
    rig.drops = () => false;
    expectCatchUp(rig, keeper, 7, () => countAt(rig, keeper) === 3);
    expect(statusAt(rig, other).isReplicated).to.equal(true);
  });

  it('R2-12: fetches a record that another gateway had not sent before it crashed', () => {
    const [rig, [keeper, , third]] = start();
    ask(rig, third);
    restart(rig, third);
    rig.advance(8 * SECOND_US);
    expect([countAt(rig, keeper), markedIn(rig)]).to.deep.equal([1, []]);
  });

  it('R2-12: compares more accounts than fit in one reply', () => {
    const [rig, [holder]] = start();
    const users = Array.from({ length: 300 }, (_, i) => `user-${i}`);
    const writes = users.map((id) => {
      const terms = { id, wallUs: rig.wallOffsetUs, gateway: rig.peer(holder), subscriber: rig.peer(id) };
      const use = { ...useOf(ANN, '2026-01-01', 5), ...terms };
      return writeOf(
        { ...use, signature: rig.cast.sign(use.gateway, nameOf(rig.cast, 'use', use)) },
        rig.cast,
      );
    });
    for (const { key, record } of writes) rig.station(holder).disk.set(key, record);
    archiveWrites(rig.node(holder), writes);
    restart(rig, holder);
    rig.advance(12 * SECOND_US);
    const lacking = users.filter((user) =>
      findKeepers(rig.node(holder), rig.peer(user)).some(
        (one) => countAt(rig, rig.cast.nameOf(one), user) === 0,
      ),
    );
    expect([lacking, markedIn(rig)]).to.deep.equal([[], []]);
  });

  it('R2-12: marks its bills once a record has failed to reach it for 20 seconds', () => {
    const [rig, [keeper, other]] = start();
    rig.drops = ({ kind, to }) => kind === USES_PUSH && to === rig.peer(keeper);
    ask(rig, other);
    rig.advance(20 * SECOND_US);
    expect(markedIn(rig)).to.deep.equal([keeper]);
    expect(statusAt(rig, other).isReplicated).to.equal(false);
  });

  it('R2-12: marks its bills while another gateway is down, but still answers requests', () => {
    const [rig, [keeper, ...others]] = start();
    // `front` is the only index node.
    const third = others.findLast((name) => name !== 'front')!;
    rig.crash(third);
    rig.advance(40 * SECOND_US);
    expect(statusAt(rig, keeper).gap).to.deep.equal({ unreachable: [rig.peer(third)], unconfirmed: [] });
    ask(rig, keeper);
    expect(countAt(rig, keeper)).to.equal(1);
    rig.boot(third);
    rig.advance(8 * SECOND_US);
    expect(markedIn(rig)).to.deep.equal([]);
  });

  it('R2-12: marks its bills while another gateway ignores its questions', () => {
    const [rig, [keeper, other]] = start();
    rig.drops = ({ kind, to }) => kind === CATCH_UP && to === rig.peer(other);
    rig.advance(20 * SECOND_US);
    expect(statusAt(rig, keeper).gap).to.deep.equal({ unreachable: [], unconfirmed: [rig.peer(other)] });
  });

  it('R2-12: marks its bills until it has the whole ledger', () => {
    const [rig, [keeper]] = start();
    rig.drops = ({ kind }) => kind === LEDGER_GOSSIP;
    restart(rig, keeper, /^ledger/);
    rig.advance(8 * SECOND_US);
    expect(statusAt(rig, keeper).gap).not.to.equal(null);
    rig.drops = () => false;
    expectCatchUp(rig, keeper, 2, () => recordsOf(rig.node(keeper)).subscriptions.size === 1);
  });

  it('R2-12: fetches the ledger from other members if it is the only gateway', () => {
    const rig = new Rig(FEDERATION).start();
    const treasury = new Treasury(rig, 'front');
    for (const user of ['ann', 'ben'])
      treasury.bring([treasury.sign({ subscription: subscriptionOf(rig.peer(user)) }, 1)]);
    rig.advance(40 * SECOND_US);
    const [lost] = [...rig.station('front').disk.keys()].filter((key) => key.startsWith('ledger/'));
    restart(rig, 'front', new RegExp(lost));
    expectCatchUp(rig, 'front', 3, () => recordsOf(rig.node('front')).subscriptions.size === 2);
  });

  it('R2-12: marks its bills after it has left, because it no longer learns of other gateways', () => {
    const [rig, gateways] = start();
    const leaver = gateways.find((name) => name !== 'front')!;
    rig.deliver(envelopeOf(LEAVE, rig.peer('operator 1 of france'), rig.peer(leaver), {}));
    rig.advance(10 * SECOND_US);
    restart(rig, leaver);
    ask(rig, 'front');
    rig.advance(30 * SECOND_US);
    expect(hasLeft(rig.node(leaver))).to.equal(true);
    expect(readPage(rig, leaver)).to.deep.include({ uses: [], isIncomplete: true });
    expect(markedIn(rig)).to.deep.equal([leaver]);
  });

  it('compares all accounts again after a gateway has called off its departure', () => {
    const [rig, [keeper, other]] = start();
    ask(rig, other);
    rig.advance(10 * SECOND_US);
    const operator = rig.peer('operator 1 of france');
    // The handover cannot finish, so no gateway's view changes.
    rig.drops = ({ kind }) => kind === USES_PUSH;
    rig.deliver(envelopeOf(LEAVE, operator, rig.peer(keeper), {}));
    rig.advance(SECOND_US);
    const comparing = new Set<number>();
    rig.drops = ({ kind, from, body }) => {
      if (kind === CATCH_UP && !(body as { isCompared: boolean }).isCompared) comparing.add(from);
      return false;
    };
    rig.deliver(
      envelopeOf(JOIN, operator, rig.peer(keeper), { seeds: [], application: null, certificate: null }),
    );
    rig.advance(12 * SECOND_US);
    expect(comparing.size).to.equal(GATEWAYS.length);
    expect(markedIn(rig)).to.deep.equal([]);
  });

  it('marks its bills once its own admission has expired', () => {
    const rig = new Rig().start();
    const node = rig.node('front');
    const now = { ...rig.nowOf(rig.station('front')), wallUs: node.config.certificate!.untilWallUs };
    expect(findBillingGap(node, { ...now, wallUs: now.wallUs - 1 })).to.equal(null);
    expect(findBillingGap(node, now)).not.to.equal(null);
  });

  it('R2-12: marks its bills before it has joined the cluster', () => {
    const rig = new Rig([...FEDERATION, { ...FEDERATION[0], name: 'newcomer', isAdmitted: false }]).start();
    rig.advance(30 * SECOND_US);
    expect(readPage(rig, 'newcomer').isIncomplete).to.equal(true);
  });

  it('marks the pages of an account that it does not keep', () => {
    const [rig, [, , third]] = start();
    expect(readPage(rig, third).isIncomplete).to.equal(true);
  });
});
