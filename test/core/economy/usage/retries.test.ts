import { expect } from 'chai';
import { tokensOf } from '../../../../core/economy/ledger/records.ts';
import { findKeepers } from '../../../../core/economy/usage/account-status.ts';
import { MINUTE_US } from '../../../../core/kernel/time.ts';
import { usesAt } from '../../../../sim/invariants/economy/support/accounts.ts';
import { SECOND_US, type Rig } from '../../../support/rig.ts';
import { GATEWAYS, startMetered } from '../metered-rig.ts';

const PERIOD_US = 15 * MINUTE_US;

/** Starts a cluster whose clocks show `leftUs` before the end of a period. */
function startBefore(leftUs: number): Rig {
  const rig = startMetered();
  rig.wallOffsetUs += 2 * PERIOD_US - ((rig.wallOffsetUs + rig.nowUs) % PERIOD_US) - leftUs;
  return rig;
}

/** Sends the same request each time, with a new deadline. */
function ask(rig: Rig, gateway: string): void {
  const notAfterWallUs = rig.wallOffsetUs + rig.nowUs + 30 * SECOND_US;
  rig.ask('ann', gateway, 1, { notAfterWallUs, hasNoExpiry: true });
  rig.pump();
}

/** Returns the number of charged records at each of the two keepers. */
function countCharges(rig: Rig): number[] {
  rig.advance(15 * SECOND_US);
  const ann = rig.peer('ann');
  return GATEWAYS.filter((name) => findKeepers(rig.node('front'), ann).includes(rig.peer(name))).map(
    (name) => [...usesAt(rig.node(name), ann).values()].filter((use) => tokensOf(use) > 0).length,
  );
}

describe('a retry without an expiry time', () => {
  for (const [when, leftUs] of [
    ['in the same period', MINUTE_US],
    ['in the next period', SECOND_US],
  ] as const) {
    it(`R2-7: is billed once at any other gateway ${when}`, () => {
      for (const gateway of GATEWAYS.slice(1)) {
        const rig = startBefore(leftUs);
        ask(rig, 'front');
        rig.advance(3 * SECOND_US);
        ask(rig, gateway);
        expect(countCharges(rig), gateway).to.deep.equal([1, 1]);
      }
    });

    it(`R2-7: is billed once ${when} if the first record appears only after a restart`, () => {
      for (const gateway of GATEWAYS.slice(1)) {
        const rig = startBefore(leftUs);
        ask(rig, 'front');
        rig.crash('front');
        rig.advance(3 * SECOND_US);
        ask(rig, gateway);
        rig.advance(10 * SECOND_US);
        rig.boot('front');
        rig.advance(30 * SECOND_US);
        expect(countCharges(rig), gateway).to.deep.equal([1, 1]);
      }
    });
  }

  it('R2-7: is a new use after two periods', () => {
    const rig = startBefore(MINUTE_US);
    ask(rig, 'front');
    rig.advance(3 * SECOND_US);
    rig.wallOffsetUs += 2 * PERIOD_US;
    ask(rig, 'gate-2');
    expect(countCharges(rig)).to.deep.equal([2, 2]);
  });
});
