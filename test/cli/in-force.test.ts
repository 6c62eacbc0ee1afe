import { expect } from 'chai';
import { sayVote } from '../../cli/governance/settings.ts';
import { NEVER_US } from '../../core/kernel/time.ts';

describe('what is said of an operator', () => {
  it('is who counts for it, and from when it votes, if ever', () => {
    const noonUs = new Date(2026, 0, 31, 12).getTime() * 1_000;
    const say = (votesFromWallUs: number): string => sayVote('france/one', votesFromWallUs, noonUs);
    expect(say(noonUs)).to.equal('france/one counts for it');
    expect(say(noonUs + 60_000_000)).to.match(
      /^france\/one counts for it; it votes from 12:01:00 UTC\S* on$/,
    );
    expect(say(NEVER_US)).to.equal('france/one counts for another by now, so it has no vote');
  });
});
