import { expect } from 'chai';
import fc from 'fast-check';
import { readDate, formatTime } from '../../../live/client/times.ts';
import { testSeed } from '../../support/seeds.ts';

const at = (iso: string): number => Date.parse(iso) * 1_000;

describe('times on the command line', () => {
  const zone = process.env['TZ'];
  afterEach(() => {
    if (zone === undefined) delete process.env['TZ'];
    else process.env['TZ'] = zone;
  });

  it('are read in UTC unless they name a zone', () => {
    expect(readDate('2027-02-01')).to.equal(at('2027-02-01T00:00Z'));
    for (const text of ['2027-02-01T10:30', '2027-02-01 10:30 UTC', '2027-02-01T16:00:00+05:30'])
      expect(readDate(text), text).to.equal(at('2027-02-01T10:30Z'));
    for (const text of [
      '2027-02-30',
      '01.02.2027',
      'soon',
      '2027-02-01T25:00',
      '10:30',
      '',
      '2027-02-01 10:30 PST',
    ])
      expect(() => readDate(text), text).to.throw(RangeError, /a date is expected/);
  });

  it('are printed with their zone, and a typed date stays that date', () => {
    process.env['TZ'] = 'America/Los_Angeles';
    const nowUs = at('2026-12-29T17:00Z');
    expect(formatTime(readDate('2027-02-01'), nowUs)).to.equal('2027-02-01 00:00 UTC');
    expect(formatTime(at('2027-07-01T00:30Z'), nowUs)).to.equal('2027-06-30 17:30 UTC-07:00');
    expect(formatTime(at('2026-12-30T01:02:03Z'), nowUs)).to.equal('17:02:03 UTC-08:00');
  });

  it('can be typed back as printed, in any zone', () => {
    const nowUs = at('2027-03-14T09:00Z');
    const seconds = fc.oneof(
      fc.integer({ min: -200_000, max: 200_000 }),
      fc.integer({ min: -1e9, max: 1e9 }),
    );
    for (const name of ['UTC', 'America/Los_Angeles', 'Asia/Kathmandu', 'Pacific/Kiritimati']) {
      process.env['TZ'] = name;
      fc.assert(
        fc.property(seconds, (distance) => {
          const wallUs = nowUs + distance * 1_000_000;
          expect(readDate(formatTime(wallUs, nowUs), nowUs)).to.equal(wallUs);
        }),
        { seed: testSeed(1) },
      );
    }
  });
});
