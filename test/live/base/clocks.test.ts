import { expect } from 'chai';
import { Clocks } from '../../../live/base/clocks.ts';

const HOUR_MS = 3_600_000;

describe('the clocks of a live node', () => {
  const { now } = Date;
  afterEach(() => {
    Date.now = now;
  });

  it('R6.1-3: count time spent in suspend, during which leases expire on other nodes', () => {
    const clocks = new Clocks();
    const read = (): number => {
      const time = { monoUs: 0, wallUs: 0 };
      clocks.read(time);
      return time.monoUs;
    };
    expect(read()).to.be.within(0, 5_000_000);
    // After a suspend, the wall clock has jumped ahead but the monotonic clock has not.
    Date.now = () => now() + HOUR_MS;
    const awake = read();
    expect(awake).to.be.within(HOUR_MS * 1_000, (HOUR_MS + 5_000) * 1_000);
    Date.now = now;
    expect(read() - awake, 'setting the wall clock back does not reverse monotonic time').to.be.within(
      0,
      5_000_000,
    );
  });
});
