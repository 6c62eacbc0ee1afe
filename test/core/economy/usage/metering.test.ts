import { expect } from 'chai';
import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { CATCH_UP } from '../../../../core/economy/usage/catch-up.ts';
import { RECEIPT } from '../../../../core/economy/usage/metering.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import { mergeUses, tokensOf } from '../../../../core/economy/ledger/records.ts';
import { USES_QUERY, USES_PAGE, type UsesPage } from '../../../../core/economy/usage/queries.ts';
import { USES_PUSH } from '../../../../core/economy/usage/replication.ts';
import { usesAt } from '../../../../sim/invariants/economy/support/accounts.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { planOf } from '../../../support/agent-plans.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../../support/rig.ts';
import { GATEWAYS, startMetered } from '../metered-rig.ts';

/** Returns the keys of the stored usage records, per gateway. */
function usesOnDisks(rig: Rig): string[][] {
  return GATEWAYS.map((name) => [...rig.station(name).disk.keys()].filter((key) => key.startsWith('usage/')));
}

function holdersOf(rig: Rig): string[] {
  return GATEWAYS.filter((_, i) => usesOnDisks(rig)[i].length > 0);
}

function ask(rig: Rig, gateway: string, n = 1, user = 'ann'): void {
  rig.ask(user, gateway, n, { notAfterWallUs: rig.wallOffsetUs + 40 * SECOND_US });
  rig.pump();
}

const receiptsOf = (rig: Rig): UsageRecord[] =>
  rig.mail.filter(({ kind }) => kind === RECEIPT).map(({ body }) => body as UsageRecord);

describe('the usage record of a request', () => {
  it('R2-7: is signed and on a disk before the answer leaves, and the subscriber gets it', () => {
    const rig = startMetered();
    const stored: boolean[] = [];
    rig.drops = ({ kind, to }) => {
      if (kind === kinds.ANSWER && to === rig.peer('ann')) stored.push(usesOnDisks(rig)[0].length === 1);
      return false;
    };
    ask(rig, 'front');
    expect(stored).to.deep.equal([true]);
    const [use] = receiptsOf(rig);
    expect([use.subscriber, use.contextTokens, use.generatedTokens, use.cluster]).to.deep.equal([
      rig.peer('ann'),
      100,
      10,
      'france',
    ]);
    expect(rig.cast.verify(use.gateway, nameOf(rig.cast, 'use', use), use.signature)).to.equal(true);
  });

  it('R2-8: is dated when the gateway accepted the request, not by its answer or its deadline', () => {
    const rig = startMetered();
    const acceptedWallUs = rig.wallOffsetUs + rig.nowUs;
    const late: Envelope[] = [];
    rig.drops = (envelope) => envelope.kind === kinds.ANSWER && late.push(envelope) > 0;
    ask(rig, 'front');
    rig.advance(SECOND_US / 2);
    rig.drops = () => false;
    rig.deliver(late[0]);
    rig.pump();
    expect(receiptsOf(rig).map(({ wallUs }) => wallUs)).to.deep.equal([acceptedWallUs]);
  });

  it('R2-7: is stored once if retries are accepted in different months', () => {
    const rig = startMetered({ parameters: { billingDayUs: 5 * SECOND_US, billingMonthUs: 5 * SECOND_US } });
    for (const gateway of GATEWAYS) {
      ask(rig, gateway);
      rig.advance(5 * SECOND_US);
    }
    rig.advance(30 * SECOND_US);
    expect(new Set(receiptsOf(rig).map(({ wallUs }) => wallUs)).size).to.equal(GATEWAYS.length);
    const held = GATEWAYS.flatMap((name) => [...usesAt(rig.node(name), rig.peer('ann')).values()]);
    const [counted] = mergeUses(rig.cast, receiptsOf(rig));
    expect(held, 'one at each keeper').to.deep.equal([counted, counted]);
  });

  it('R2-7: is not created for a user without an account', () => {
    const rig = startMetered();
    ask(rig, 'front', 1, 'ben');
    expect(rig.outcomes('ben', 1)).to.have.length(1);
    expect([...holdersOf(rig), ...receiptsOf(rig)]).to.deep.equal([]);
  });

  it('R2-7: is created once per agent step, even if the host restarts', () => {
    const rig = startMetered();
    const begin = (owner: string): void => {
      const asked = { origin: rig.peer(owner), n: 1 };
      rig.wire.push(envelopeOf(kinds.AGENT, rig.peer(owner), rig.peer('front'), planOf(rig, owner), asked));
      rig.advance(5 * SECOND_US);
    };
    begin('ann');
    begin('ben');
    const uses = usesOnDisks(rig).flat();
    expect([uses.length, new Set(uses).size], 'three steps at each of two keepers').to.deep.equal([6, 3]);
    rig.crash('compute-1');
    rig.boot('compute-1');
    rig.advance(10 * SECOND_US);
    expect(usesOnDisks(rig).flat()).to.deep.equal(uses);
    expect([...rig.station('compute-1').disk.keys()].filter((key) => key.startsWith('usage/'))).to.deep.equal(
      [],
    );
  });

  it('R2-10: is resent until both keepers store it, and remains on no other node', () => {
    const rig = startMetered();
    const lost = new Set<string>();
    rig.drops = ({ kind, to }) => {
      const isFirst = kind === USES_PUSH && !lost.has(rig.cast.nameOf(to));
      if (isFirst) lost.add(rig.cast.nameOf(to));
      return isFirst;
    };
    for (const gateway of GATEWAYS) ask(rig, gateway);
    rig.advance(20 * SECOND_US);
    expect(lost.size).to.be.above(0);
    expect(holdersOf(rig), 'four gateways received the same request').to.have.length(2);
    expect(new Set(usesOnDisks(rig).flat()).size).to.equal(1);
  });

  it('R2-7: is stored by a keeper if the gateway’s disk is full, so the answer is still sent', () => {
    const rig = startMetered();
    const keepers = keepersOf(rig);
    const gateway = GATEWAYS.find((name) => !keepers.includes(name))!;
    rig.failsToStore = ({ from }) => (from === rig.peer(gateway) ? DISK_FULL : null);
    ask(rig, gateway);
    rig.advance(SECOND_US);
    expect(rig.outcomes('ann', 1).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
    rig.advance(20 * SECOND_US);
    expect(holdersOf(rig)).to.have.members(keepers);
  });

  it('R2-2: is not billed if the request times out while waiting for the write', () => {
    const rig = startMetered();
    rig.failsToStore = () => DISK_FULL;
    ask(rig, 'front');
    expect(readPage(rig, 'ann', 'front').uses, 'while the answer waits').to.deep.equal([]);
    rig.advance(35 * SECOND_US);
    expect(rig.outcomes('ann', 1).map(({ kind }) => kind)).to.deep.equal([kinds.REFUSED]);
    rig.failsToStore = () => null;
    rig.advance(30 * SECOND_US);
    const billed = mergeUses(rig.cast, readAll(rig)).reduce((sum, use) => sum + tokensOf(use), 0);
    expect(billed).to.equal(0);
    expect(receiptsOf(rig)).to.deep.equal([]);
  });

  it('R2-10: is restored to a keeper that lost its disk', () => {
    const rig = startMetered();
    ask(rig, 'front');
    rig.advance(10 * SECOND_US);
    const before = holdersOf(rig);
    // This leaves periodic anti-entropy, which is all that gateways of earlier releases have.
    rig.drops = ({ kind }) => kind === CATCH_UP;
    rig.crash(before[0]);
    rig.station(before[0]).disk.clear();
    rig.boot(before[0]);
    rig.pump();
    rig.advance(400 * SECOND_US);
    expect(holdersOf(rig)).to.deep.equal(before);
  });
});

function keepersOf(rig: Rig): string[] {
  return readPage(rig, 'ann', 'front').keepers.map((keeper) => rig.cast.nameOf(keeper));
}

function readPage(rig: Rig, reader: string, gateway: string): UsesPage {
  const from = rig.peer(reader);
  const to = rig.peer(gateway);
  rig.deliver(envelopeOf(USES_QUERY, from, to, { subscriber: null, after: null }, { n: 99 }));
  rig.pump();
  return rig.mail.findLast(({ kind }) => kind === USES_PAGE)!.body as UsesPage;
}

function readAll(rig: Rig): UsageRecord[] {
  return GATEWAYS.flatMap((gateway) => readPage(rig, 'ann', gateway).uses);
}
