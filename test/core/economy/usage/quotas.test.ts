import { expect } from 'chai';
import { minorUnitOf } from '../../../../core/economy/billing/currencies.ts';
import { accountStatusOf, findKeepers } from '../../../../core/economy/usage/account-status.ts';
import { USES_ACK, USES_PUSH, type UsesPush } from '../../../../core/economy/usage/replication.ts';
import { HOUR_US } from '../../../../core/kernel/time.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { DEADLINE_EXCEEDED, OVERLOADED } from '../../../../core/schema/outcomes.ts';
import { PRIORITIES } from '../../../../core/schema/priority.ts';
import type { RequestSpec, Run } from '../../../../core/schema/request-spec.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../../support/rig.ts';
import { GATEWAYS, startMetered } from '../metered-rig.ts';
import { paymentOf, subscriptionOf } from '../fixtures.ts';
import { Treasury } from '../treasury.ts';

const DAY_US = 24 * HOUR_US;

/** Sends a request and returns the priority with which it reaches a compute node. */
function priorityOf(
  rig: Rig,
  user: string,
  gateway: string,
  n: number,
  want: Partial<RequestSpec> = {},
): string {
  const before = rig.sent.length;
  rig.ask(user, gateway, n, want);
  rig.pump();
  const run = rig.sent.slice(before).find(({ kind }) => kind === kinds.RUN);
  return PRIORITIES[(run!.body as Run).priority!];
}

describe('the priority of a request', () => {
  it('R2-5: is lifeline for a daily quota that all gateways share', () => {
    const rig = startMetered();
    const askAll = (from: number): string[] =>
      GATEWAYS.map((gateway, i) => {
        const priority = priorityOf(rig, 'ann', gateway, from + i);
        rig.advance(2 * SECOND_US);
        return priority;
      });
    expect(askAll(1).slice(0, 3)).to.deep.equal(['lifeline', 'lifeline', 'lifeline']);
    askAll(11);
    expect(askAll(21), 'the gateways have synchronised their counts').to.deep.equal([
      'paid',
      'paid',
      'paid',
      'paid',
    ]);
    rig.wallOffsetUs += DAY_US;
    expect(priorityOf(rig, 'ann', 'front', 31), 'on the next day').to.equal('lifeline');
  });

  it('R2-5: counts requests in flight against the lifeline quota', () => {
    const rig = startMetered();
    rig.isInferring = false;
    const found = [1, 2, 3, 4].map((n) => priorityOf(rig, 'ann', 'front', n));
    expect(found).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
    rig.wallOffsetUs += DAY_US;
    expect(priorityOf(rig, 'ann', 'front', 5), 'yesterday’s requests do not count').to.equal('lifeline');
  });

  it('R2-5: stays lifeline when the request is retried after a gateway crash', () => {
    const rig = startMetered();
    const [keeper] = findKeepers(rig.node('front'), rig.peer('ann'));
    const gateway = GATEWAYS.find((name) => rig.peer(name) === keeper)!;
    const want = { notAfterWallUs: rig.wallOffsetUs + rig.nowUs + 50 * SECOND_US };
    const found = [1, 2, 3, 3, 4].map((n) => {
      const priority = priorityOf(rig, 'ann', gateway, n, want);
      rig.crash(gateway);
      rig.boot(gateway);
      rig.advance(5 * SECOND_US);
      return priority;
    });
    expect(found).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'lifeline', 'paid']);
  });

  it('R2-5: counts a request once while its usage record waits for the disk', () => {
    const rig = startMetered();
    rig.failsToStore = () => DISK_FULL;
    const found = [1, 2, 3, 4].map((n) => priorityOf(rig, 'ann', 'front', n));
    expect(found).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
  });

  it('counts a request once if keepers with full disks acknowledge only an earlier record', () => {
    const rig = startMetered();
    const keepers = findKeepers(rig.node('front'), rig.peer('ann'));
    const gateway = GATEWAYS.find((name) => !keepers.includes(rig.peer(name)))!;
    rig.drops = ({ kind }) => kind === USES_ACK;
    priorityOf(rig, 'ann', gateway, 1);
    rig.advance(1.5 * SECOND_US);
    rig.failsToStore = ({ from }) => (keepers.includes(from) ? DISK_FULL : null);
    priorityOf(rig, 'ann', gateway, 2);
    rig.advance(1.5 * SECOND_US);
    rig.drops = () => false;
    rig.advance(20 * SECOND_US);
    expect([3, 4].map((n) => priorityOf(rig, 'ann', gateway, n))).to.deep.equal(['lifeline', 'paid']);
  });

  it('counts a request once if its usage record reaches a keeper through another node', () => {
    const rig = startMetered();
    const keepers = findKeepers(rig.node('front'), rig.peer('ann'));
    const gateway = GATEWAYS.find((name) => !keepers.includes(rig.peer(name)))!;
    rig.drops = ({ kind }) => kind === USES_PUSH;
    for (const n of [1, 2]) priorityOf(rig, 'ann', gateway, n);
    rig.advance(1.5 * SECOND_US);
    const push = rig.sent.findLast(({ kind }) => kind === USES_PUSH)!;
    const [first, second] = (push.body as UsesPush).uses;
    rig.drops = () => false;
    rig.deliver(envelopeOf(USES_PUSH, keepers[1], keepers[0], { uses: [first] }));
    rig.pump();
    rig.deliver(envelopeOf(USES_PUSH, rig.peer(gateway), keepers[0], { uses: [second] }));
    rig.pump();
    expect([3, 4].map((n) => priorityOf(rig, 'ann', gateway, n))).to.deep.equal(['lifeline', 'paid']);
  });

  it('R2-5: counts concurrent retries once each after a gateway crash', () => {
    const rig = startMetered();
    const [keeper] = findKeepers(rig.node('front'), rig.peer('ann'));
    const gateway = GATEWAYS.find((name) => rig.peer(name) === keeper)!;
    const want = { notAfterWallUs: rig.wallOffsetUs + rig.nowUs + 50 * SECOND_US };
    for (const n of [1, 2, 3]) priorityOf(rig, 'ann', gateway, n, want);
    rig.crash(gateway);
    rig.boot(gateway);
    rig.advance(5 * SECOND_US);
    rig.drops = ({ kind }) => kind === kinds.ANSWER;
    const found = [2, 3, 4].map((n) => priorityOf(rig, 'ann', gateway, n, want));
    expect(found).to.deep.equal(['lifeline', 'lifeline', 'paid']);
  });

  it('R2-5: uses the quota of the day on which the gateway accepts the request', () => {
    const rig = startMetered();
    const untilMidnightUs = DAY_US - ((rig.wallOffsetUs + rig.nowUs) % DAY_US);
    rig.wallOffsetUs += untilMidnightUs - 20 * SECOND_US;
    const found = [1, 2, 3, 4].map((n) => priorityOf(rig, 'ann', 'front', n));
    expect(found).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
    rig.advance(21 * SECOND_US);
    expect(priorityOf(rig, 'ann', 'front', 6), 'just after midnight').to.equal('lifeline');
    const nextWeek = { notAfterWallUs: rig.wallOffsetUs + 7 * DAY_US };
    rig.ask('ann', 'front', 5, nextWeek);
    rig.pump();
    expect(
      (rig.outcomes('ann', 5)[0].body as kinds.Refused).code,
      'a request that is valid for a week is refused',
    ).to.equal(DEADLINE_EXCEEDED);
  });

  it('R2-5: does not count refused requests against the lifeline quota', () => {
    const rig = startMetered();
    rig.failsToStore = () => DISK_FULL;
    priorityOf(rig, 'ann', 'front', 1);
    rig.advance(35 * SECOND_US);
    rig.failsToStore = () => null;
    rig.advance(30 * SECOND_US);
    expect(rig.outcomes('ann', 1).map(({ kind }) => kind)).to.deep.equal([kinds.REFUSED]);
    const found = [2, 3, 4, 5].map((n) => priorityOf(rig, 'ann', 'front', n));
    expect(found).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
  });

  it('R2-5: keeps the full lifeline quota if a keeper’s acknowledgement is lost', () => {
    for (const gateway of GATEWAYS) {
      const rig = startMetered();
      let lost = 1;
      rig.drops = ({ kind }) => kind === USES_ACK && lost-- > 0;
      const found = [1, 2, 3, 4].map((n) => {
        const priority = priorityOf(rig, 'ann', gateway, n);
        rig.advance(1.5 * SECOND_US);
        return priority;
      });
      expect(found, gateway).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
    }
  });

  it('R2-5: grants no extra lifeline requests after a keeper loses its disk', () => {
    const rig = startMetered();
    const keepers = findKeepers(rig.node('front'), rig.peer('ann'));
    const gateway = GATEWAYS.find((name) => !keepers.includes(rig.peer(name)))!;
    // Only one keeper acknowledges the usage records, so the gateway retains them too.
    rig.drops = ({ kind, from }) => kind === USES_ACK && from === keepers[1];
    const ask = (n: number): string => {
      const priority = priorityOf(rig, 'ann', gateway, n);
      rig.advance(1.5 * SECOND_US);
      return priority;
    };
    const found = [1, 2].map(ask);
    const name = GATEWAYS.find((one) => rig.peer(one) === keepers[0])!;
    rig.crash(name);
    rig.station(name).disk.clear();
    rig.boot(name);
    rig.advance(SECOND_US);
    expect([...found, ...[3, 4].map(ask)]).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
  });

  for (const gateway of GATEWAYS)
    it(`R2-5: keeps the exact lifeline quota at ${gateway} when a keeper leaves`, () => {
      const rig = startMetered();
      const ask = (n: number): string => {
        const priority = priorityOf(rig, 'ann', gateway, n);
        rig.advance(8 * SECOND_US);
        return priority;
      };
      const found = [1, 2].map(ask);
      const staying = [gateway, 'front'].map((name) => rig.peer(name));
      const keepers = findKeepers(rig.node('front'), rig.peer('ann'));
      const leaver = keepers.find((keeper) => !staying.includes(keeper))!;
      rig.deliver(envelopeOf(kinds.LEAVE, rig.peer('operator 1 of france'), leaver, {}));
      rig.advance(20 * SECOND_US);
      expect(findKeepers(rig.node('front'), rig.peer('ann'))).not.to.include(leaver);
      expect([...found, ...[3, 4].map(ask)]).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
    });

  it('R2-5: drops to arrears while a bill is overdue, except for lifeline requests', () => {
    const rig = startMetered();
    const use = (from: number): string[] =>
      [0, 1, 2, 3].map((i) => {
        const priority = priorityOf(rig, 'ann', 'front', from + i);
        rig.advance(2 * SECOND_US);
        return priority;
      });
    expect(use(1)).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
    rig.wallOffsetUs += 35 * DAY_US;
    expect(use(11)).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'arrears']);
    const treasury = new Treasury(rig, 'front');
    const payment = paymentOf(rig.peer('ann'), 1e9, { wallUs: rig.wallOffsetUs });
    expect(treasury.bring([treasury.sign({ payment }, 1)])).to.deep.equal(['']);
    rig.wallOffsetUs += DAY_US;
    expect(use(21)).to.deep.equal(['lifeline', 'lifeline', 'lifeline', 'paid']);
  });

  it('is shown as overdue without any request, until the moment of payment', () => {
    const rig = startMetered();
    const treasury = new Treasury(rig, 'front');
    const isOverdue = (days: number): boolean =>
      accountStatusOf(rig.node('front'), rig.peer('ann'), treasury.wallUs + days * DAY_US).isInArrears;
    expect([0, 35].map(isOverdue)).to.deep.equal([false, true]);
    treasury.bring([
      treasury.sign({ payment: paymentOf(rig.peer('ann'), 1e9, { wallUs: treasury.wallUs }) }, 1),
    ]);
    expect(isOverdue(35)).to.equal(false);
  });

  it('R2-5: gives an account that opens late in a month the whole notice period', () => {
    const rig = startMetered();
    const year = new Date(rig.wallOffsetUs / 1_000).getUTCFullYear() + 1;
    rig.wallOffsetUs = Date.UTC(year, 0, 31, 12) * 1_000;
    const [keeper] = findKeepers(rig.node('front'), rig.peer('ben'));
    const gateway = GATEWAYS.find((name) => rig.peer(name) === keeper)!;
    const treasury = new Treasury(rig, gateway);
    const subscription = subscriptionOf(rig.peer('ben'), { fromWallUs: rig.wallOffsetUs });
    expect(treasury.bring([treasury.sign({ subscription }, 1)])).to.deep.equal(['']);
    const priorities = [0, 29, 2].map((days, i) => {
      rig.wallOffsetUs += days * DAY_US;
      return [1, 2, 3, 4].map((n) => priorityOf(rig, 'ben', gateway, 10 * i + n)).at(-1);
    });
    expect(priorities).to.deep.equal(['paid', 'paid', 'arrears']);
  });

  it('R2-5: drops to arrears for a debt of one cent, but not for less', () => {
    for (const [owedMicros, expected] of [
      [9_999, 'paid'],
      [10_000, 'arrears'],
    ] as const) {
      const rig = startMetered();
      const [keeper] = findKeepers(rig.node('front'), rig.peer('ann'));
      const gateway = GATEWAYS.find((name) => rig.peer(name) === keeper)!;
      priorityOf(rig, 'ann', gateway, 1);
      const treasury = new Treasury(rig, gateway);
      const payment = paymentOf(rig.peer('ann'), 5_000_000 - owedMicros, { wallUs: rig.wallOffsetUs });
      expect(treasury.bring([treasury.sign({ payment }, 1)])).to.deep.equal(['']);
      rig.wallOffsetUs += 31 * DAY_US;
      expect([2, 3, 4, 5].map((n) => priorityOf(rig, 'ann', gateway, n)).at(-1)).to.equal(expected);
    }
    expect(['JPY', 'KWD'].map(minorUnitOf)).to.deep.equal([1_000_000, 1_000]);
  });

  it('R2-5: is lowest for users without an account, who share a daily quota', () => {
    const rig = startMetered({ parameters: { strangerRequests: 2 } });
    expect(priorityOf(rig, 'ben', 'front', 1)).to.equal('no account');
    expect(priorityOf(rig, 'mallory', 'front', 1)).to.equal('no account');
    rig.ask('ben', 'front', 2);
    rig.pump();
    const refused = rig.outcomes('ben', 2)[0].body as kinds.Refused;
    expect(refused.code).to.equal(OVERLOADED);
    const startsUs = rig.wallOffsetUs + rig.nowUs + refused.retryAfterUs;
    expect(startsUs % DAY_US, 'the retry delay ends at midnight').to.equal(0);
    expect(priorityOf(rig, 'ben', 'gate-2', 3), 'each gateway has its own quota').to.equal('no account');
  });
});
