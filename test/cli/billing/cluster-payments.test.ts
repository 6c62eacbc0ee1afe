import { expect } from 'chai';
import {
  describeOverpayment,
  findPossibleRepeats,
  planPayment,
  planReversal,
  type TypedPayment,
} from '../../../cli/billing/cluster-payments.ts';
import { sumReceived, type Payment } from '../../../core/economy/settlement/payments.ts';

const DAY_US = 86_400_000_000;

describe('a payment from another cluster', () => {
  let payments: Payment[];
  let ownDebt: number;
  /** The question about the last entry. */
  let question: string | null;
  beforeEach(() => {
    payments = [];
    ownDebt = 0;
  });

  /** Enters a payment or reversal in an account under which the other cluster has been billed 100 EUR. */
  function enter(plan: typeof planPayment, euros: number, reference: string, day?: number): Payment {
    const unpaid = { wallUs: 0, paidMicros: 0, lastPaid: null };
    const statements = [
      { ...unpaid, number: 1, givenMicros: 100e6, takenMicros: 0 },
      { ...unpaid, number: 2, givenMicros: 0, takenMicros: ownDebt },
    ];
    const outstandingMicros = 100e6 - ownDebt - sumReceived(payments, true) + sumReceived(payments, false);
    const account = {
      cluster: 'france',
      currency: 'EUR',
      isLeft: true,
      outstandingMicros,
      statements,
      payments,
    };
    const typed: TypedPayment = {
      micros: euros * 1e6,
      reference,
      wallUs: (day ?? 50) * DAY_US,
      isDated: day !== undefined,
    };
    question = describeOverpayment(account, typed.micros);
    payments.push(plan(account, typed, payments.length));
    return payments.at(-1)!;
  }
  const pay = (euros: number, reference: string, day?: number) => enter(planPayment, euros, reference, day);
  const reverse = (euros: number, reference = '', day?: number) => enter(planReversal, euros, reference, day);

  it('is refused if it repeats any earlier one', () => {
    pay(5, 'caf\u00e9 31', 1);
    pay(7, '');
    expect(() => pay(5, 'caf\u00e9 31'), 'weeks later').to.throw(/already entered/);
    expect(() => pay(5, 'caf\u00e9 31', 3), 'with a slightly different date').to.throw(/already entered/);
    expect(() => pay(5, 'Cafe\u0301  31 '), 'retyped').to.throw(/already entered/);
    expect(() => pay(7, ''), 'without a reference').to.throw(/already entered/);
  });

  it('is pointed out if another of the same week has its amount, until one is reversed', () => {
    const listRepeats = (): string[][] =>
      findPossibleRepeats({ payments, isLeft: true }, 0).map((pair) =>
        pair.map(({ reference }) => reference),
      );
    pay(5, 'r3', 1);
    pay(6, 'other amount', 2);
    pay(5, 'bank 3', 3);
    pay(5, 'next month', 31);
    expect(listRepeats()).to.deep.equal([['r3', 'bank 3']]);
    reverse(5, 'bank 3');
    expect(listRepeats()).to.deep.equal([]);
  });

  it('is a new one with another amount, reference or stated date', () => {
    pay(5, 'rent', 1);
    pay(5, '', 1);
    const repeats = [pay(6, 'rent'), pay(5, 'rent 2'), pay(5, 'rent', 30), pay(5, '', 3)].map(
      ({ repeat }) => repeat,
    );
    expect(repeats).to.deep.equal([0, 0, 1, 1]);
  });

  it('needs a confirmation if it exceeds the debt before set-off by a cent', () => {
    ownDebt = 30e6;
    pay(60, 'a');
    pay(41, 'b');
    expect(question).to.match(/owes only 10.00 EUR .*, or 40.00 EUR before our own debts are set off/);
    reverse(41);
    pay(40.009, 'b');
    expect(question).to.equal(null);
    pay(30, 'ours');
    expect(question).to.match(/We owe france 30.009\d* EUR, and only its operators/);
  });

  it('may refund what this cluster has overpaid', () => {
    payments.push({ ...pay(100, 'a'), isToLeft: false, micros: 70e6 });
    pay(70, 'refund');
    expect(question).to.equal(null);
  });

  it('is reversed at most once, and only if it exists', () => {
    pay(5, 'a', 1);
    pay(5, 'b', 2);
    expect(reverse(5)).to.include({ isReversal: true, reference: 'b', wallUs: 2 * DAY_US });
    expect(() => reverse(5)).to.throw(/already entered/);
    expect(() => reverse(5, 'b')).to.throw(/already entered/);
    expect(() => reverse(4)).to.throw(/no such payment/);
    expect(() => reverse(5, 'never paid')).to.throw(/no such payment/);
    reverse(5, '', 1);
    expect(sumReceived(payments, true)).to.equal(0);
  });

  it('can be entered and reversed again after a reversal', () => {
    for (let round = 0; round < 2; round++) {
      pay(5, 'a');
      expect(sumReceived(payments, true)).to.equal(5e6);
      reverse(5, 'a');
      expect(sumReceived(payments, true)).to.equal(0);
    }
  });
});
