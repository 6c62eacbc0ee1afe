import { expect } from 'chai';
import { dayOf, monthOf, startOfMonth } from '../../../../core/economy/billing/calendar.ts';
import { MINUTE_US, SECOND_US } from '../../../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS } from '../../../../core/schema/parameters.ts';

describe('R2-8: billing days and months', () => {
  it('R2-8: follow the UTC calendar by default', () => {
    // All months up to 2255, when microseconds no longer fit.
    for (let month = 0; month < 12 * 285; month++) {
      const startUs = Date.UTC(1970 + Math.floor(month / 12), month % 12) * 1_000;
      expect(startOfMonth(DEFAULT_PARAMETERS, month)).to.equal(startUs);
      expect(monthOf(DEFAULT_PARAMETERS, startUs)).to.equal(month);
      if (month > 0) expect(monthOf(DEFAULT_PARAMETERS, startUs - 1)).to.equal(month - 1);
    }
    const lateUs = Date.UTC(1970, 0, 3, 23, 59, 59) * 1_000;
    expect([dayOf(DEFAULT_PARAMETERS, lateUs), dayOf(DEFAULT_PARAMETERS, lateUs + SECOND_US)]).to.deep.equal([
      2, 3,
    ]);
  });

  it('have the lengths set by the parameters', () => {
    const short = { billingDayUs: MINUTE_US, billingMonthUs: 5 * MINUTE_US };
    expect(dayOf(short, 12 * MINUTE_US)).to.equal(12);
    expect(monthOf(short, 12 * MINUTE_US)).to.equal(2);
    expect(startOfMonth(short, 2)).to.equal(10 * MINUTE_US);
  });
});
