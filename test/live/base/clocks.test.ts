import { expect } from 'chai';
import { runningUs } from '../../../core/kernel/time.ts';
import { Clocks } from '../../../live/base/clocks.ts';
import { readClock, shiftWallClock } from '../../../sim/base/clocks.ts';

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

  it('R6.2-5: follow jumps as simulated clocks do, and count none as running time', () => {
    const clocks = new Clocks();
    const simulated = { driftPpm: 0, anchorUs: 0, anchorMonoUs: 0, wallOffsetUs: 0, jumpedUs: 0 };
    const toHours = (us: number): number => Math.round(us / 1_000 / HOUR_MS);
    for (const [byHours, monoHours] of [
      [744, 744],
      [-800, 744],
      [56, 800],
    ]) {
      shiftWallClock(simulated, byHours * HOUR_MS * 1_000);
      Date.now = () => now() + simulated.wallOffsetUs / 1_000;
      const liveTime = { monoUs: 0, wallUs: 0 };
      const simulatedTime = { monoUs: 0, wallUs: 0 };
      clocks.read(liveTime);
      readClock(simulated, 0, simulatedTime);
      for (const time of [liveTime, simulatedTime])
        expect([time.monoUs, runningUs(time)].map(toHours)).to.deep.equal([monoHours, 0]);
    }
  });
});
