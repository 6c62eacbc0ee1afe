import { expect } from 'chai';
import { until } from '../../sim/conform/test-client.ts';
import type { Wire } from '../../sim/conform/wire.ts';

describe('a timeout of the conformance tester', () => {
  /** Waits one second for a reply that is read at the given poll. The first poll takes `firstUs`. */
  function isReadInTime(poll: number, firstUs: number): Promise<boolean> {
    let nowUs = 0;
    let polls = 0;
    const pass = (us: number) => Promise.resolve(void (nowUs += polls++ === 0 ? firstUs : us));
    return until({ lookUs: 10_000, wallUs: () => nowUs, pass } as Wire, () => polls >= poll, 1_000_000);
  }

  it('ends on time', async () =>
    expect([await isReadInTime(100, 10_000), await isReadInTime(101, 10_000)]).to.deep.equal([true, false]));

  it("does not blame the node for a pause of the tester's own process", async () =>
    expect([await isReadInTime(2, 5e6), await isReadInTime(101, 5e6)]).to.deep.equal([true, false]));
});
