import { expect } from 'chai';
import { fuzzFlappingLinks, fuzzFlappingMember, fuzzMembership } from './membership.ts';

describe('membership under random faults', function () {
  this.timeout(60_000);

  it('R5.2-2: members converge in bounded time after any fault schedule, and incarnations never decrease', () => {
    const { runs, affected, deaths, restarts } = fuzzMembership(1, 25);
    expect(runs).to.equal(25);
    expect(
      [affected, deaths, restarts].every((count) => count > 5),
      `${affected} ${deaths} ${restarts}`,
    ).to.equal(true);
  });

  it('R5.2-2: a flapping link causes no false death while other members reach both ends', () => {
    const { runs, affected } = fuzzFlappingLinks(2, 10);
    expect([runs, affected]).to.deep.equal([10, 10]);
  });

  it('R5.2-2: a member whose links all flap is alive again afterwards', () => {
    const { runs, deaths } = fuzzFlappingMember(3, 10);
    expect([runs, deaths > 0]).to.deep.equal([10, true]);
  });
});
