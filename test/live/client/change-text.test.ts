import { expect } from 'chai';
import { readTrackRule, formatNumber } from '../../../live/client/change-text.ts';

describe('voting track rules on the command line', () => {
  it("are parsed in each field's unit, and printed as typed", () => {
    for (const [text, field, value, unit] of [
      ['policy.ballot=3d', 'ballotUs', 259_200_000_000, 'us'],
      ['policy.quorum=40%', 'quorumPpm', 400_000, 'ppm'],
      ['policy.endsEarly=no', 'endsEarly', 0, 'flag'],
      ['policy.endsEarly=yes', 'endsEarly', 1, 'flag'],
    ] as const) {
      expect(readTrackRule(text), text).to.include({ track: 'policy', field, value });
      expect(text.endsWith(`=${formatNumber(value, unit)}`), text).to.equal(true);
    }
  });

  it('are rejected with the expected format if they are invalid', () => {
    for (const [text, why] of [
      ['policy.endsEarly=maybe', /^policy\.endsEarly=maybe: yes or no is expected$/],
      ['policy.quorum=many', /^policy\.quorum=many: .*% .*is expected/],
      ['policy.ballot=3', /^policy\.ballot=3: .* is expected/],
      ['policy.balot=3d', /^unknown track rule balot: do you mean ballot\?$/],
      ['ballot=3d', /e\.g\. policy\.ballot=3d$/],
    ] as const)
      expect(() => readTrackRule(text), text).to.throw(RangeError, why);
  });
});
