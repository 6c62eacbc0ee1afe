import { expect } from 'chai';
import { planPayment, planReversal } from '../../../cli/billing/cluster-payments.ts';
import type { Payment } from '../../../core/economy/settlement/payments.ts';

const DAY_US = 86_400_000_000;

/** An account under which the other cluster has been billed 100 millionths. */
function accountWith(...payments: Payment[]): Parameters<typeof planPayment>[0] {
  const statement = { number: 1, wallUs: 0, givenMicros: 100, takenMicros: 0, paidMicros: 0, lastPaid: null };
  return { cluster: 'france', currency: 'EUR', isLeft: true, statements: [statement], payments };
}

const pay = (earlier: Payment[], micros: number, reference: string, day = 0, isDated = false): Payment =>
  planPayment(accountWith(...earlier), micros, { wallUs: day * DAY_US, reference }, isDated);

describe('a payment from another cluster', () => {
  it('is refused if it repeats any earlier one', () => {
    const first = pay([], 5, 'bank 31');
    const earlier = [first, pay([first], 7, 'bank 32', 1)];
    expect(() => pay(earlier, 5, 'bank 31', 3), 'days later').to.throw(/already entered/);
    expect(() => pay(earlier, 5, 'bank 31', 0, true), 'with the same date').to.throw(/already entered/);
    expect(() => pay([pay([], 5, 'caf\u00e9')], 5, 'cafe\u0301')).to.throw(/already entered/);
    expect(() => pay([pay([], 5, '')], 5, ''), 'without a reference').to.throw(/already entered/);
  });

  it('is a new one with another amount, reference or stated date', () => {
    const earlier = [pay([], 5, 'rent'), pay([], 5, '')];
    expect(pay(earlier, 6, 'rent').repeat).to.equal(0);
    expect(pay(earlier, 5, 'rent 2').repeat).to.equal(0);
    expect(pay(earlier, 5, 'rent', 30, true).repeat).to.equal(1);
    expect(pay(earlier, 5, '', 3).repeat).to.equal(1);
  });

  it('may not exceed the debt', () => {
    expect(() => pay([pay([], 60, 'a')], 41, 'b')).to.throw(
      /owes 0.00004 EUR under jointly signed statements/,
    );
  });

  it('is reversed once, under its own date, and can then be entered again', () => {
    const earlier = [pay([], 5, 'a', 1), pay([], 7, 'b', 2)];
    const reversal = planReversal(accountWith(...earlier), 5, '');
    expect(reversal).to.include({ isReversal: true, micros: 5, wallUs: DAY_US });
    const account = accountWith(...earlier, reversal);
    expect(() => planReversal(account, 5, '')).to.throw(/already entered/);
    expect(() => planReversal(account, 8, 'more')).to.throw(/must be positive and no larger/);
    expect(pay([...earlier, reversal], 5, 'a', 3).repeat).to.equal(1);
  });
});
