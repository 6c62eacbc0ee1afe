import { expect } from 'chai';
import { describeValidator } from '../../../cli/governance/settings.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';

describe('describeValidator', () => {
  it("names an operator's validator, and whether and from when the operator may vote", () => {
    const noonUs = new Date(2026, 0, 31, 12).getTime() * 1_000;
    const say = (votesFromWallUs: number): string => describeValidator('france/one', votesFromWallUs, noonUs);
    expect(say(noonUs)).to.equal('validator france/one');
    expect(say(noonUs + 60_000_000)).to.match(/^validator france\/one; may vote from 12:01:00 UTC\S*$/);
    expect(say(NEVER_US)).to.equal('no vote, because validator france/one now belongs to another operator');
  });
});
